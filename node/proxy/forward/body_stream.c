/* Streams request and response bodies. Pieces of the read buffer are gathered into one
 * write. Only bytes that have to wait are copied: a request body that has no connection
 * yet or is kept for a retry, and bytes that a socket did not accept (conn.c). */
#include "node/proxy/forward/body_stream.h"

#include "node/proxy/exchange/body_limit.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/request_buffer.h"
#include "node/proxy/upstream/upstream.h"

/* ---- requests ---- */

/* Whether there is input to process. The end of a stream's body counts as input. */
static bool has_input(const struct exchange *exchange, const struct slice *data)
{
    return (data->size > 0 || exchange->body_ended) && !exchange->body_done;
}

/* Takes one piece of the body from *data. `is_all`: *data is all the input that has
 * arrived. The piece is empty at the end of the input or of the body. */
static enum body_stream_result request_piece(struct exchange *exchange, struct slice *data,
                                             bool is_all, struct slice *ret_piece)
{
    *ret_piece = (struct slice){NULL, 0};
    if (exchange->framing == HTTP_FRAMING_STREAM) {
        *ret_piece = *data;
        *data = slice_from(*data, data->size);
        exchange->body_done = is_all && exchange->body_ended;
    } else if (exchange->framing == HTTP_FRAMING_CHUNKED) {
        switch (chunked_next(&exchange->body_chunked, data, ret_piece)) {
        case CHUNKED_MORE: /* a chunk may have announced its size */
            return body_limit_admits(exchange, SLICE("")) ? BODY_STREAM_OK
                                                          : BODY_STREAM_TOO_LARGE;
        case CHUNKED_DATA:
            break;
        case CHUNKED_TRAILER:
            if (!exchange->body_discard &&
                !trailers_add(exchange, &exchange->body_trailers, *ret_piece))
                return BODY_STREAM_TOO_LARGE;
            *ret_piece = (struct slice){NULL, 0};
            return BODY_STREAM_OK;
        case CHUNKED_DONE:
            exchange->body_done = true;
            return BODY_STREAM_OK;
        case CHUNKED_TOO_LARGE:
            return BODY_STREAM_TOO_LARGE;
        case CHUNKED_BAD:
            return BODY_STREAM_BAD;
        }
    } else {
        size_t size =
            data->size < exchange->body_left ? data->size : (size_t)exchange->body_left;
        *ret_piece = slice_sub(*data, 0, size);
        *data = slice_from(*data, size);
        exchange->body_left -= size;
        exchange->body_done = exchange->body_left == 0;
    }
    exchange->body_size += ret_piece->size;
    if (!body_limit_admits(exchange, *ret_piece))
        return BODY_STREAM_TOO_LARGE;
    if (filter_chain_has(exchange, FILTER_HOOKS_REQUEST_BODY))
        filter_chain_request_body(exchange, *ret_piece);
    return BODY_STREAM_OK;
}

static bool hold(struct exchange *exchange, struct slice bytes)
{
    return body_buffer_add(&exchange->body_buffer, &exchange->worker->blocks, bytes);
}

static void on_loan_due(struct conn_loan *loan)
{
    struct exchange *exchange = container_of(loan, struct exchange, body_buffer.loan);

    if (body_buffer_copy_lent(&exchange->body_buffer, &exchange->worker->blocks))
        return;
    exchange->held_is_all = false;
    if (exchange->phase != PHASE_SENT && !exchange->response_started) {
        attempt_cancel(exchange);
        exchange_fail(exchange, REASON_OVERLOADED);
    }
}

/* False: it is not the whole body, or must be copied. */
static bool borrow(struct exchange *exchange, struct slice piece)
{
    struct body_buffer *held = &exchange->body_buffer;

    if (!exchange->body_done || held->size > 0 ||
        !io_batch_lend(&exchange->worker->io, piece, &held->loan))
        return false;
    held->loan.due = on_loan_due;
    held->lent = piece.data;
    held->size = piece.size;
    return true;
}

void body_stream_gather_held(struct exchange *exchange, struct send_vec *send_vec)
{
    struct slice run = body_buffer_take(&exchange->body_buffer);
    if (run.size > 0)
        send_vec_piece(send_vec, run);
    send_vec->is_last = exchange->body_done && exchange->body_buffer.next == NULL;
    if (send_vec->is_last)
        send_vec->end = exchange->body_end;
}

/* Prepares the last chunk and the trailers, once the body is complete. */
static void end_request(struct exchange *exchange)
{
    if (exchange->body_done && exchange->upstream_framing == HTTP_FRAMING_CHUNKED &&
        exchange->body_end.size == 0)
        exchange->body_end = trailers_end(exchange, &exchange->body_trailers, true);
}

/* How many more bytes of the body may be held, when `size` bytes have arrived. */
static size_t hold_capacity(const struct exchange *exchange, size_t size)
{
    if (exchange->is_buffering)
        return request_buffer_has_capacity(exchange, size) ? size : 0;
    return exchange->body_buffer.size < BODY_BUFFER_RUN_BYTES
               ? BODY_BUFFER_RUN_BYTES - exchange->body_buffer.size
               : 0;
}

static enum body_stream_result hold_request(struct exchange *exchange, struct slice *data)
{
    while (has_input(exchange, data)) {
        const size_t capacity = hold_capacity(exchange, data->size);
        if (capacity == 0 && data->size > 0) /* a buffered body never drains */
            return exchange->is_buffering ? BODY_STREAM_NO_MEMORY : BODY_STREAM_BLOCKED;
        struct slice input = slice_sub(*data, 0, capacity);
        size_t before = input.size;
        struct slice piece;
        enum body_stream_result result =
            request_piece(exchange, &input, before == data->size, &piece);
        *data = slice_from(*data, before - input.size);
        if (result != BODY_STREAM_OK)
            return result;
        if (piece.size > 0 && !borrow(exchange, piece) && !hold(exchange, piece))
            return BODY_STREAM_NO_MEMORY;
    }
    end_request(exchange);
    return BODY_STREAM_OK;
}

static void drop_held(struct exchange *exchange)
{
    body_buffer_drop(&exchange->body_buffer, &exchange->worker->blocks);
    exchange->held_is_all = false;
}

void body_stream_sent(struct exchange *exchange)
{
    if (exchange->body_buffer.next == NULL && exchange->body_buffer.size > 0 &&
        (!exchange->keep_held ||
         exchange->body_buffer.size > exchange->plan->policy->retry.buffer_bytes))
        drop_held(exchange);
}

/* Keeps a copy of the bytes being sent, for a retry, while it fits. More than
 * BODY_BUFFER_RUN_BYTES is kept only while the memory limit is not reached. */
static void keep_copy(struct exchange *exchange, const struct send_vec *send_vec)
{
    size_t size = exchange->body_buffer.size + send_vec->bytes;
    if (!exchange->keep_held || size > exchange->plan->policy->retry.buffer_bytes ||
        (size > BODY_BUFFER_RUN_BYTES && memory_limit_is_spent(exchange->worker))) {
        drop_held(exchange);
        return;
    }
    for (unsigned i = SEND_VEC_PIECES; i < send_vec->count; i++)
        if (!hold(exchange, slice_of(send_vec->bufs[i].base, send_vec->bufs[i].len))) {
            drop_held(exchange);
            return;
        }
}

enum body_stream_result body_stream_held(struct exchange *exchange)
{
    struct upstream *upstream = exchange->upstream;
    while (exchange->body_buffer.next != NULL) {
        struct send_vec send_vec;
        if (upstream_is_writing(upstream))
            return BODY_STREAM_BLOCKED;
        send_vec_init(&send_vec, (struct slice){NULL, 0},
                      exchange->upstream_framing == HTTP_FRAMING_CHUNKED);
        body_stream_gather_held(exchange, &send_vec);
        if (upstream_send(upstream, &send_vec) == CONN_FAILED)
            return BODY_STREAM_FAILED;
    }
    if (!exchange->held_is_all)
        body_buffer_drop(&exchange->body_buffer, &exchange->worker->blocks);
    return BODY_STREAM_OK;
}

static enum body_stream_result stream_request(struct exchange *exchange, struct slice *data)
{
    struct upstream *upstream = exchange->upstream;
    bool is_chunked = exchange->upstream_framing == HTTP_FRAMING_CHUNKED;
    enum body_stream_result held = body_stream_held(exchange);
    if (held != BODY_STREAM_OK)
        return held;
    while (has_input(exchange, data)) {
        if (upstream_is_writing(upstream))
            return BODY_STREAM_BLOCKED;
        struct send_vec send_vec;
        send_vec_init(&send_vec, (struct slice){NULL, 0}, is_chunked);
        while (has_input(exchange, data) && send_vec_has_room(&send_vec)) {
            struct slice piece;
            enum body_stream_result result = request_piece(exchange, data, true, &piece);
            if (result != BODY_STREAM_OK)
                return result;
            if (piece.size > 0)
                send_vec_piece(&send_vec, piece);
        }
        end_request(exchange);
        send_vec.end = exchange->body_end;
        send_vec.is_last = exchange->body_done;
        if (send_vec_is_empty(&send_vec) && !send_vec.is_last)
            continue;
        if (exchange->held_is_all)
            keep_copy(exchange, &send_vec);
        if (upstream_send(upstream, &send_vec) == CONN_FAILED)
            return BODY_STREAM_FAILED;
    }
    if (!exchange->body_done && upstream_is_writing(upstream))
        return BODY_STREAM_BLOCKED;
    return BODY_STREAM_OK;
}

/* The response does not need the body, so the rest of it is counted and discarded. */
static enum body_stream_result discard_request(struct exchange *exchange,
                                               struct slice *data)
{
    while (has_input(exchange, data)) {
        struct slice piece;
        enum body_stream_result result = request_piece(exchange, data, true, &piece);
        if (result != BODY_STREAM_OK)
            return result;
    }
    return BODY_STREAM_OK;
}

static enum body_stream_result take_request(struct exchange *exchange, struct slice *data)
{
    exchange_touch(exchange);
    exchange->body_ms = exchange->active_ms;
    if (exchange->body_discard)
        return discard_request(exchange, data);
    if (exchange->upstream_broken)
        return BODY_STREAM_BLOCKED;
    if (exchange->phase == PHASE_SENT || exchange->phase == PHASE_RELAY ||
        exchange->phase == PHASE_UPLOAD)
        return stream_request(exchange, data);
    return hold_request(exchange, data);
}

enum body_stream_result body_stream_request(struct exchange *exchange, struct slice *data)
{
    enum body_stream_result result = take_request(exchange, data);
    if (filter_chain_has(exchange, FILTER_HOOKS_REQUEST_BODY) && exchange->body_done &&
        result != BODY_STREAM_TOO_LARGE)
        filter_chain_request_end(exchange);
    /* The end of the body, and so the start of the next request, cannot be found. */
    if ((result == BODY_STREAM_BAD || result == BODY_STREAM_TOO_LARGE) &&
        !exchange->body_done)
        exchange->downstream->wants_close = true;
    return result;
}

bool body_stream_hold_rest(struct exchange *exchange, struct slice data)
{
    struct body_buffer *held = &exchange->body_buffer;
    struct slice piece;
    struct send_vec send_vec;

    if (held->next == NULL)
        drop_held(exchange);
    const bool is_unsent = held->next == held->first; /* the first block may move */
    if (request_piece(exchange, &data, true, &piece) != BODY_STREAM_OK)
        return false;
    const bool is_held = hold(exchange, piece);
    if (is_unsent)
        body_buffer_rewind(held);
    if (!is_held || !exchange->body_done)
        return is_held;
    end_request(exchange);
    if (filter_chain_has(exchange, FILTER_HOOKS_REQUEST_BODY))
        filter_chain_request_end(exchange);
    if (held->next != NULL)
        return true;
    send_vec_init(&send_vec, (struct slice){NULL, 0},
                  exchange->upstream_framing == HTTP_FRAMING_CHUNKED);
    body_stream_gather_held(exchange, &send_vec); /* only the end of the body is left */
    return upstream_send(exchange->upstream, &send_vec) != CONN_FAILED;
}

/* ---- responses ---- */

enum body_stream_result body_stream_response_piece(struct exchange *exchange,
                                                   struct slice *data,
                                                   struct slice *ret_piece)
{
    switch (upstream_piece(exchange->upstream, data, ret_piece)) {
    case UPSTREAM_MORE:
        break;
    case UPSTREAM_LAST:
        exchange->response_done = true;
        break;
    case UPSTREAM_TRAILER:
        if (!trailers_add(exchange, &exchange->response_trailers, *ret_piece))
            return BODY_STREAM_BAD;
        *ret_piece = (struct slice){NULL, 0};
        break;
    case UPSTREAM_BAD:
        return BODY_STREAM_BAD;
    }
    exchange->response_size += ret_piece->size;
    return BODY_STREAM_OK;
}

enum body_stream_result body_stream_response(struct exchange *exchange, struct slice head,
                                             struct slice *data)
{
    if (exchange->body_encoder != NULL)
        return filter_encode_body(exchange, head, data);
    bool is_chunked = exchange->client_chunked;
    bool is_queued = false;
    exchange_touch(exchange);
    do {
        struct send_vec send_vec;
        send_vec_init(&send_vec, head, is_chunked);
        head.size = 0;
        /* Runs once even without data, so that an empty body completes. */
        do {
            struct slice piece;
            if (body_stream_response_piece(exchange, data, &piece) != BODY_STREAM_OK)
                return BODY_STREAM_BAD;
            if (piece.size > 0)
                send_vec_piece(&send_vec, piece);
        } while (data->size > 0 && !exchange->response_done &&
                 send_vec_has_room(&send_vec));
        send_vec.is_last = exchange->response_done;
        if (is_chunked && exchange->response_done)
            send_vec.end = trailers_end(exchange, &exchange->response_trailers, false);
        if (send_vec_is_empty(&send_vec) && !send_vec.is_last)
            continue;
        exchange->response_started = true;
        switch (downstream_send(exchange->downstream, &send_vec)) {
        case CONN_SENT:
            break;
        case CONN_QUEUED:
            is_queued = true;
            break;
        case CONN_FAILED:
            return BODY_STREAM_FAILED;
        }
    } while (data->size > 0 && !exchange->response_done);
    return is_queued ? BODY_STREAM_BLOCKED : BODY_STREAM_OK;
}

enum body_stream_result body_stream_response_end(struct exchange *exchange)
{
    if (exchange->body_encoder != NULL)
        return filter_encode_end(exchange);
    exchange->response_done = true;
    if (!exchange->client_chunked)
        return downstream_is_writing(exchange->downstream) ? BODY_STREAM_BLOCKED
                                                           : BODY_STREAM_OK;
    struct send_vec send_vec;
    send_vec_init(&send_vec, (struct slice){NULL, 0}, true);
    send_vec.end = CHUNKED_LAST;
    send_vec.is_last = true;
    switch (downstream_send(exchange->downstream, &send_vec)) {
    case CONN_SENT:
        return BODY_STREAM_OK;
    case CONN_QUEUED:
        return BODY_STREAM_BLOCKED;
    default:
        return BODY_STREAM_FAILED;
    }
}
