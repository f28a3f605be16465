/* Events are delivered when nghttp2 is not on the stack, except for interim responses. So a
 * head, body and end that arrive in one read are delivered together and forwarded in one
 * write. A finished stream's memory is kept until the end of the turn, because the code
 * that delivered its event may still access it. */
#include "node/proxy/upstream/upstream_h2_stream.h"

#include "node/proxy/upstream/connection_pool.h"

#include <stdlib.h>

/* Watermarks of the buffered request body, at which its client is paused and resumed. */
#define OUT_FULL_BYTES    ((size_t)64 << 10)
#define OUT_LOW_BYTES     ((size_t)16 << 10)
#define ANSWER_HEAD_BYTES ((size_t)64 << 10)
#define SILENT_MS         1000u
/* A window grows to what the endpoint can send in one round trip at about 1 Gbit/s. For a
 * nearby endpoint, growth would only move a slow client's backlog into our memory. */
#define WINDOW_BYTES_PER_MS ((uint64_t)128 << 10)
#define DISTANT_MS          5u

static const struct upstream_type http2;

static struct upstream_h2_stream *of(struct upstream *upstream)
{
    return container_of(upstream, struct upstream_h2_stream, upstream);
}

static struct buffer_pool *blocks_of(struct upstream_h2_stream *call)
{
    return &call->upstream.worker->blocks;
}

static void has_news(struct upstream_h2_stream *call)
{
    if (!list_is_linked(&call->in_news))
        list_append(&call->upstream.worker->h2_client.news, &call->in_news);
}

/* ---- memory ---- */

static void grow_window(struct upstream_h2_stream *call)
{
    const uint32_t round_trip_ms = call->h2->round_trip_ms;
    const uint64_t useful = round_trip_ms * WINDOW_BYTES_PER_MS;
    const uint64_t allowed = call->upstream.endpoint->h2_stream_window;

    if (round_trip_ms < DISTANT_MS || call->is_ended)
        return;
    const uint32_t size = h2_window_consume(
        &call->growth, call->upstream.worker, call->unconsumed,
        (struct h2_window_bounds){.initial_bytes = UPSTREAM_H2_STREAM_WINDOW,
                                  .max_bytes = useful < allowed ? useful : allowed});
    if (size > 0)
        nghttp2_session_set_local_window_size(call->h2->session, NGHTTP2_FLAG_NONE,
                                              call->id, (int32_t)size);
}

/* Reopens the window for consumed bytes, unless the stream is paused or memory is short. */
static void open_window(struct backpressure_wait *wait)
{
    struct upstream_h2_stream *call = container_of(wait, struct upstream_h2_stream, window);
    if (call->h2 == NULL || call->is_closed)
        call->unconsumed = 0;
    if (call->is_paused || call->unconsumed == 0 ||
        !backpressure_admits(&call->upstream.worker->backpressure, wait))
        return;
    grow_window(call);
    nghttp2_session_consume_stream(call->h2->session, call->id, call->unconsumed);
    upstream_h2_wants_flush(call->h2);
    call->unconsumed = 0;
}

struct upstream_h2_stream *upstream_h2_stream_new(struct upstream_h2 *h2)
{
    struct worker *worker = h2->upstream_conn->upstream.worker;
    struct upstream_h2_stream *call = worker->h2_client.free_streams;
    if (call != NULL) {
        worker->h2_client.free_streams = call->next_free;
    } else {
        call = malloc(sizeof *call);
        if (call == NULL)
            return NULL;
        worker->allocated++;
    }
    *call = (struct upstream_h2_stream){
        .upstream = {.type = &http2,
                     .worker = worker,
                     .endpoint = h2->upstream_conn->upstream.endpoint,
                     .is_connected = h2->upstream_conn->upstream.is_connected},
        .h2 = h2,
        .window = {.go_on = open_window}};
    list_append(&h2->calls, &call->link);
    h2->call_count++;
    return call;
}

static void release(struct upstream_h2_stream *call)
{
    struct worker *worker = call->upstream.worker;
    struct upstream_h2 *h2 = call->h2;

    block_give(&worker->blocks, call->out);
    block_give(&worker->blocks, call->lines);
    block_give(&worker->blocks, call->head.bytes);
    block_give(&worker->blocks, call->trailers.bytes);
    while (call->in != NULL) {
        struct block *block = call->in;
        call->in = block->next;
        block_give(&worker->blocks, block);
    }
    h2_window_release(&call->growth, worker);
    call->out = call->lines = call->head.bytes = call->trailers.bytes = call->in = NULL;
    backpressure_leave(&worker->backpressure, &call->window);
    list_remove(&call->in_news);
    list_remove(&call->link);
    call->upstream.user = NULL;
    call->upstream.endpoint = NULL;
    call->h2 = NULL;
    call->next_free = worker->h2_client.ended_streams;
    worker->h2_client.ended_streams = call;
    if (h2 != NULL) {
        h2->call_count--;
        upstream_h2_settle(h2);
    }
}

void upstream_h2_stream_recycle(struct worker *worker)
{
    struct upstream_h2_stream *call;
    while ((call = worker->h2_client.ended_streams) != NULL) {
        worker->h2_client.ended_streams = call->next_free;
        call->next_free = worker->h2_client.free_streams;
        worker->h2_client.free_streams = call;
    }
}

void upstream_h2_stream_free_all(struct worker *worker)
{
    struct upstream_h2_stream *call;
    upstream_h2_stream_recycle(worker);
    while ((call = worker->h2_client.free_streams) != NULL) {
        worker->h2_client.free_streams = call->next_free;
        free(call);
    }
}

/* ---- requests ---- */

static ssize_t on_source(nghttp2_session *session, int32_t id, uint8_t *to, size_t size,
                         uint32_t *flags, nghttp2_data_source *source, void *user)
{
    struct upstream_h2_stream *call = nghttp2_session_get_stream_user_data(session, id);
    (void)source, (void)user;
    return call == NULL ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE
                        : upstream_h2_stream_read(call, to, size, flags);
}

static void nv_of(nghttp2_nv *nv, const struct h2_field *fields, size_t count)
{
    for (size_t i = 0; i < count; i++)
        nv[i] = (nghttp2_nv){.name = (uint8_t *)(uintptr_t)fields[i].name.data,
                             .namelen = fields[i].name.size,
                             .value = (uint8_t *)(uintptr_t)fields[i].value.data,
                             .valuelen = fields[i].value.size};
}

static bool begin(struct upstream_h2_stream *call, struct slice head, bool has_body)
{
    struct h2_field fields[HTTP_HEADERS_MAX + H2_HEAD_EXTRA];
    nghttp2_nv nv[HTTP_HEADERS_MAX + H2_HEAD_EXTRA];
    nghttp2_data_provider provider = {.read_callback = on_source};
    struct slice scheme =
        conn_is_secure(&call->h2->upstream_conn->conn) ? SLICE("https") : SLICE("http");
    size_t count =
        h2_head_of_request(head, scheme, fields, HTTP_HEADERS_MAX + H2_HEAD_EXTRA);
    if (count == 0)
        return false;
    nv_of(nv, fields, count);
    call->id = nghttp2_submit_request(call->h2->session, NULL, nv, count,
                                      has_body ? &provider : NULL, call);
    call->sent_ms = core_now_ms(call->upstream.worker);
    return call->id > 0;
}

static size_t pending(const struct upstream_h2_stream *call)
{
    return call->out == NULL ? 0 : call->out->size - call->out_at;
}

/* Keeps the trailers: the text between the last chunk's size and the empty line. */
static bool keep_lines(struct upstream_h2_stream *call, struct slice end)
{
    size_t before = CHUNKED_LAST.size - 2;
    if (end.size <= CHUNKED_LAST.size)
        return true;
    return block_append(blocks_of(call), &call->lines,
                        slice_sub(end, before, end.size - CHUNKED_LAST.size));
}

/* Compacts the block first. An upstream that reads a little at a time never empties it, and
 * its size is limited. */
static bool keep_body(struct upstream_h2_stream *call, struct slice data)
{
    struct block *out = call->out;

    if (out != NULL && call->out_at > 0 && block_room(out) < data.size) {
        out->size -= call->out_at;
        memmove(out->data, out->data + call->out_at, out->size);
        call->out_at = 0;
    }
    return block_append(blocks_of(call), &call->out, data);
}

static enum conn_result send_out(struct upstream *upstream, struct send_vec *send_vec)
{
    struct upstream_h2_stream *call = of(upstream);

    if (call->h2 == NULL || call->is_closed)
        return CONN_FAILED;
    upstream->has_local_error = true; /* nothing below depends on the upstream */
    for (unsigned i = SEND_VEC_PIECES; i < send_vec->count; i++)
        if (!keep_body(call, slice_of(send_vec->bufs[i].base, send_vec->bufs[i].len)))
            return CONN_FAILED;
    if (send_vec->is_last && send_vec->is_chunked && !keep_lines(call, send_vec->end))
        return CONN_FAILED;
    call->is_last = send_vec->is_last;
    if (send_vec->head.size > 0) {
        if (!begin(call, send_vec->head,
                   !call->is_last || call->out != NULL || call->lines != NULL))
            return CONN_FAILED;
    } else if (call->is_deferred) {
        call->is_deferred = false;
        nghttp2_session_resume_data(call->h2->session, call->id);
    }
    upstream->has_local_error = false;
    upstream_h2_wants_flush(call->h2);
    call->is_queued = pending(call) >= OUT_FULL_BYTES;
    return call->is_queued ? CONN_QUEUED : CONN_SENT;
}

static bool send_trailers(struct upstream_h2_stream *call)
{
    struct h2_field fields[HTTP_HEADERS_MAX];
    nghttp2_nv nv[HTTP_HEADERS_MAX];
    size_t count = h2_head_of_trailers(block_slice(call->lines), fields, HTTP_HEADERS_MAX);
    if (count == 0)
        return false;
    nv_of(nv, fields, count);
    return nghttp2_submit_trailer(call->h2->session, call->id, nv, count) == 0;
}

ssize_t upstream_h2_stream_read(struct upstream_h2_stream *call, uint8_t *to, size_t size,
                                uint32_t *flags)
{
    size_t left = pending(call);

    if (left == 0 && !call->is_last) {
        call->is_deferred = true;
        return NGHTTP2_ERR_DEFERRED;
    }
    if (size > left)
        size = left;
    if (size > 0)
        memcpy(to, call->out->data + call->out_at, size);
    call->moved_ms = core_now_ms(call->upstream.worker);
    call->out_at += size;
    if (size == left) {
        block_give(blocks_of(call), call->out);
        call->out = NULL;
        call->out_at = 0;
    }
    if (call->is_queued && left - size <= OUT_LOW_BYTES)
        has_news(call);
    if (size == left && call->is_last) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (call->lines != NULL && send_trailers(call))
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

static void reset(struct upstream_h2_stream *call, uint32_t error_code)
{
    if (call->id == 0 || call->is_closed || call->h2 == NULL)
        return;
    nghttp2_session_set_stream_user_data(call->h2->session, call->id, NULL);
    nghttp2_submit_rst_stream(call->h2->session, NGHTTP2_FLAG_NONE, call->id, error_code);
    upstream_h2_wants_flush(call->h2);
}

static struct h2_part *part_of(struct upstream_h2_stream *call)
{
    return call->has_head || call->is_told ? &call->trailers : &call->head;
}

bool upstream_h2_stream_field(struct upstream_h2_stream *call, struct slice name,
                              struct slice value)
{
    struct h2_part *part = part_of(call);
    struct h2_fields *fields = &part->fields;

    if (part == &call->head && slice_equal(name, SLICE(":status")))
        call->is_interim = value.size > 0 && value.data[0] == '1';
    if (call->is_invalid || h2_fields_add(fields, name, value))
        return !call->is_invalid;
    size_t size = fields->size + H2_FIELD_OVERHEAD + name.size + value.size;
    struct block *larger =
        size > ANSWER_HEAD_BYTES ? NULL : block_take(blocks_of(call), size);
    if (larger == NULL) {
        call->is_invalid = true;
        return false;
    }
    if (fields->size > 0)
        memcpy(larger->data, fields->data, fields->size);
    block_give(blocks_of(call), part->bytes);
    part->bytes = larger;
    fields->data = larger->data;
    fields->capacity = larger->capacity;
    return h2_fields_add(fields, name, value);
}

/* Returns NULL if the head is invalid. */
static const struct http_message *head_of(struct upstream_h2_stream *call)
{
    struct head_reader_head *scratch = call->upstream.worker->response;
    message_init(&scratch->message, scratch->headers, HTTP_HEADERS_MAX);
    if (call->is_invalid ||
        h2_head_response(&call->head.fields, &scratch->message,
                         (enum http_method)call->upstream.method,
                         call->is_interim || !call->is_ended || call->in != NULL ||
                             call->trailers.bytes != NULL) != H1_DONE)
        return NULL;
    return &scratch->message;
}

static void interim(struct upstream_h2_stream *call)
{
    struct upstream *upstream = &call->upstream;
    const struct http_message *message = head_of(call);
    if (message == NULL) {
        call->is_invalid = true;
        has_news(call);
        return;
    }
    upstream->events->answered(upstream, message, (struct slice){NULL, 0});
    block_give(blocks_of(call), call->head.bytes);
    call->head = (struct h2_part){.bytes = NULL};
}

void upstream_h2_stream_fields_end(struct upstream_h2_stream *call)
{
    call->upstream.has_answered = true;
    if (call->is_interim && !call->is_invalid) {
        interim(call);
        return;
    }
    call->has_head = !call->is_told;
    has_news(call);
}

/* DATA or END_STREAM before the final head makes the response malformed. */
static void require_head(struct upstream_h2_stream *call)
{
    if (!call->has_head && !call->is_told)
        call->is_invalid = true;
}

bool upstream_h2_stream_data(struct upstream_h2_stream *call, struct slice data)
{
    require_head(call);
    has_news(call);
    if (call->in == NULL ||
        (call->in == call->in_last && call->in->size + data.size <= BLOCK_HUGE)) {
        const bool is_kept = block_append(blocks_of(call), &call->in, data);
        call->in_last = call->in; /* a single block grows by moving */
        return is_kept;
    }
    if (block_room(call->in_last) < data.size) {
        struct block *block = block_take(blocks_of(call), BLOCK_LARGE);
        if (block == NULL)
            return false;
        call->in_last->next = block;
        call->in_last = block;
    }
    return block_append(blocks_of(call), &call->in_last, data);
}

void upstream_h2_stream_end(struct upstream_h2_stream *call)
{
    require_head(call);
    call->is_ended = true;
    has_news(call);
}

void upstream_h2_stream_closed(struct upstream_h2_stream *call, uint32_t error_code)
{
    call->is_closed = true;
    call->is_torn = !call->is_ended;
    call->error_code = error_code;
    /* The upstream reset this stream, so the connection was not stale. */
    if (call->is_torn)
        call->upstream.has_answered = true;
    has_news(call);
}

static bool read_on(struct upstream *upstream)
{
    struct upstream_h2_stream *call = of(upstream);
    if (!call->is_paused)
        return true;
    call->is_paused = false;
    open_window(&call->window);
    if (call->in != NULL || call->is_ended)
        has_news(call);
    return true;
}

static void pause_reading(struct upstream *upstream)
{
    of(upstream)->is_paused = true;
}

static enum upstream_part piece(struct upstream *upstream, struct slice *data,
                                struct slice *ret_piece)
{
    struct upstream_h2_stream *call = of(upstream);

    *ret_piece = call->has_no_body ? (struct slice){NULL, 0} : *data;
    *data = slice_from(*data, data->size);
    call->is_delivered = call->is_ended && call->in == NULL;
    return call->is_delivered ? UPSTREAM_LAST : UPSTREAM_MORE;
}

/* ---- delivering events ---- */

static void fail(struct upstream_h2_stream *call, enum upstream_end end)
{
    reset(call, end == UPSTREAM_INVALID ? NGHTTP2_PROTOCOL_ERROR : NGHTTP2_CANCEL);
    call->is_closed = true;
    call->upstream.events->ended(&call->upstream, end);
}

/* Delivers the first block of the buffered body, after `message` if that is not NULL. */
static void tell_body(struct upstream_h2_stream *call, const struct http_message *message)
{
    struct upstream *upstream = &call->upstream;
    struct buffer_pool *blocks = blocks_of(call);
    struct block *in = call->in, *bytes = call->head.bytes;
    size_t size = in == NULL ? 0 : in->size;
    struct slice data = in == NULL ? (struct slice){NULL, 0} : block_slice(in);
    struct slice lines;

    if (call->has_length) { /* RFC 9113 §8.1.1 */
        const bool is_last = call->is_ended && (in == NULL || in->next == NULL);
        if (size > call->length_left || (is_last && size < call->length_left)) {
            fail(call, UPSTREAM_INVALID);
            return;
        }
        call->length_left -= size;
    }
    call->in = in == NULL ? NULL : in->next;
    call->head.bytes = NULL; /* the block must outlive the stream */
    if (call->trailers.bytes != NULL && upstream->gives_trailers && call->is_ended &&
        call->in == NULL && h2_head_trailers(&call->trailers.fields, true, &lines) &&
        lines.size > 0)
        upstream->events->trailers(upstream, lines);
    call->unconsumed += size;
    if (message != NULL)
        upstream->events->answered(upstream, message, data);
    else
        upstream->events->received(upstream, data);
    block_give(blocks, in);
    block_give(blocks, bytes);
    if (upstream->user == NULL)
        return;
    open_window(&call->window);
    if ((call->in != NULL && !call->is_paused) || (call->is_delivered && call->is_closed))
        has_news(call);
}

static void tell(struct upstream_h2_stream *call)
{
    struct upstream *upstream = &call->upstream;

    if (upstream->user == NULL)
        return;
    if (call->is_torn) {
        fail(call, call->error_code == NGHTTP2_REFUSED_STREAM && !call->is_told
                       ? UPSTREAM_UNPROCESSED
                       : UPSTREAM_RESET);
        return;
    }
    if (call->is_invalid) {
        fail(call, UPSTREAM_INVALID);
        return;
    }
    if (call->is_queued && pending(call) <= OUT_LOW_BYTES) {
        call->is_queued = false;
        upstream->events->drained(upstream, false);
        if (upstream->user == NULL)
            return;
    }
    if (call->is_delivered) {
        if (call->is_closed)
            upstream->events->ended(upstream, UPSTREAM_EOF);
    } else if (call->has_head) {
        const struct http_message *message = head_of(call);
        if (message == NULL) {
            fail(call, UPSTREAM_INVALID);
            return;
        }
        call->has_head = false;
        call->is_told = true;
        call->has_no_body = upstream->method == HTTP_METHOD_HEAD ||
                            message->status == 204 || message->status == 304;
        call->has_length = message->has_length && !call->has_no_body;
        call->length_left = message->content_length;
        tell_body(call, message);
    } else if (call->is_told && !call->is_paused && (call->in != NULL || call->is_ended)) {
        tell_body(call, NULL);
    }
}

void upstream_h2_stream_tell_all(struct worker *worker)
{
    while (!list_is_empty(&worker->h2_client.news)) {
        struct upstream_h2_stream *call =
            container_of(worker->h2_client.news.next, struct upstream_h2_stream, in_news);
        list_remove(&call->in_news);
        tell(call);
    }
}

void upstream_h2_stream_connected(struct upstream_h2_stream *call, bool is_there)
{
    struct upstream *upstream = &call->upstream;
    upstream->is_connected = is_there;
    if (upstream->user == NULL)
        release(call);
    else
        upstream->events->connected(upstream, is_there);
}

void upstream_h2_stream_lost(struct upstream_h2_stream *call)
{
    struct upstream *upstream = &call->upstream;
    call->is_closed = true;
    if (upstream->user == NULL) {
        release(call);
        return;
    }
    if (call->is_ended && !call->is_torn) { /* the whole response has arrived */
        list_remove(&call->link);
        call->h2->call_count--;
        call->h2 = NULL;
        has_news(call);
        return;
    }
    upstream->events->ended(upstream,
                            upstream->has_sent ? UPSTREAM_RESET : UPSTREAM_UNPROCESSED);
}

/* ---- closing ---- */

static void give(struct upstream *upstream, bool is_clean)
{
    struct upstream_h2_stream *call = of(upstream);
    (void)is_clean; /* it does not affect the connection */
    reset(call, NGHTTP2_NO_ERROR);
    release(call);
}

static void close_it(struct upstream *upstream)
{
    struct upstream_h2_stream *call = of(upstream);
    struct upstream_h2 *h2 = call->h2;
    if (upstream->endpoint == NULL)
        return;
    /* A connection that has gone silent, or did not connect in time, gets no more
     * streams. */
    if (h2 != NULL &&
        (!upstream->is_connected ||
         (!upstream->has_answered && call->id > 0 && h2->heard_ms <= call->sent_ms &&
          core_now_ms(upstream->worker) > call->sent_ms + SILENT_MS)))
        upstream_h2_leave(h2);
    reset(call, NGHTTP2_CANCEL);
    release(call);
}

static void shut_down(struct upstream *upstream)
{
    (void)upstream; /* there are no tunnels */
}

static uint64_t progress_ms(struct upstream *upstream, uint64_t now_ms)
{
    const struct upstream_h2_stream *call = of(upstream);

    if (list_is_linked(&call->window.link))
        return now_ms;
    return call->moved_ms > call->sent_ms ? call->moved_ms : call->sent_ms;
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
