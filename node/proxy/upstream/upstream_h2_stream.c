/* Events are delivered when nghttp2 is not on the stack, except for interim responses. So a
 * head, body and end that arrive in one read are delivered together and forwarded in one
 * write. A finished stream's memory is kept until the end of the turn, because the code
 * that delivered its event may still access it. */
#include "node/proxy/upstream/upstream_h2_stream.h"

#include "node/proxy/upstream/connection_pool.h"

#include <stdlib.h>

/* Watermarks of the buffered request body, at which its client is paused and resumed. */
#define OUT_FULL_BYTES      ((size_t)64 << 10)
#define OUT_LOW_BYTES       ((size_t)16 << 10)
#define RESPONSE_HEAD_BYTES ((size_t)64 << 10)
#define SILENT_MS           1000u
/* A window grows to what the endpoint can send in one round trip at about 1 Gbit/s. For a
 * nearby endpoint, growth would only move a slow client's backlog into our memory. */
#define WINDOW_BYTES_PER_MS ((uint64_t)128 << 10)
#define DISTANT_MS          5u

static const struct upstream_type http2;

static struct upstream_h2_stream *of(struct upstream *upstream)
{
    return container_of(upstream, struct upstream_h2_stream, upstream);
}

static struct buffer_pool *blocks_of(struct upstream_h2_stream *stream)
{
    return &stream->upstream.worker->blocks;
}

static void schedule_event(struct upstream_h2_stream *stream)
{
    if (!list_is_linked(&stream->in_pending))
        list_append(&stream->upstream.worker->h2_client.pending, &stream->in_pending);
}

/* ---- memory ---- */

static void grow_window(struct upstream_h2_stream *stream)
{
    const uint32_t round_trip_ms = stream->h2->round_trip_ms;
    const uint64_t useful = round_trip_ms * WINDOW_BYTES_PER_MS;
    const uint64_t allowed = stream->upstream.endpoint->h2_stream_window;

    if (round_trip_ms < DISTANT_MS || stream->is_ended)
        return;
    const uint32_t size = h2_window_consume(
        &stream->growth, stream->upstream.worker, stream->unconsumed,
        (struct h2_window_bounds){.initial_bytes = UPSTREAM_H2_STREAM_WINDOW,
                                  .max_bytes = useful < allowed ? useful : allowed});
    if (size > 0)
        nghttp2_session_set_local_window_size(stream->h2->session, NGHTTP2_FLAG_NONE,
                                              stream->id, (int32_t)size);
}

/* Reopens the window for consumed bytes, unless the stream is paused or memory is short. */
static void open_window(struct backpressure_wait *wait)
{
    struct upstream_h2_stream *stream =
        container_of(wait, struct upstream_h2_stream, window);
    if (stream->h2 == NULL || stream->is_closed)
        stream->unconsumed = 0;
    if (stream->is_paused || stream->unconsumed == 0 ||
        !backpressure_admits(&stream->upstream.worker->backpressure, wait))
        return;
    grow_window(stream);
    nghttp2_session_consume_stream(stream->h2->session, stream->id, stream->unconsumed);
    upstream_h2_wants_flush(stream->h2);
    stream->unconsumed = 0;
}

struct upstream_h2_stream *upstream_h2_stream_new(struct upstream_h2 *h2)
{
    struct worker *worker = h2->upstream_conn->upstream.worker;
    struct upstream_h2_stream *stream = worker->h2_client.free_streams;
    if (stream != NULL) {
        worker->h2_client.free_streams = stream->next_free;
    } else {
        stream = malloc(sizeof *stream);
        if (stream == NULL)
            return NULL;
        worker->allocated++;
    }
    *stream = (struct upstream_h2_stream){
        .upstream = {.type = &http2,
                     .worker = worker,
                     .endpoint = h2->upstream_conn->upstream.endpoint,
                     .is_connected = h2->upstream_conn->upstream.is_connected},
        .h2 = h2,
        .window = {.resume = open_window}};
    list_append(&h2->streams, &stream->link);
    h2->stream_count++;
    return stream;
}

static void release(struct upstream_h2_stream *stream)
{
    struct worker *worker = stream->upstream.worker;
    struct upstream_h2 *h2 = stream->h2;

    block_give(&worker->blocks, stream->out);
    block_give(&worker->blocks, stream->lines);
    block_give(&worker->blocks, stream->head.bytes);
    block_give(&worker->blocks, stream->trailers.bytes);
    while (stream->in != NULL) {
        struct block *block = stream->in;
        stream->in = block->next;
        block_give(&worker->blocks, block);
    }
    h2_window_release(&stream->growth, worker);
    stream->out = stream->lines = stream->head.bytes = stream->trailers.bytes = stream->in =
        NULL;
    backpressure_leave(&worker->backpressure, &stream->window);
    list_remove(&stream->in_pending);
    list_remove(&stream->link);
    stream->upstream.user = NULL;
    stream->upstream.endpoint = NULL;
    stream->h2 = NULL;
    stream->next_free = worker->h2_client.ended_streams;
    worker->h2_client.ended_streams = stream;
    if (h2 != NULL) {
        h2->stream_count--;
        upstream_h2_settle(h2);
    }
}

void upstream_h2_stream_recycle(struct worker *worker)
{
    struct upstream_h2_stream *stream;
    while ((stream = worker->h2_client.ended_streams) != NULL) {
        worker->h2_client.ended_streams = stream->next_free;
        stream->next_free = worker->h2_client.free_streams;
        worker->h2_client.free_streams = stream;
    }
}

void upstream_h2_stream_free_all(struct worker *worker)
{
    struct upstream_h2_stream *stream;
    upstream_h2_stream_recycle(worker);
    while ((stream = worker->h2_client.free_streams) != NULL) {
        worker->h2_client.free_streams = stream->next_free;
        free(stream);
    }
}

/* ---- requests ---- */

static ssize_t on_source(nghttp2_session *session, int32_t id, uint8_t *to, size_t size,
                         uint32_t *flags, nghttp2_data_source *source, void *user)
{
    struct upstream_h2_stream *stream = nghttp2_session_get_stream_user_data(session, id);
    (void)source, (void)user;
    return stream == NULL ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE
                          : upstream_h2_stream_read(stream, to, size, flags);
}

static void nv_of(nghttp2_nv *nv, const struct h2_field *fields, size_t count)
{
    for (size_t i = 0; i < count; i++)
        nv[i] = (nghttp2_nv){.name = (uint8_t *)(uintptr_t)fields[i].name.data,
                             .namelen = fields[i].name.size,
                             .value = (uint8_t *)(uintptr_t)fields[i].value.data,
                             .valuelen = fields[i].value.size};
}

static bool begin(struct upstream_h2_stream *stream, struct slice head, bool has_body)
{
    struct h2_field fields[HTTP_HEADERS_MAX + H2_HEAD_EXTRA];
    nghttp2_nv nv[HTTP_HEADERS_MAX + H2_HEAD_EXTRA];
    nghttp2_data_provider provider = {.read_callback = on_source};
    struct slice scheme =
        conn_is_secure(&stream->h2->upstream_conn->conn) ? SLICE("https") : SLICE("http");
    size_t count =
        h2_head_of_request(head, scheme, fields, HTTP_HEADERS_MAX + H2_HEAD_EXTRA);
    if (count == 0)
        return false;
    nv_of(nv, fields, count);
    stream->id = nghttp2_submit_request(stream->h2->session, NULL, nv, count,
                                        has_body ? &provider : NULL, stream);
    stream->sent_ms = worker_now_ms(stream->upstream.worker);
    return stream->id > 0;
}

static size_t pending(const struct upstream_h2_stream *stream)
{
    return stream->out == NULL ? 0 : stream->out->size - stream->out_at;
}

/* Keeps the trailers: the text between the last chunk's size and the empty line. */
static bool keep_trailers(struct upstream_h2_stream *stream, struct slice end)
{
    size_t before = CHUNKED_LAST.size - 2;
    if (end.size <= CHUNKED_LAST.size)
        return true;
    return block_append(blocks_of(stream), &stream->lines,
                        slice_sub(end, before, end.size - CHUNKED_LAST.size));
}

/* Compacts the block first. An upstream that reads a little at a time never empties it, and
 * its size is limited. */
static bool keep_body(struct upstream_h2_stream *stream, struct slice data)
{
    struct block *out = stream->out;

    if (out != NULL && stream->out_at > 0 && block_room(out) < data.size) {
        out->size -= stream->out_at;
        memmove(out->data, out->data + stream->out_at, out->size);
        stream->out_at = 0;
    }
    return block_append(blocks_of(stream), &stream->out, data);
}

static enum conn_result send_out(struct upstream *upstream, struct send_vec *send_vec)
{
    struct upstream_h2_stream *stream = of(upstream);

    if (stream->h2 == NULL || stream->is_closed)
        return CONN_FAILED;
    upstream->has_local_error = true; /* nothing below depends on the upstream */
    for (unsigned i = SEND_VEC_PIECES; i < send_vec->count; i++)
        if (!keep_body(stream, slice_of(send_vec->bufs[i].base, send_vec->bufs[i].len)))
            return CONN_FAILED;
    if (send_vec->is_last && send_vec->is_chunked && !keep_trailers(stream, send_vec->end))
        return CONN_FAILED;
    stream->is_last = send_vec->is_last;
    if (send_vec->head.size > 0) {
        if (!begin(stream, send_vec->head,
                   !stream->is_last || stream->out != NULL || stream->lines != NULL))
            return CONN_FAILED;
    } else if (stream->is_deferred) {
        stream->is_deferred = false;
        nghttp2_session_resume_data(stream->h2->session, stream->id);
    }
    upstream->has_local_error = false;
    upstream_h2_wants_flush(stream->h2);
    stream->is_queued = pending(stream) >= OUT_FULL_BYTES;
    return stream->is_queued ? CONN_QUEUED : CONN_SENT;
}

static bool send_trailers(struct upstream_h2_stream *stream)
{
    struct h2_field fields[HTTP_HEADERS_MAX];
    nghttp2_nv nv[HTTP_HEADERS_MAX];
    size_t count =
        h2_head_of_trailers(block_slice(stream->lines), fields, HTTP_HEADERS_MAX);
    if (count == 0)
        return false;
    nv_of(nv, fields, count);
    return nghttp2_submit_trailer(stream->h2->session, stream->id, nv, count) == 0;
}

ssize_t upstream_h2_stream_read(struct upstream_h2_stream *stream, uint8_t *to, size_t size,
                                uint32_t *flags)
{
    size_t left = pending(stream);

    if (left == 0 && !stream->is_last) {
        stream->is_deferred = true;
        return NGHTTP2_ERR_DEFERRED;
    }
    if (size > left)
        size = left;
    if (size > 0)
        memcpy(to, stream->out->data + stream->out_at, size);
    stream->moved_ms = worker_now_ms(stream->upstream.worker);
    stream->out_at += size;
    if (size == left) {
        block_give(blocks_of(stream), stream->out);
        stream->out = NULL;
        stream->out_at = 0;
    }
    if (stream->is_queued && left - size <= OUT_LOW_BYTES)
        schedule_event(stream);
    if (size == left && stream->is_last) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (stream->lines != NULL && send_trailers(stream))
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    }
    return (ssize_t)size;
}

static bool is_writing(const struct upstream *upstream)
{
    return ((const struct upstream_h2_stream *)(const void *)upstream)->is_queued;
}

/* Once the response has ended, the request's END_STREAM closes the stream. */
static bool is_sending(const struct upstream *upstream)
{
    return !((const struct upstream_h2_stream *)(const void *)upstream)->is_closed;
}

/* ---- responses ---- */

static void reset(struct upstream_h2_stream *stream, uint32_t error_code)
{
    if (stream->id == 0 || stream->is_closed || stream->h2 == NULL)
        return;
    nghttp2_session_set_stream_user_data(stream->h2->session, stream->id, NULL);
    nghttp2_submit_rst_stream(stream->h2->session, NGHTTP2_FLAG_NONE, stream->id,
                              error_code);
    upstream_h2_wants_flush(stream->h2);
}

static struct h2_part *part_of(struct upstream_h2_stream *stream)
{
    return stream->has_head || stream->is_told ? &stream->trailers : &stream->head;
}

bool upstream_h2_stream_field(struct upstream_h2_stream *stream, struct slice name,
                              struct slice value)
{
    struct h2_part *part = part_of(stream);
    struct h2_fields *fields = &part->fields;

    if (part == &stream->head && slice_equal(name, SLICE(":status")))
        stream->is_interim = value.size > 0 && value.data[0] == '1';
    if (stream->is_invalid || h2_fields_add(fields, name, value))
        return !stream->is_invalid;
    size_t size = fields->size + H2_FIELD_OVERHEAD + name.size + value.size;
    struct block *larger =
        size > RESPONSE_HEAD_BYTES ? NULL : block_take(blocks_of(stream), size);
    if (larger == NULL) {
        stream->is_invalid = true;
        return false;
    }
    if (fields->size > 0)
        memcpy(larger->data, fields->data, fields->size);
    block_give(blocks_of(stream), part->bytes);
    part->bytes = larger;
    fields->data = larger->data;
    fields->capacity = larger->capacity;
    return h2_fields_add(fields, name, value);
}

/* Returns NULL if the head is invalid. */
static const struct http_message *head_of(struct upstream_h2_stream *stream)
{
    struct head_reader_head *scratch = stream->upstream.worker->response;
    message_init(&scratch->message, scratch->headers, HTTP_HEADERS_MAX);
    if (stream->is_invalid ||
        h2_head_response(&stream->head.fields, &scratch->message,
                         (enum http_method)stream->upstream.method,
                         stream->is_interim || !stream->is_ended || stream->in != NULL ||
                             stream->trailers.bytes != NULL) != H1_DONE)
        return NULL;
    return &scratch->message;
}

static void interim(struct upstream_h2_stream *stream)
{
    struct upstream *upstream = &stream->upstream;
    const struct http_message *message = head_of(stream);
    if (message == NULL) {
        stream->is_invalid = true;
        schedule_event(stream);
        return;
    }
    upstream->events->responded(upstream, message, (struct slice){NULL, 0});
    block_give(blocks_of(stream), stream->head.bytes);
    stream->head = (struct h2_part){.bytes = NULL};
}

void upstream_h2_stream_fields_end(struct upstream_h2_stream *stream)
{
    stream->upstream.has_responded = true;
    if (stream->is_interim && !stream->is_invalid) {
        interim(stream);
        return;
    }
    stream->has_head = !stream->is_told;
    schedule_event(stream);
}

/* DATA or END_STREAM before the final head makes the response malformed. */
static void require_head(struct upstream_h2_stream *stream)
{
    if (!stream->has_head && !stream->is_told)
        stream->is_invalid = true;
}

bool upstream_h2_stream_data(struct upstream_h2_stream *stream, struct slice data)
{
    require_head(stream);
    schedule_event(stream);
    if (stream->in == NULL ||
        (stream->in == stream->in_last && stream->in->size + data.size <= BLOCK_HUGE)) {
        const bool is_kept = block_append(blocks_of(stream), &stream->in, data);
        stream->in_last = stream->in; /* a single block grows by moving */
        return is_kept;
    }
    if (block_room(stream->in_last) < data.size) {
        struct block *block = block_take(blocks_of(stream), BLOCK_LARGE);
        if (block == NULL)
            return false;
        stream->in_last->next = block;
        stream->in_last = block;
    }
    return block_append(blocks_of(stream), &stream->in_last, data);
}

void upstream_h2_stream_end(struct upstream_h2_stream *stream)
{
    require_head(stream);
    stream->is_ended = true;
    schedule_event(stream);
}

void upstream_h2_stream_closed(struct upstream_h2_stream *stream, uint32_t error_code)
{
    stream->is_closed = true;
    stream->is_torn = !stream->is_ended;
    stream->error_code = error_code;
    /* The upstream reset this stream, so the connection was not stale. */
    if (stream->is_torn)
        stream->upstream.has_responded = true;
    schedule_event(stream);
}

static bool read_on(struct upstream *upstream)
{
    struct upstream_h2_stream *stream = of(upstream);
    if (!stream->is_paused)
        return true;
    stream->is_paused = false;
    open_window(&stream->window);
    if (stream->in != NULL || stream->is_ended)
        schedule_event(stream);
    return true;
}

static void pause_reading(struct upstream *upstream)
{
    of(upstream)->is_paused = true;
}

static enum upstream_part piece(struct upstream *upstream, struct slice *data,
                                struct slice *ret_piece)
{
    struct upstream_h2_stream *stream = of(upstream);

    *ret_piece = stream->has_no_body ? (struct slice){NULL, 0} : *data;
    *data = slice_from(*data, data->size);
    stream->is_delivered = stream->is_ended && stream->in == NULL;
    return stream->is_delivered ? UPSTREAM_LAST : UPSTREAM_MORE;
}

/* ---- delivering events ---- */

static void fail(struct upstream_h2_stream *stream, enum upstream_end end)
{
    reset(stream, end == UPSTREAM_INVALID ? NGHTTP2_PROTOCOL_ERROR : NGHTTP2_CANCEL);
    stream->is_closed = true;
    stream->upstream.events->ended(&stream->upstream, end);
}

/* Delivers the first block of the buffered body, after `message` if that is not NULL. */
static void deliver_body(struct upstream_h2_stream *stream,
                         const struct http_message *message)
{
    struct upstream *upstream = &stream->upstream;
    struct buffer_pool *blocks = blocks_of(stream);
    struct block *in = stream->in, *bytes = stream->head.bytes;
    size_t size = in == NULL ? 0 : in->size;
    struct slice data = in == NULL ? (struct slice){NULL, 0} : block_slice(in);
    struct slice lines;

    if (stream->has_length) { /* RFC 9113 §8.1.1 */
        const bool is_last = stream->is_ended && (in == NULL || in->next == NULL);
        if (size > stream->length_left || (is_last && size < stream->length_left)) {
            fail(stream, UPSTREAM_INVALID);
            return;
        }
        stream->length_left -= size;
    }
    stream->in = in == NULL ? NULL : in->next;
    stream->head.bytes = NULL; /* the block must outlive the stream */
    if (stream->trailers.bytes != NULL && upstream->gives_trailers && stream->is_ended &&
        stream->in == NULL && h2_head_trailers(&stream->trailers.fields, true, &lines) &&
        lines.size > 0)
        upstream->events->trailers(upstream, lines);
    stream->unconsumed += size;
    if (message != NULL)
        upstream->events->responded(upstream, message, data);
    else
        upstream->events->received(upstream, data);
    block_give(blocks, in);
    block_give(blocks, bytes);
    if (upstream->user == NULL)
        return;
    open_window(&stream->window);
    if ((stream->in != NULL && !stream->is_paused) ||
        (stream->is_delivered && stream->is_closed))
        schedule_event(stream);
}

static void deliver_events(struct upstream_h2_stream *stream)
{
    struct upstream *upstream = &stream->upstream;

    if (upstream->user == NULL)
        return;
    if (stream->is_torn) {
        fail(stream, stream->error_code == NGHTTP2_REFUSED_STREAM && !stream->is_told
                         ? UPSTREAM_UNPROCESSED
                         : UPSTREAM_RESET);
        return;
    }
    if (stream->is_invalid) {
        fail(stream, UPSTREAM_INVALID);
        return;
    }
    if (stream->is_queued && pending(stream) <= OUT_LOW_BYTES) {
        stream->is_queued = false;
        upstream->events->drained(upstream, false);
        if (upstream->user == NULL)
            return;
    }
    if (stream->is_delivered) {
        if (stream->is_closed)
            upstream->events->ended(upstream, UPSTREAM_EOF);
    } else if (stream->has_head) {
        const struct http_message *message = head_of(stream);
        if (message == NULL) {
            fail(stream, UPSTREAM_INVALID);
            return;
        }
        stream->has_head = false;
        stream->is_told = true;
        stream->has_no_body = upstream->method == HTTP_METHOD_HEAD ||
                              message->status == 204 || message->status == 304;
        stream->has_length = message->has_length && !stream->has_no_body;
        stream->length_left = message->content_length;
        deliver_body(stream, message);
    } else if (stream->is_told && !stream->is_paused &&
               (stream->in != NULL || stream->is_ended)) {
        deliver_body(stream, NULL);
    }
}

void upstream_h2_stream_deliver_all(struct worker *worker)
{
    while (!list_is_empty(&worker->h2_client.pending)) {
        struct upstream_h2_stream *stream = container_of(
            worker->h2_client.pending.next, struct upstream_h2_stream, in_pending);
        list_remove(&stream->in_pending);
        deliver_events(stream);
    }
}

void upstream_h2_stream_connected(struct upstream_h2_stream *stream, bool is_connected)
{
    struct upstream *upstream = &stream->upstream;
    upstream->is_connected = is_connected;
    if (upstream->user == NULL)
        release(stream);
    else
        upstream->events->connected(upstream, is_connected);
}

void upstream_h2_stream_lost(struct upstream_h2_stream *stream)
{
    struct upstream *upstream = &stream->upstream;
    stream->is_closed = true;
    if (upstream->user == NULL) {
        release(stream);
        return;
    }
    if (stream->is_ended && !stream->is_torn) { /* the whole response has arrived */
        list_remove(&stream->link);
        stream->h2->stream_count--;
        stream->h2 = NULL;
        schedule_event(stream);
        return;
    }
    upstream->events->ended(upstream,
                            upstream->has_sent ? UPSTREAM_RESET : UPSTREAM_UNPROCESSED);
}

/* ---- closing ---- */

static void give(struct upstream *upstream, bool is_clean)
{
    struct upstream_h2_stream *stream = of(upstream);
    (void)is_clean; /* it does not affect the connection */
    reset(stream, NGHTTP2_NO_ERROR);
    release(stream);
}

static void close_it(struct upstream *upstream)
{
    struct upstream_h2_stream *stream = of(upstream);
    struct upstream_h2 *h2 = stream->h2;
    if (upstream->endpoint == NULL)
        return;
    /* A connection that has gone silent, or did not connect in time, gets no more
     * streams. */
    if (h2 != NULL &&
        (!upstream->is_connected ||
         (!upstream->has_responded && stream->id > 0 && h2->heard_ms <= stream->sent_ms &&
          worker_now_ms(upstream->worker) > stream->sent_ms + SILENT_MS)))
        upstream_h2_leave(h2);
    reset(stream, NGHTTP2_CANCEL);
    release(stream);
}

static void shut_down(struct upstream *upstream)
{
    (void)upstream; /* there are no tunnels */
}

static uint64_t progress_ms(struct upstream *upstream, uint64_t now_ms)
{
    const struct upstream_h2_stream *stream = of(upstream);

    if (list_is_linked(&stream->window.link))
        return now_ms;
    return stream->moved_ms > stream->sent_ms ? stream->moved_ms : stream->sent_ms;
}

static const struct upstream_type http2 = {
    .is_http2 = true,
    .progress_ms = progress_ms,
    .send = send_out,
    .is_writing = is_writing,
    .is_sending = is_sending,
    .read = read_on,
    .pause = pause_reading,
    .piece = piece,
    .give = give,
    .close = close_it,
    .shutdown = shut_down,
};
