/* The response of an HTTP/2 stream: headers, trailers, and the body that waits for flow
 * control. The exchange is over once the rest of its response fits in this buffer. The
 * stream then goes on alone until the client has received it all. */
#include "node/proxy/downstream/h2_stream_internal.h"

#include "node/proxy/forward/exchange_lifecycle.h"

static ssize_t read_response(nghttp2_session *nghttp2, int32_t id, uint8_t *buf,
                             size_t length, uint32_t *flags, nghttp2_data_source *source,
                             void *user_data);

static void fill(nghttp2_nv *to, const struct h2_field *from, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        /* A value that is unique per response would waste the HPACK table. */
        bool is_once =
            from[i].name.size == 12 && memcmp(from[i].name.data, "x-request-id", 12) == 0;
        to[i] = (nghttp2_nv){
            .name = (uint8_t *)(uintptr_t)from[i].name.data,
            .value = (uint8_t *)(uintptr_t)from[i].value.data,
            .namelen = from[i].name.size,
            .valuelen = from[i].value.size,
            .flags = is_once ? NGHTTP2_NV_FLAG_NO_INDEX : NGHTTP2_NV_FLAG_NONE,
        };
    }
}

static bool submit_head(struct h2_stream *stream, struct slice head, bool is_all)
{
    struct h2_field fields[HTTP_HEADERS_MAX + H2_HEAD_EXTRA];
    nghttp2_nv values[HTTP_HEADERS_MAX + H2_HEAD_EXTRA];
    unsigned status;
    size_t count =
        h2_head_of_response(head, fields, HTTP_HEADERS_MAX + H2_HEAD_EXTRA, &status);
    if (count == 0)
        return false;
    fill(values, fields, count);
    if (status < 200)
        return nghttp2_submit_headers(nghttp2_of(stream), NGHTTP2_FLAG_NONE, stream->id,
                                      NULL, values, count, NULL) == 0;
    nghttp2_data_provider provider = {.source = {.ptr = stream},
                                      .read_callback = read_response};
    stream->has_responded = true;
    return nghttp2_submit_response(nghttp2_of(stream), stream->id, values, count,
                                   is_all ? NULL : &provider) == 0;
}

static bool submit_trailers(struct h2_stream *stream)
{
    struct h2_field fields[HTTP_HEADERS_MAX];
    nghttp2_nv values[HTTP_HEADERS_MAX];
    size_t count =
        h2_head_of_trailers(block_slice(stream->lines), fields, HTTP_HEADERS_MAX);
    if (count == 0)
        return false;
    fill(values, fields, count);
    return nghttp2_submit_trailer(nghttp2_of(stream), stream->id, values, count) == 0;
}

/* nghttp2 asks for up to `length` bytes, as the windows allow. h2_session.c copies them
 * when it writes the frame. */
static ssize_t read_response(nghttp2_session *nghttp2, int32_t id, uint8_t *buf,
                             size_t length, uint32_t *flags, nghttp2_data_source *source,
                             void *user_data)
{
    struct h2_stream *stream = source->ptr;
    size_t pending = stream->out_bytes;
    (void)nghttp2, (void)id, (void)buf, (void)user_data;
    if (pending == 0 && !stream->response_has_ended) {
        stream->is_deferred = true;
        return NGHTTP2_ERR_DEFERRED;
    }
    if (length > pending)
        length = pending;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (length == pending && stream->response_has_ended) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (stream->lines != NULL) {
            if (submit_trailers(stream))
                *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            block_give(&worker_of(stream)->blocks, stream->lines);
            stream->lines = NULL;
        }
    }
    return (ssize_t)length;
}

size_t h2_stream_take(struct h2_stream *stream, char *to, size_t size)
{
    struct buffer_pool *blocks = &worker_of(stream)->blocks;
    size_t taken = 0;
    stream->moved_ms = stream->session->data_ms = worker_now_ms(worker_of(stream));
    stream->is_delivered = false;
    while (taken < size) {
        struct block *block = stream->out;
        struct slice part =
            slice_sub(slice_from(block_slice(block), stream->out_at), 0, size - taken);
        memcpy(to + taken, part.data, part.size);
        taken += part.size;
        stream->out_at += part.size;
        if (stream->out_at < block->size)
            break;
        stream->out = block->next;
        stream->out_at = 0;
        block_give(blocks, block);
    }
    stream->out_bytes -= taken;
    if (taken > 0 && stream->out_bytes == 0)
        stream->session->pending_count--;
    return taken;
}

static bool append(struct h2_stream *stream, struct slice data)
{
    struct buffer_pool *blocks = &worker_of(stream)->blocks;
    if (data.size > 0 && stream->out_bytes == 0) {
        stream->session->pending_count++;
        stream->moved_ms = worker_now_ms(worker_of(stream));
    }
    stream->out_bytes += data.size;
    while (data.size > 0) {
        struct block *last = stream->out == NULL ? NULL : stream->out_last;
        if (last == NULL || block_room(last) == 0) {
            size_t size = data.size < BLOCK_LARGE ? data.size : BLOCK_LARGE;
            struct block *block = block_take(blocks, size);
            if (block == NULL)
                return false; /* the reset that follows frees everything */
            if (last == NULL)
                stream->out = block;
            else
                last->next = block;
            stream->out_last = last = block;
        }
        struct slice part = slice_sub(data, 0, block_room(last));
        memcpy(last->data + last->size, part.data, part.size);
        last->size += part.size;
        data = slice_from(data, part.size);
    }
    return true;
}

/* Keeps the trailer lines from the end of a chunked body. */
static bool keep_trailers(struct h2_stream *stream, struct slice end)
{
    if (end.size <= CHUNKED_LAST.size)
        return true;
    size_t frame = sizeof("0\r\n") - 1;
    return block_append(&worker_of(stream)->blocks, &stream->lines,
                        slice_sub(end, frame, end.size - frame - 2));
}

enum conn_result h2_stream_send(struct downstream *downstream, struct send_vec *send_vec)
{
    struct h2_stream *stream = stream_of(downstream);

    if (stream->is_reset || stream->session->going == H2_ENDING)
        return CONN_FAILED;
    for (unsigned i = SEND_VEC_PIECES; i < send_vec->count; i++)
        if (!append(stream, slice_of(send_vec->bufs[i].base, send_vec->bufs[i].len)))
            return CONN_FAILED;
    if (send_vec->is_last) {
        if (!keep_trailers(stream, send_vec->end))
            return CONN_FAILED;
        stream->response_has_ended = true;
    }
    if (send_vec->head.size > 0) {
        bool is_all = send_vec->is_last && send_vec->bytes == 0 && stream->lines == NULL;
        if (!submit_head(stream, send_vec->head, is_all))
            return CONN_FAILED;
    } else if (stream->is_deferred) {
        stream->is_deferred = false;
        nghttp2_session_resume_data(nghttp2_of(stream), stream->id);
    }
    h2_session_wants_flush(stream->session);
    if (stream->out_bytes < H2_STREAM_FULL_BYTES)
        return CONN_SENT;
    if (!stream->is_waiting)
        list_append(&stream->session->waiting, &stream->in_waiting);
    stream->is_waiting = true;
    return CONN_QUEUED;
}

void h2_stream_drained(struct h2_stream *stream)
{
    if (!stream->is_waiting || stream->out_bytes > H2_STREAM_LOW_BYTES)
        return;
    stream->is_waiting = false;
    list_remove(&stream->in_waiting);
    if (stream->downstream.exchange != NULL)
        exchange_drained(stream->downstream.exchange);
}
