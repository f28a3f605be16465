/* An upstream may respond first and read the body afterwards (RFC 9110 §7.5). Its response
 * then acknowledges bytes that it has yet to receive. */
#include "node/proxy/forward/upload.h"

#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/body_stream.h"
#include "node/proxy/forward/exchange_internal.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/upstream/upstream_conn.h"
#include "node/proxy/worker/drain_report.h"

static bool is_stream(const struct exchange *exchange)
{
    return exchange->downstream->type->protocol.size > 0;
}

static bool is_forwarding(const struct exchange *exchange)
{
    return exchange->upstream != NULL;
}

bool upload_is_unfinished(const struct exchange *exchange)
{
    return !exchange->body_done || exchange->body_buffer.next != NULL ||
           (is_forwarding(exchange) && upstream_is_sending(exchange->upstream));
}

/* A gRPC call ends with its status. After an error on a connection that closes, neither the
 * upstream nor a later request depends on the body. */
static bool is_worth_forwarding(const struct exchange *exchange)
{
    return is_forwarding(exchange) && !exchange->upstream_broken && !exchange->is_grpc &&
           !(exchange->status >= 400 && exchange->downstream->wants_close);
}

/* Discarding serves only to reach the next request of an HTTP/1 connection. */
static bool is_worth_discarding(const struct exchange *exchange)
{
    return !exchange->body_done && !is_stream(exchange) &&
           !exchange->downstream->wants_close;
}

/* The log shows why a body that the response accepted did not reach the upstream. */
static void note_loss(struct exchange *exchange, enum reason reason)
{
    if (!exchange->is_accounted && exchange->status < 300 && reason != REASON_NONE)
        exchange->reason = (uint8_t)reason;
}

static void end(struct exchange *exchange)
{
    attempt_done(exchange);
    /* `linger` does not limit a response that is still queued. */
    if (exchange->body_discard)
        exchange->total_due_ms = UINT64_MAX;
    exchange_close(exchange, downstream_is_writing(exchange->downstream));
}

/* The request is logged, and frees its slots, without waiting for the discarded bytes. */
static void discard(struct exchange *exchange)
{
    const struct runtime_config_listener *config =
        exchange->downstream->peer->listener->config;

    attempt_done(exchange);
    exchange_account(exchange);
    exchange_release_slots(exchange);
    exchange->body_discard = true;
    exchange->idle_ms = config->idle_ms;
    exchange->total_due_ms = worker_deadline_after(exchange->worker, config->linger_ms);
    exchange_touch(exchange);
    exchange_rearm(exchange);
    downstream_unblock(exchange->downstream);
}

/* An upstream that did not read the body would take it for a request, so its connection is
 * reused only where a login depends on it. */
static void forward(struct exchange *exchange)
{
    const struct upstream_conn *upstream_conn = upstream_conn_of_http1(exchange->upstream);

    exchange->upstream_unclean |= upstream_conn != NULL && !upstream_conn->pin.is_set;
    if (exchange->idle_ms == 0)
        exchange->idle_ms = exchange->downstream->peer->listener->config->idle_ms;
    exchange_report_done(exchange); /* a slow body must not delay a ban */
    exchange_touch(exchange);
    exchange_rearm(exchange);
    if (!downstream_is_writing(exchange->downstream))
        upload_client_drained(exchange);
    downstream_unblock(exchange->downstream);
}

bool upload_begin(struct exchange *exchange)
{
    if (!upload_is_unfinished(exchange) || exchange->is_raw || exchange->status == 101)
        return false;
    const bool forwards = is_worth_forwarding(exchange);
    if (!forwards && !is_worth_discarding(exchange))
        return false;
    exchange->phase = PHASE_UPLOAD;
    if (forwards)
        forward(exchange);
    else
        discard(exchange);
    return true;
}

static void stop_forwarding(struct exchange *exchange, enum reason reason)
{
    note_loss(exchange, reason);
    exchange->upstream_broken = true;
    if (is_worth_discarding(exchange))
        discard(exchange);
    else
        end(exchange);
}

void upload_abort(struct exchange *exchange, enum reason reason)
{
    note_loss(exchange, reason);
    exchange->upstream_broken = true;
    exchange->downstream->wants_close |= !exchange->body_done;
    exchange->is_body_overdue =
        reason == REASON_REQUEST_TIMEOUT || reason == REASON_BODY_TOO_SLOW;
    end(exchange);
}

static void advance(struct exchange *exchange)
{
    if (upload_is_unfinished(exchange))
        exchange_rearm(exchange);
    else
        end(exchange);
}

void upload_body(struct exchange *exchange, struct slice *data)
{
    switch (body_stream_request(exchange, data)) {
    case BODY_STREAM_OK:
        advance(exchange);
        break;
    case BODY_STREAM_BLOCKED:
        exchange->downstream->is_blocked = true;
        exchange_rearm(exchange);
        break;
    case BODY_STREAM_FAILED:
        stop_forwarding(exchange, REASON_UPSTREAM_RESET);
        break;
    case BODY_STREAM_TOO_LARGE:
        upload_abort(exchange, REASON_BODY_TOO_LARGE);
        break;
    case BODY_STREAM_NO_MEMORY:
        upload_abort(exchange, REASON_OVERLOADED);
        break;
    case BODY_STREAM_BAD:
        upload_abort(exchange, REASON_BAD_REQUEST);
        break;
    }
}

void upload_upstream_drained(struct exchange *exchange, bool is_broken)
{
    const enum body_stream_result result =
        is_broken ? BODY_STREAM_FAILED : body_stream_held(exchange);

    exchange_touch(exchange);
    if (result == BODY_STREAM_FAILED)
        stop_forwarding(exchange, REASON_UPSTREAM_RESET);
    else if (exchange->body_done)
        advance(exchange);
    else if (result == BODY_STREAM_OK)
        downstream_unblock(exchange->downstream);
}

/* An upstream may decline the rest of a body by closing (RFC 9112 §9.6, RFC 9113 §8.1). An
 * HTTP/2 stream also ends here once all of the request has been sent. */
void upload_upstream_ended(struct exchange *exchange)
{
    stop_forwarding(exchange, REASON_NONE);
}

/* A response to an HTTP/1.0 client may be delimited by the FIN. */
void upload_client_drained(struct exchange *exchange)
{
    if (exchange->minor == 0 && !is_stream(exchange) && exchange->downstream->wants_close)
        downstream_shutdown(exchange->downstream);
}

static bool waits_for_upstream(const struct exchange *exchange)
{
    return is_forwarding(exchange) &&
           (exchange->body_done || exchange->downstream->is_blocked);
}

/* Many clients read a rejection only after they have sent everything, and some HTTP/2
 * clients stop sending and wait for the stream to close. */
uint32_t upload_idle_ms(const struct exchange *exchange)
{
    if (exchange->status >= 300 && exchange->idle_ms > UPLOAD_REJECTED_IDLE_MS &&
        (waits_for_upstream(exchange) || is_stream(exchange)))
        return UPLOAD_REJECTED_IDLE_MS;
    return exchange->idle_ms;
}

void upload_stalled(struct exchange *exchange)
{
    if (waits_for_upstream(exchange))
        stop_forwarding(exchange, REASON_UPSTREAM_TIMEOUT);
    else
        upload_abort(exchange, REASON_REQUEST_TIMEOUT);
}

/* ---- without a client ---- */

static bool detached_is_writing(const struct downstream *downstream)
{
    (void)downstream;
    return false;
}

static void detached_done(struct downstream *downstream)
{
    list_remove(&container_of(downstream, struct exchange, detached)->in_detached);
    drain_report_if_idle(downstream->worker);
}

/* The response and the body are complete, so nothing else is called, and `peer` is NULL. */
static const struct downstream_type detached_type = {.is_writing = detached_is_writing,
                                                     .done = detached_done};

void upload_client_gone(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    const bool goes_on = exchange->body_done && is_forwarding(exchange) &&
                         !exchange->upstream_broken && !worker->is_stopping;

    if (!goes_on && !exchange->upstream_broken)
        note_loss(exchange, worker->is_stopping ? REASON_DRAINED : REASON_CLIENT_CLOSED);
    exchange_account(exchange);
    if (!goes_on) {
        attempt_cancel(exchange);
        exchange_release(exchange);
        return;
    }
    exchange->downstream->exchange = NULL;
    exchange->detached =
        (struct downstream){.type = &detached_type, .worker = worker, .exchange = exchange};
    exchange->downstream = &exchange->detached;
    list_append(&worker->detached_uploads, &exchange->in_detached);
    upload_upstream_drained(exchange, false);
}

void upload_close_all(struct worker *worker)
{
    struct list_link *link;

    while ((link = list_take_first(&worker->detached_uploads)) != NULL) {
        struct exchange *exchange = container_of(link, struct exchange, in_detached);
        attempt_cancel(exchange);
        exchange_release(exchange);
    }
}
