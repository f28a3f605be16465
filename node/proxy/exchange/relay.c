/* Bodies. Pieces of the read buffer are gathered into one write; nothing is
 * copied but what must wait: a request's body before there is a connection, or
 * kept for another try, and what a socket did not take (flow.c). */
#include "node/proxy/exchange/relay.h"

#include "node/proxy/attempt/attempt.h"
#include "node/proxy/exchange/body_limit.h"
#include "node/proxy/exchange/request_buffer.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/filters/compress.h"
#include "node/proxy/filters/mirror.h"
#include "node/proxy/upstream/upstream.h"

/* ---- requests ---- */

/* Whether there is something to take, be it the end of a stream's body. */
static bool has_input(const struct exchange *exchange, const struct slice *data)
{
    return (data->size > 0 || exchange->body_ended) && !exchange->body_done;
}

/* One piece of the body off *data, which is all there is or not. Empty at the end of
 * the input or the body. */
static enum relay_result request_piece(struct exchange *exchange, struct slice *data,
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
            return body_limit_admits(exchange, SLICE("")) ? RELAY_OK : RELAY_TOO_LARGE;
        case CHUNKED_DATA:
            break;
        case CHUNKED_TRAILER:
            if (!exchange->body_discard &&
                !trailers_add(exchange, &exchange->body_trailers, *ret_piece))
                return RELAY_TOO_LARGE;
            *ret_piece = (struct slice){NULL, 0};
            return RELAY_OK;
        case CHUNKED_DONE:
            exchange->body_done = true;
            return RELAY_OK;
        case CHUNKED_TOO_LARGE:
            return RELAY_TOO_LARGE;
        case CHUNKED_BAD:
            return RELAY_BAD;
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
        return RELAY_TOO_LARGE;
    if (exchange->mirror != NULL)
        mirror_body(exchange, *ret_piece);
    return RELAY_OK;
}

static bool hold(struct exchange *exchange, struct slice bytes)
{
    return held_add(&exchange->held, &exchange->worker->blocks, bytes);
}

static void on_loan_due(struct flow_loan *loan)
{
    struct exchange *exchange = container_of(loan, struct exchange, held.loan);

    if (held_copy_lent(&exchange->held, &exchange->worker->blocks))
        return;
    exchange->held_is_all = false;
    if (exchange->phase != PHASE_SENT && !exchange->answer_started) {
        attempt_cancel(exchange);
        exchange_fail(exchange, REASON_OVERLOADED);
    }
}

/* False: it is not the whole body, or must be copied. */
static bool borrow(struct exchange *exchange, struct slice piece)
{
    struct held *held = &exchange->held;

    if (!exchange->body_done || held->size > 0 ||
        !flow_desk_lend(&exchange->worker->flows, piece, &held->loan))
        return false;
    held->loan.due = on_loan_due;
    held->lent = piece.data;
    held->size = piece.size;
    return true;
}

void relay_gather_held(struct exchange *exchange, struct gather *gather)
{
    struct slice run = held_take(&exchange->held);
    if (run.size > 0)
        gather_piece(gather, run);
    gather->is_last = exchange->body_done && exchange->held.next == NULL;
    if (gather->is_last)
        gather->end = exchange->body_end;
}

/* What ends the body, ready once it is done. */
static void end_request(struct exchange *exchange)
{
    if (exchange->body_done && exchange->upstream_framing == HTTP_FRAMING_CHUNKED &&
        exchange->body_end.size == 0)
        exchange->body_end = trailers_end(exchange, &exchange->body_trailers, true);
}

/* How many bytes of the body may be held, of `size` that are there. */
static size_t room_to_hold(const struct exchange *exchange, size_t size)
{
    if (exchange->is_buffering)
        return request_buffer_has_room(exchange, size) ? size : 0;
    return exchange->held.size < HELD_RUN_BYTES ? HELD_RUN_BYTES - exchange->held.size : 0;
}

static enum relay_result hold_request(struct exchange *exchange, struct slice *data)
{
    while (has_input(exchange, data)) {
        const size_t room = room_to_hold(exchange, data->size);
        if (room == 0 && data->size > 0) /* no upstream takes any of a buffered body */
            return exchange->is_buffering ? RELAY_NO_MEMORY : RELAY_BLOCKED;
        struct slice input = slice_sub(*data, 0, room);
        size_t before = input.size;
        struct slice piece;
        enum relay_result result =
            request_piece(exchange, &input, before == data->size, &piece);
        *data = slice_from(*data, before - input.size);
        if (result != RELAY_OK)
            return result;
        if (piece.size > 0 && !borrow(exchange, piece) && !hold(exchange, piece))
            return RELAY_NO_MEMORY;
    }
    end_request(exchange);
    return RELAY_OK;
}

static void forget(struct exchange *exchange)
{
    held_drop(&exchange->held, &exchange->worker->blocks);
    exchange->held_is_all = false;
}

void relay_sent(struct exchange *exchange)
{
    if (exchange->held.next == NULL && exchange->held.size > 0 &&
        (!exchange->keep_held || exchange->held.size > exchange->plan->retry.buffer_bytes))
        forget(exchange);
}

/* Keeps a copy of what is being sent, for another try, while it fits. More than the usual
 * is kept only while there is memory for everybody. */
static void keep_copy(struct exchange *exchange, const struct gather *gather)
{
    size_t size = exchange->held.size + gather->bytes;
    if (!exchange->keep_held || size > exchange->plan->retry.buffer_bytes ||
        (size > HELD_RUN_BYTES && budget_is_spent(exchange->worker))) {
        forget(exchange);
        return;
    }
    for (unsigned i = GATHER_PIECES; i < gather->count; i++)
        if (!hold(exchange, slice_of(gather->bufs[i].base, gather->bufs[i].len))) {
            forget(exchange);
            return;
        }
}

enum relay_result relay_held(struct exchange *exchange)
{
    struct upstream *upstream = exchange->upstream;
    while (exchange->held.next != NULL) {
        struct gather gather;
        if (upstream_is_writing(upstream))
            return RELAY_BLOCKED;
        gather_init(&gather, (struct slice){NULL, 0},
                    exchange->upstream_framing == HTTP_FRAMING_CHUNKED);
        relay_gather_held(exchange, &gather);
        if (upstream_send(upstream, &gather) == FLOW_FAILED)
            return RELAY_FAILED;
    }
    if (!exchange->held_is_all)
        held_drop(&exchange->held, &exchange->worker->blocks);
    return RELAY_OK;
}

static enum relay_result stream_request(struct exchange *exchange, struct slice *data)
{
    struct upstream *upstream = exchange->upstream;
    bool is_chunked = exchange->upstream_framing == HTTP_FRAMING_CHUNKED;
    enum relay_result held = relay_held(exchange);
    if (held != RELAY_OK)
        return held;
    while (has_input(exchange, data)) {
        if (upstream_is_writing(upstream))
            return RELAY_BLOCKED;
        struct gather gather;
        gather_init(&gather, (struct slice){NULL, 0}, is_chunked);
        while (has_input(exchange, data) && gather_has_room(&gather)) {
            struct slice piece;
            enum relay_result result = request_piece(exchange, data, true, &piece);
            if (result != RELAY_OK)
                return result;
            if (piece.size > 0)
                gather_piece(&gather, piece);
        }
        end_request(exchange);
        gather.end = exchange->body_end;
        gather.is_last = exchange->body_done;
        if (gather_is_empty(&gather) && !gather.is_last)
            continue;
        if (exchange->held_is_all)
            keep_copy(exchange, &gather);
        if (upstream_send(upstream, &gather) == FLOW_FAILED)
            return RELAY_FAILED;
    }
    if (!exchange->body_done && upstream_is_writing(upstream))
        return RELAY_BLOCKED;
    return RELAY_OK;
}

/* An answer came without the body: the rest of it counts, and is dropped. */
static enum relay_result discard_request(struct exchange *exchange, struct slice *data)
{
    while (has_input(exchange, data)) {
        struct slice piece;
        enum relay_result result = request_piece(exchange, data, true, &piece);
        if (result != RELAY_OK)
            return result;
    }
    return RELAY_OK;
}

static enum relay_result take_request(struct exchange *exchange, struct slice *data)
{
    exchange_touch(exchange);
    exchange->body_ms = exchange->active_ms;
    if (exchange->body_discard)
        return discard_request(exchange, data);
    if (exchange->upstream_broken)
        return RELAY_BLOCKED;
    if (exchange->phase == PHASE_SENT || exchange->phase == PHASE_RELAY ||
        exchange->phase == PHASE_UPLOAD)
        return stream_request(exchange, data);
    return hold_request(exchange, data);
}

enum relay_result relay_request(struct exchange *exchange, struct slice *data)
{
    enum relay_result result = take_request(exchange, data);
    if (exchange->mirror != NULL && exchange->body_done && result != RELAY_TOO_LARGE)
        mirror_send(exchange);
    /* The end of the body, and so the start of the next request, cannot be found. */
    if ((result == RELAY_BAD || result == RELAY_TOO_LARGE) && !exchange->body_done)
        exchange->caller->wants_close = true;
    return result;
}

bool relay_hold_rest(struct exchange *exchange, struct slice data)
{
    struct held *held = &exchange->held;
    struct slice piece;
    struct gather gather;

    if (held->next == NULL)
        forget(exchange);
    const bool is_unsent = held->next == held->first; /* the first block may move */
    if (request_piece(exchange, &data, true, &piece) != RELAY_OK)
        return false;
    const bool is_held = hold(exchange, piece);
    if (is_unsent)
        held_rewind(held);
    if (!is_held || !exchange->body_done)
        return is_held;
    end_request(exchange);
    if (exchange->mirror != NULL)
        mirror_send(exchange);
    if (held->next != NULL)
        return true;
    gather_init(&gather, (struct slice){NULL, 0},
                exchange->upstream_framing == HTTP_FRAMING_CHUNKED);
    relay_gather_held(exchange, &gather); /* only the end of the body is left */
    return upstream_send(exchange->upstream, &gather) != FLOW_FAILED;
}

/* ---- answers ---- */

enum relay_result relay_answer_piece(struct exchange *exchange, struct slice *data,
                                     struct slice *ret_piece)
{
    switch (upstream_piece(exchange->upstream, data, ret_piece)) {
    case UPSTREAM_MORE:
        break;
    case UPSTREAM_LAST:
        exchange->answer_done = true;
        break;
    case UPSTREAM_TRAILER:
        if (!trailers_add(exchange, &exchange->answer_trailers, *ret_piece))
            return RELAY_BAD;
        *ret_piece = (struct slice){NULL, 0};
        break;
    case UPSTREAM_BAD:
        return RELAY_BAD;
    }
    exchange->answer_size += ret_piece->size;
    return RELAY_OK;
}

enum relay_result relay_answer(struct exchange *exchange, struct slice head,
                               struct slice *data)
{
    if (exchange->gzip != NULL)
        return compress_answer(exchange, head, data);
    bool is_chunked = exchange->client_chunked;
    bool is_queued = false;
    exchange_touch(exchange);
    do {
        struct gather gather;
        gather_init(&gather, head, is_chunked);
        head.size = 0;
        /* The first turn counts without data too: a body of nothing is done. */
        do {
            struct slice piece;
            if (relay_answer_piece(exchange, data, &piece) != RELAY_OK)
                return RELAY_BAD;
            if (piece.size > 0)
                gather_piece(&gather, piece);
        } while (data->size > 0 && !exchange->answer_done && gather_has_room(&gather));
        gather.is_last = exchange->answer_done;
        if (is_chunked && exchange->answer_done)
            gather.end = trailers_end(exchange, &exchange->answer_trailers, false);
        if (gather_is_empty(&gather) && !gather.is_last)
            continue;
        exchange->answer_started = true;
        switch (caller_send(exchange->caller, &gather)) {
        case FLOW_SENT:
            break;
        case FLOW_QUEUED:
            is_queued = true;
            break;
        case FLOW_FAILED:
            return RELAY_FAILED;
        }
    } while (data->size > 0 && !exchange->answer_done);
    return is_queued ? RELAY_BLOCKED : RELAY_OK;
}

enum relay_result relay_answer_end(struct exchange *exchange)
{
    if (exchange->gzip != NULL)
        return compress_end(exchange);
    exchange->answer_done = true;
    if (!exchange->client_chunked)
        return caller_is_writing(exchange->caller) ? RELAY_BLOCKED : RELAY_OK;
    struct gather gather;
    gather_init(&gather, (struct slice){NULL, 0}, true);
    gather.end = CHUNKED_LAST;
    gather.is_last = true;
    switch (caller_send(exchange->caller, &gather)) {
    case FLOW_SENT:
        return RELAY_OK;
    case FLOW_QUEUED:
        return RELAY_BLOCKED;
    default:
        return RELAY_FAILED;
    }
}
