/* The life cycle of an HTTP/2 stream, and its request: headers, body and receive window.
 * h2_stream_response.c sends the response. */
#include "node/proxy/downstream/h2_stream_internal.h"

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/body_stream.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/local_reply.h"

#include <stdlib.h>

static const struct runtime_config_listener *config_of(const struct h2_stream *stream)
{
    return stream->downstream.peer->listener->config;
}

/* ---- the body ---- */

/* The window opens for what the exchange has taken, once there is memory for more. */
static void open_window(struct backpressure_wait *wait)
{
    struct h2_stream *stream = container_of(wait, struct h2_stream, window);
    if (stream->owed == 0 || !backpressure_admits(&worker_of(stream)->backpressure, wait))
        return;
    nghttp2_session_consume(nghttp2_of(stream), stream->id, stream->owed);
    stream->owed = 0;
    h2_session_wants_flush(stream->session);
}

/* A stream may take half of what its connection has to spare, counting what it has. */
static void grow_window(struct h2_stream *stream, size_t consumed)
{
    struct h2_session *session = stream->session;
    const uint32_t before = stream->growth.extra_bytes;
    const struct h2_window_bounds bounds = {.initial_bytes = session->initial_window_bytes,
                                            .max_bytes =
                                                (uint64_t)session->initial_window_bytes +
                                                (session->spare_window_bytes + before) / 2,
                                            .expected_bytes = stream->length_left};
    const uint32_t size =
        h2_window_consume(&stream->growth, worker_of(stream), consumed, bounds);

    if (size == 0)
        return;
    session->spare_window_bytes -= stream->growth.extra_bytes - before;
    nghttp2_session_set_local_window_size(nghttp2_of(stream), NGHTTP2_FLAG_NONE, stream->id,
                                          (int32_t)size);
    h2_session_wants_flush(session);
}

static void release_window(struct h2_stream *stream)
{
    stream->session->spare_window_bytes += stream->growth.extra_bytes;
    h2_window_release(&stream->growth, worker_of(stream));
}

static void consume(struct h2_stream *stream, size_t size)
{
    if (!stream->request_ended && !stream->awaits_end &&
        stream->downstream.exchange != NULL)
        grow_window(stream, size);
    stream->owed += size;
    open_window(&stream->window);
}

/* Returns a closed stream's share of the connection's window. */
static void forget_window(struct h2_stream *stream)
{
    release_window(stream);
    backpressure_leave(&worker_of(stream)->backpressure, &stream->window);
    if (stream->owed > 0)
        nghttp2_session_consume_connection(nghttp2_of(stream), stream->owed);
    stream->owed = 0;
}

/* Discards the buffered body. The connection's window reopens, but the stream's does
 * not. */
static void drop_carry(struct h2_stream *stream)
{
    struct block *block;
    size_t size = 0;
    while ((block = stream->carry) != NULL) {
        stream->carry = block->next;
        size += block->size - stream->carry_at;
        stream->carry_at = 0;
        block_give(&worker_of(stream)->blocks, block);
    }
    if (size > 0)
        nghttp2_session_consume_connection(nghttp2_of(stream), size);
}

/* A grown window holds hundreds of blocks, so the chain is not walked for each frame. */
static bool keep(struct h2_stream *stream, struct slice data)
{
    struct buffer_pool *blocks = &worker_of(stream)->blocks;
    while (data.size > 0) {
        if (stream->carry == NULL || block_room(stream->carry_last) == 0) {
            struct block *next =
                block_take(blocks, data.size < BLOCK_MEDIUM ? BLOCK_MEDIUM : BLOCK_LARGE);
            if (next == NULL)
                return false;
            if (stream->carry == NULL)
                stream->carry = next;
            else
                stream->carry_last->next = next;
            stream->carry_last = next;
        }
        struct block *block = stream->carry_last;
        struct slice part = slice_sub(data, 0, block_room(block));
        memcpy(block->data + block->size, part.data, part.size);
        block->size += part.size;
        data = slice_from(data, part.size);
    }
    return true;
}

static bool takes_body(const struct h2_stream *stream)
{
    const struct exchange *exchange = stream->downstream.exchange;
    return exchange != NULL && !stream->downstream.is_blocked && !exchange->body_done &&
           exchange->phase != PHASE_FLUSH;
}

/* Gives the exchange what it takes of `data`. */
static void give(struct h2_stream *stream, struct slice *data)
{
    size_t before = data->size;
    exchange_body(stream->downstream.exchange, data);
    consume(stream, before - data->size);
}

/* Passes the buffered body to the exchange, and then its end. */
static void feed(struct h2_stream *stream)
{
    if (stream->is_feeding)
        return;
    stream->is_feeding = true;
    while (stream->carry != NULL && takes_body(stream)) {
        /* Unlinked meanwhile: the exchange may end, which frees the chain. */
        struct block *block = stream->carry;
        struct slice data = slice_from(block_slice(block), stream->carry_at);
        const size_t withheld = stream->awaits_end && block->next == NULL ? 1 : 0;
        if (data.size == withheld)
            break;
        data.size -= withheld;
        stream->carry = block->next;
        stream->carry_at = 0;
        if (stream->request_ended && stream->carry == NULL)
            exchange_body_ends(stream->downstream.exchange);
        give(stream, &data);
        data.size += withheld;
        if (data.size > 0 && stream->downstream.exchange != NULL) {
            block->next = stream->carry;
            stream->carry = block;
            stream->carry_at = block->size - data.size;
            continue;
        }
        if (data.size > 0)
            nghttp2_session_consume_connection(nghttp2_of(stream), data.size);
        block_give(&worker_of(stream)->blocks, block);
    }
    if (stream->carry == NULL && stream->request_ended && takes_body(stream)) {
        struct slice none = {"", 0};
        exchange_body_ends(stream->downstream.exchange);
        give(stream, &none);
    }
    if (stream->carry == NULL && stream->request_ended)
        release_window(stream);
    stream->is_feeding = false;
}

/* ---- the body rate ---- */

/* The client could not send: the stream's window is held by the upstream, or the
 * connection's by other streams. */
static bool is_held(const struct h2_stream *stream)
{
    return !stream->awaits_end &&
           (stream->downstream.is_blocked || stream->carry != NULL ||
            nghttp2_session_get_local_window_size(nghttp2_of(stream)) <= 0);
}

static void begin_window(struct h2_stream *stream, uint64_t now_ms)
{
    if (is_held(stream))
        min_body_rate_excuse(&stream->pace);
    deadline_set(&stream->deadline,
                 now_ms + min_body_rate_window_ms(config_of(stream)->body_grace_ms));
}

/* A gRPC stream may be silent for a while. `idle` and its own deadline limit that. */
static void watch_body(struct h2_stream *stream)
{
    const struct exchange *exchange = stream->downstream.exchange;
    const uint64_t now_ms = worker_now_ms(worker_of(stream));
    if (exchange == NULL || exchange->body_done || exchange->is_grpc ||
        config_of(stream)->body_rate == 0)
        return;
    min_body_rate_begin(&stream->pace, now_ms);
    begin_window(stream, now_ms);
}

/* Checks the rate of the body at the end of a window, or ends a stream that lingers. */
static void on_window(struct deadline *deadline, uint64_t now_ms)
{
    struct h2_stream *stream = container_of(deadline, struct h2_stream, deadline);
    struct exchange *exchange = stream->downstream.exchange;
    if (stream->is_response_sent && exchange == NULL) {
        if (!stream->request_ended)
            h2_stream_reset(stream, NGHTTP2_NO_ERROR);
        return;
    }
    if (exchange == NULL || exchange->body_done || stream->request_ended)
        return;
    if (is_held(stream) || exchange_excuses_slow_body(exchange) ||
        stream->session->shut_ms >= stream->pace.began_ms)
        min_body_rate_excuse(&stream->pace);
    min_body_rate_discount(
        &stream->pace,
        stall_detect_since_ms(&exchange->worker->stalls, stream->pace.began_ms),
        config_of(stream)->body_grace_ms, now_ms);
    if (min_body_rate_holds(&stream->pace, config_of(stream)->body_rate,
                            config_of(stream)->body_grace_ms, now_ms)) {
        begin_window(stream, now_ms);
        return;
    }
    conn_limit_count(acceptor_of(stream->downstream.peer), CONN_LIMIT_BODY_RATE);
    attempt_cancel(exchange);
    exchange_fail(exchange, REASON_BODY_TOO_SLOW);
}

void h2_stream_data(struct h2_stream *stream, struct slice data)
{
    struct exchange *exchange = stream->downstream.exchange;
    min_body_rate_add(&stream->pace, data.size);
    /* The upstream acts on a request once it has Content-Length bytes, but one more byte
     * would make the request malformed (RFC 9113 §8.1.1). So the last piece waits for
     * END_STREAM, at the cost of a copy. */
    if (stream->length_left > 0 && data.size <= stream->length_left) {
        stream->length_left -= data.size;
        stream->awaits_end = stream->length_left == 0;
    }
    if (stream->awaits_end && exchange != NULL) {
        exchange->expects = false;
        exchange_touch(exchange);
    } else if (stream->carry == NULL && !stream->is_feeding && takes_body(stream)) {
        stream->is_feeding = true;
        while (data.size > 0 && takes_body(stream))
            give(stream, &data);
        stream->is_feeding = false;
        exchange = stream->downstream.exchange;
    }
    if (data.size == 0)
        return;
    if (exchange == NULL || exchange->body_done || stream->is_reset) {
        nghttp2_session_consume_connection(nghttp2_of(stream), data.size);
        return;
    }
    min_body_rate_excuse(&stream->pace);
    if (nghttp2_session_get_local_window_size(nghttp2_of(stream)) <= 0)
        stream->session->shut_ms = worker_now_ms(worker_of(stream));
    if (!keep(stream, data)) {
        nghttp2_session_consume_connection(nghttp2_of(stream), data.size);
        h2_stream_reset(stream, NGHTTP2_INTERNAL_ERROR);
    }
}

void h2_stream_end(struct h2_stream *stream)
{
    stream->request_ended = true;
    stream->awaits_end = false;
    feed(stream);
}

/* ---- the head ---- */

void h2_stream_field(struct h2_stream *stream, struct slice name, struct slice value)
{
    struct buffer_pool *blocks = &worker_of(stream)->blocks;
    const struct runtime_config_listener *config = config_of(stream);
    size_t size = name.size + value.size;

    stream->decoded_bytes += size + 4; /* as a line of HTTP/1 */
    if (stream->decoded_bytes > config->header_bytes ||
        stream->fields.count >= config->header_count + H2_HEAD_EXTRA)
        stream->is_over_limit = true;
    if (stream->is_over_limit)
        return;
    while (!h2_fields_add(&stream->fields, name, value)) {
        struct block *old = stream->bytes;
        struct block *larger = block_take(blocks, (old == NULL ? 0 : old->capacity) + size +
                                                      H2_FIELD_OVERHEAD + 2);
        if (larger == NULL) {
            stream->is_over_limit = true;
            return;
        }
        if (stream->fields.size > 0)
            memcpy(larger->data, stream->fields.data, stream->fields.size);
        block_give(blocks, old);
        stream->bytes = larger;
        stream->fields.data = larger->data;
        stream->fields.capacity = larger->capacity;
    }
}

static void forget_head(struct h2_stream *stream)
{
    block_give(&worker_of(stream)->blocks, stream->bytes);
    stream->bytes = NULL;
    h2_fields_init(&stream->fields, NULL, 0);
    stream->decoded_bytes = 0;
}

static void take_trailers(struct h2_stream *stream)
{
    struct exchange *exchange = stream->downstream.exchange;
    struct slice lines;
    bool is_right =
        !stream->is_over_limit && h2_head_trailers(&stream->fields, false, &lines);
    if (is_right && lines.size > 0 && lines.size <= CHUNKED_TRAILER_MAX &&
        exchange != NULL && exchange->framing == HTTP_FRAMING_STREAM &&
        !exchange->body_discard && !exchange->body_done)
        trailers_add(exchange, &exchange->body_trailers, lines);
    forget_head(stream);
    if (!is_right)
        h2_stream_reset(stream, NGHTTP2_PROTOCOL_ERROR);
}

void h2_stream_head(struct h2_stream *stream, bool is_end)
{
    struct worker *worker = worker_of(stream);
    struct http_message *message = &worker->request->message;
    struct slice rest = {"", 0};
    enum h1_result result = H1_HEADER_TOO_LARGE;

    if (stream->has_head) {
        take_trailers(stream);
        return;
    }
    stream->has_head = true;
    message_init(message, worker->request->headers, HTTP_HEADERS_MAX);
    if (!stream->is_over_limit)
        result = h2_head_request(&stream->fields, message, config_of(stream)->target_bytes,
                                 !is_end);
    stream->request_ended = is_end;
    if (result == H1_BAD) {
        worker_metrics_reason(&worker->counts, worker->counts.unmatched,
                              REASON_BAD_REQUEST);
        h2_stream_reset(stream, NGHTTP2_PROTOCOL_ERROR);
    } else if (result != H1_DONE) {
        local_reply_malformed(&stream->downstream, (unsigned)h1_result_http_status(result),
                              reason_from_name(h1_result_reason(result)));
    } else {
        if (message->framing == HTTP_FRAMING_LENGTH)
            stream->length_left = message->content_length;
        exchange_begin(&stream->downstream, message, &rest);
        watch_body(stream);
    }
    forget_head(stream);
}

/* ---- the downstream interface ---- */

static bool is_writing(const struct downstream *downstream)
{
    return container_of((struct downstream *)(uintptr_t)downstream, struct h2_stream,
                        downstream)
        ->is_waiting;
}

static void unblock(struct downstream *downstream)
{
    downstream->is_blocked = false;
    feed(stream_of(downstream));
}

/* ---- the end ---- */

/* Schedules the reset of a stream whose body is no longer needed (RFC 9113 §8.1). A client
 * may take an immediate reset for a failure although it has the response: curl 7.88 does.
 */
static void linger(struct h2_stream *stream)
{
    if (stream->is_response_sent && !stream->request_ended &&
        stream->downstream.exchange == NULL)
        deadline_set(&stream->deadline, stream->response_sent_ms + CLIENT_LINGER_MS);
}

void h2_stream_response_sent(struct h2_stream *stream)
{
    h2_stream_drained(stream); /* its exchange may wait for just this */
    stream->is_response_sent = true;
    stream->response_sent_ms = worker_now_ms(worker_of(stream));
    linger(stream);
}

static void done(struct downstream *downstream)
{
    struct h2_stream *stream = stream_of(downstream);
    struct worker *worker = downstream->worker;
    downstream->is_blocked = false;
    drop_carry(stream);
    linger(stream);
    stream->session->client->served++;
    if (worker->drain.phase != DRAIN_NONE || worker->is_on_leave ||
        downstream->peer->listener->is_closing)
        h2_session_drain(stream->session);
}

void h2_stream_reset(struct h2_stream *stream, uint32_t error_code)
{
    struct exchange *exchange = stream->downstream.exchange;
    if (stream->is_reset)
        return;
    stream->is_reset = true;
    if (exchange != NULL)
        exchange_client_gone(exchange);
    drop_carry(stream);
    nghttp2_submit_rst_stream(nghttp2_of(stream), NGHTTP2_FLAG_NONE, stream->id,
                              error_code);
    h2_session_wants_flush(stream->session);
}

static void abort_response(struct downstream *downstream)
{
    h2_stream_reset(stream_of(downstream), NGHTTP2_INTERNAL_ERROR);
}

static uint64_t held_bytes(const struct downstream *downstream)
{
    const struct h2_stream *stream = stream_of((struct downstream *)(uintptr_t)downstream);

    return block_chain_capacity(stream->carry) + block_chain_capacity(stream->out);
}

static const struct downstream_type downstream_type = {
    .protocol = {"HTTP/2", 6},
    .send = h2_stream_send,
    .is_writing = is_writing,
    .unblock = unblock,
    .done = done,
    .abort = abort_response,
    .close = abort_response,
    .held_bytes = held_bytes,
};

struct h2_stream *h2_stream_open(struct h2_session *session, int32_t id)
{
    struct worker *worker = session->client->downstream.worker;
    struct h2_stream *stream = worker->h2_server.free_streams;
    if (stream != NULL) {
        worker->h2_server.free_streams = stream->next_free;
    } else {
        stream = malloc(sizeof *stream);
        if (stream == NULL)
            return NULL;
        worker->allocated++;
    }
    *stream =
        (struct h2_stream){.session = session, .id = id, .window = {.resume = open_window}};
    stream->downstream = (struct downstream){
        .type = &downstream_type, .worker = worker, .peer = &session->client->peer};
    stream->opened_ms = worker_now_ms(worker);
    h2_fields_init(&stream->fields, NULL, 0);
    deadline_init(&stream->deadline, &worker->loop, on_window);
    list_append(&session->streams, &stream->link);
    session->stream_count++;
    return stream;
}

/* After an early response, the request's END_STREAM closes the stream. The exchange takes
 * what a slow upstream has not read yet, which is at most the stream's window. */
static void hand_over_body(struct h2_stream *stream)
{
    struct exchange *exchange = stream->downstream.exchange;
    size_t at = stream->carry_at;
    bool is_held = true;

    if (exchange == NULL || exchange->phase != PHASE_UPLOAD || exchange->body_done ||
        !stream->request_ended)
        return;
    for (struct block *block = stream->carry; block != NULL && is_held;
         block = block->next) {
        if (block->next == NULL)
            exchange_body_ends(exchange);
        is_held = body_stream_hold_rest(exchange, slice_from(block_slice(block), at));
        at = 0;
    }
    if (stream->carry == NULL) {
        exchange_body_ends(exchange);
        is_held = body_stream_hold_rest(exchange, SLICE(""));
    }
    if (is_held)
        return;
    exchange->upstream_broken = true;
    exchange->reason =
        exchange->body_limit > 0 && exchange->body_size > exchange->body_limit
            ? REASON_BODY_TOO_LARGE
            : REASON_OVERLOADED;
}

void h2_stream_close(struct h2_stream *stream)
{
    struct h2_session *session = stream->session;
    struct worker *worker = worker_of(stream);
    stream->is_reset = true;
    hand_over_body(stream);
    if (stream->downstream.exchange != NULL)
        exchange_client_gone(stream->downstream.exchange);
    drop_carry(stream);
    forget_window(stream);
    forget_head(stream);
    deadline_stop(&stream->deadline);
    if (stream->out_bytes > 0)
        session->pending_count--;
    while (stream->out != NULL) {
        struct block *block = stream->out;
        stream->out = block->next;
        block_give(&worker->blocks, block);
    }
    block_give(&worker->blocks, stream->lines);
    list_remove(&stream->in_waiting);
    list_remove(&stream->link);
    session->stream_count--;
    session->ended_ms = worker_now_ms(worker);
    if (session->in_head == stream)
        session->in_head = NULL;
    stream->next_free = worker->h2_server.free_streams;
    worker->h2_server.free_streams = stream;
}

void h2_stream_free_all(struct worker *worker)
{
    struct h2_stream *stream;
    while ((stream = worker->h2_server.free_streams) != NULL) {
        worker->h2_server.free_streams = stream->next_free;
        free(stream);
    }
}
