/* Upstream attempts. Each one takes or opens a connection, sends the request and records
 * its outcome. response.c handles the response, and retry.c decides whether to try
 * again. */
#include "node/proxy/forward/attempt.h"

#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/balancer/hang.h"
#include "node/proxy/balancer/pick_endpoint.h"
#include "node/proxy/exchange/deadline_header.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/forward/body_stream.h"
#include "node/proxy/forward/breaker_check.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/endpoint_wait.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/fallback.h"
#include "node/proxy/forward/hedge.h"
#include "node/proxy/forward/peer_relay_out.h"
#include "node/proxy/forward/response.h"
#include "node/proxy/forward/retry.h"
#include "node/proxy/forward/tunnel.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/upstream.h"

static const struct target_endpoint *target_of(const struct exchange *exchange)
{
    return &exchange->service->target->endpoints[exchange->endpoint_index];
}

/* ---- the end of an attempt ---- */

static void count_outcome(struct exchange *exchange, enum outcome outcome)
{
    const struct target_endpoint *target = target_of(exchange);
    worker_metrics_attempt(&exchange->worker->counts, &exchange->endpoint->counts,
                           exchange->service->target->name, target->name, target->region,
                           outcome);
}

static void end_span(struct exchange *exchange, enum outcome outcome)
{
    const struct attempt_end end = {.endpoint_index = exchange->endpoint_index,
                                    .begun_us = exchange->attempt_us,
                                    .outcome = outcome,
                                    .status = exchange->took_us > 0 ? exchange->status : 0};
    if (exchange->span.id != 0)
        tracing_attempt_end(exchange, &exchange->span, &end);
}

static enum outcome outcome_of_response(const struct exchange *exchange)
{
    return exchange->status >= 500 ? OUTCOME_ERROR_STATUS : OUTCOME_SUCCESS;
}

void attempt_end(struct exchange *exchange, enum outcome outcome, bool keep)
{
    struct endpoint *endpoint = exchange->endpoint;
    struct upstream *upstream = exchange->upstream;
    if (endpoint == NULL)
        return;
    if (exchange->phase == PHASE_UPLOAD) /* the response is complete */
        outcome = outcome_of_response(exchange);
    uint64_t at_us = io_batch_now_us(&exchange->worker->io);
    uint64_t took_us =
        exchange->took_us > 0 ? exchange->took_us : at_us - exchange->attempt_us;
    stall_detect_check(exchange->worker, &exchange->worker->stalls, at_us / 1000);
    const enum outcome evidence = evidence_outcome(exchange, outcome);
    pick_endpoint_record(exchange, evidence, at_us);
    if (evidence == OUTCOME_TIMEOUT && exchange->took_us == 0)
        bulkhead_queue_record_latency(exchange, took_us, at_us);
    count_outcome(exchange, outcome);
    end_span(exchange, outcome);
    /* An injected black hole stands for a broken network: no connection was made. */
    breaker_track_ended(exchange,
                        exchange->phase == PHASE_HOLE && evidence == OUTCOME_TIMEOUT
                            ? OUTCOME_CONNECT_FAILURE
                            : evidence);
    exchange->endpoint = NULL;
    list_remove(&exchange->at_endpoint);
    exchange->upstream = NULL;
    list_remove(&exchange->resolver_waiter.link);
    /* Another gateway takes a FIN for a half-close and keeps waiting. That is wanted only
     * if the deadline that it was sent is about to expire, so that it counts the timeout.
     */
    if (upstream != NULL && exchange_is_relayed_out(exchange))
        upstream->closes_with_reset =
            outcome == OUTCOME_CANCELLED ||
            (outcome == OUTCOME_TIMEOUT && exchange->head_end == NULL);
    if (upstream != NULL && keep)
        upstream_release(upstream, !exchange->upstream_unclean);
    else
        upstream_close(upstream);
    if (exchange->is_retrying) {
        exchange->is_retrying = false;
        retry_budget_give(&exchange->service->live->budget);
    }
}

void attempt_cancel(struct exchange *exchange)
{
    if (exchange->endpoint != NULL)
        attempt_end(exchange, OUTCOME_CANCELLED, false);
}

void attempt_time_out(struct exchange *exchange)
{
    if (exchange->endpoint != NULL)
        attempt_end(exchange, OUTCOME_TIMEOUT, false);
}

void attempt_done(struct exchange *exchange)
{
    /* A connection on which the body was only partly sent cannot be reused. */
    bool keep = exchange->body_done && !exchange->upstream_broken &&
                exchange->body_buffer.next == NULL;
    attempt_end(exchange, outcome_of_response(exchange), keep);
}

/* ---- connections ---- */

static void use(struct exchange *exchange, struct upstream *upstream)
{
    upstream_use(upstream, &response_events, exchange, (enum http_method)exchange->method);
    upstream->is_raw = exchange->is_raw;
    upstream->gives_trailers = trailers_reach_client(exchange);
    exchange->upstream = upstream;
    bulkhead_queue_has_endpoint(exchange);
}

void attempt_gather(struct exchange *exchange, struct send_vec *send_vec)
{
    deadline_header_write(exchange);
    send_vec_init(send_vec, exchange->head,
                  exchange->upstream_framing == HTTP_FRAMING_CHUNKED);
    body_buffer_rewind(&exchange->body_buffer);
    body_stream_gather_held(exchange, send_vec);
}

/* When the per-try timeout of the current attempt expires; UINT64_MAX: never. */
static uint64_t per_try_due_ms(const struct exchange *exchange)
{
    const uint32_t per_try_ms = exchange->plan->policy->retry.per_try_ms;

    return per_try_ms == 0
               ? UINT64_MAX
               : exchange->attempt_ms + per_try_ms +
                     stall_detect_since_ms(&exchange->worker->stalls, exchange->attempt_ms);
}

static void send_head(struct exchange *exchange)
{
    struct send_vec send_vec;

    tracing_write_parent(exchange, &exchange->span);
    attempt_gather(exchange, &send_vec);
    exchange->phase = PHASE_SENT;
    exchange->upstream_broken = false;
    enum conn_result result = upstream_send(exchange->upstream, &send_vec);
    if (result == CONN_FAILED) {
        attempt_fail(exchange, OUTCOME_RESET);
        return;
    }
    exchange->try_due_ms = per_try_due_ms(exchange);
    if (result == CONN_SENT ||
        !send_vec_is_whole(&send_vec)) /* otherwise it may all be unsent */
        body_stream_sent(exchange);
    exchange_touch(exchange);
    exchange_rearm(exchange);
    if (result == CONN_SENT && body_stream_held(exchange) == BODY_STREAM_FAILED)
        exchange->upstream_broken = true; /* a response or a close may still arrive */
    if (!exchange->body_done && result == CONN_SENT)
        downstream_unblock(exchange->downstream);
}

/* Waits for a connection that is being opened, or will be after the DNS lookup. */
static void await_connection(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;
    exchange->phase = PHASE_CONNECT;
    uint32_t limit_ms = target->connect_timeout_ms;
    uint32_t per_try_ms = exchange->plan->policy->retry.per_try_ms;
    if (per_try_ms > 0 && (limit_ms == 0 || per_try_ms < limit_ms))
        limit_ms = per_try_ms;
    exchange->try_due_ms = exchange->connect_due_ms =
        worker_deadline_after(exchange->worker, limit_ms);
    if (target->connect_failover_ms > 0 && target->connect_failover_ms < limit_ms)
        exchange->try_due_ms =
            worker_deadline_after(exchange->worker, target->connect_failover_ms);
    exchange_rearm(exchange);
}

/* With the default connect timeout, an attempt is given up early only in favour of another
 * endpoint. The last one that can be tried gets the whole timeout. */
static bool keeps_connecting(struct exchange *exchange)
{
    if (exchange->connect_due_ms <= worker_now_ms(exchange->worker) ||
        retry_has_alternative(exchange))
        return false;
    exchange->try_due_ms = exchange->connect_due_ms;
    exchange_rearm(exchange);
    return true;
}

static struct connection_request pool_request_of(const struct exchange *exchange)
{
    return (struct connection_request){.peer = exchange->downstream->peer,
                                       .is_raw = exchange->is_raw,
                                       .is_upgrade = exchange->upgrade.size > 0,
                                       .is_grpc = exchange->is_grpc,
                                       .has_connection_auth = exchange->has_connection_auth,
                                       .client = exchange->forwarded_client};
}

/* Other requests hold all connections that the endpoint's limit allows. */
static void handle_connection_limit(struct exchange *exchange)
{
    attempt_cancel(exchange);
    if (hedge_take_over(exchange)) /* a hedge must not outlive the current attempt */
        return;
    const uint32_t tried_count = exchange->tried_count - (exchange->tried_count > 0);
    if (!endpoint_wait_begin(exchange, tried_count) &&
        !bulkhead_queue_wait_endpoint(exchange, tried_count))
        exchange_fail(exchange, REASON_OVERLOADED);
}

static void fail_connect(struct exchange *exchange, bool is_tls_failure)
{
    attempt_fail(exchange, is_tls_failure ? OUTCOME_TLS_FAILURE : OUTCOME_CONNECT_FAILURE);
}

static void connect_to(struct exchange *exchange, const struct address *address)
{
    await_connection(exchange);
    const struct connection_request request = pool_request_of(exchange);
    const uint64_t denied_total = exchange->worker->io.denied_total;
    const uint64_t failed_total = exchange->worker->io.failed_total;
    struct upstream *upstream =
        connection_pool_connect(exchange->endpoint, address, &request);
    /* This node is out of sockets. If that counted as an upstream failure, a flood of
     * clients could open circuit breakers. */
    if (upstream == NULL && exchange->worker->io.denied_total != denied_total) {
        attempt_cancel(exchange);
        if (!hedge_take_over(exchange))
            exchange_fail(exchange, REASON_OVERLOADED);
        return;
    }
    if (upstream == NULL && !endpoint_limit_is_free(exchange->endpoint)) {
        handle_connection_limit(exchange);
        return;
    }
    if (upstream == NULL) {
        const struct tls_upstream *tls = exchange->endpoint->tls;
        const bool is_tls_failure = tls != NULL && tls_upstream_failure(tls) != NULL;
        /* Ports run out for each destination, so another endpoint is worth a retry. */
        exchange->has_local_error =
            !is_tls_failure && exchange->worker->io.failed_total == failed_total;
        fail_connect(exchange, is_tls_failure);
        return;
    }
    use(exchange, upstream);
    exchange->was_reused = upstream->is_connected;
    if (upstream->is_connected) /* a shared connection with a free stream */
        send_head(exchange);
}

static void on_resolved(struct resolver_waiter *waiter, const struct address *address)
{
    struct exchange *exchange = container_of(waiter, struct exchange, resolver_waiter);

    if (address == NULL)
        attempt_fail(exchange, OUTCOME_CONNECT_FAILURE);
    else
        connect_to(exchange, address);
}

static void connect_fresh(struct exchange *exchange)
{
    struct endpoint *endpoint = exchange->endpoint;
    struct address address;
    exchange->was_reused = false;
    exchange->resolver_waiter.on_resolved = on_resolved;
    switch (
        connection_pool_endpoint_address(endpoint, &exchange->resolver_waiter, &address)) {
    case RESOLVER_READY:
        connect_to(exchange, &address);
        break;
    case RESOLVER_WAITS:
        await_connection(exchange);
        exchange->phase = PHASE_RESOLVE;
        break;
    case RESOLVER_UNKNOWN:
        attempt_fail(exchange, OUTCOME_CONNECT_FAILURE);
        break;
    }
}

void attempt_connected(struct exchange *exchange, struct upstream *upstream,
                       bool is_connected)
{
    exchange->upstream = upstream;
    if (is_connected)
        reconnect_note_success(exchange->endpoint);
    if (!is_connected)
        fail_connect(exchange, upstream->tls_failed);
    else if (exchange->is_raw) {
        breaker_track_responded(exchange, 0);
        tunnel_begin_raw(exchange);
    } else
        send_head(exchange);
}

/* ---- choosing an endpoint ---- */

/* The limit is shared by all workers, so another one may take the last slot first. */
static uint32_t enter_endpoint(struct exchange *exchange, uint64_t at_us)
{
    uint32_t index;

    while ((index = pick_endpoint_for_attempt(exchange, at_us)) != BALANCE_NONE &&
           !pick_endpoint_enter(exchange->worker, exchange->service, index)) {
        if (exchange->tried_count == BALANCE_TRIED_MAX)
            return BALANCE_NONE;
        exchange->tried[exchange->tried_count++] = index;
    }
    return index;
}

void attempt_start(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;
    uint64_t at_us = io_batch_now_us(&exchange->worker->io);
    endpoint_wait_end(exchange);
    if (!breaker_check_allow(exchange))
        return;
    const uint32_t tried_count = exchange->tried_count;
    uint32_t index = bulkhead_queue_yields_endpoint(exchange)
                         ? BALANCE_NONE
                         : enter_endpoint(exchange, at_us);
    if (index == BALANCE_NONE) {
        bool is_full = balance_available(&target->balance_set) > 0;
        if (is_full && (endpoint_wait_begin(exchange, tried_count) ||
                        bulkhead_queue_wait_endpoint(exchange, tried_count)))
            return;
        if (!is_full && peer_relay_out_take(exchange) == PEER_RELAY_OUT_TAKEN)
            return;
        if (!is_full && fallback_take(exchange, REASON_NO_ENDPOINT))
            return;
        exchange_fail(exchange, exchange->reason != REASON_NONE
                                    ? (enum reason)exchange->reason
                                : is_full ? REASON_OVERLOADED
                                          : REASON_NO_ENDPOINT);
        return;
    }
    struct endpoint *endpoint = exchange->service->endpoints[index];
    exchange->endpoint_index = index;
    if (exchange->tried_count < BALANCE_TRIED_MAX)
        exchange->tried[exchange->tried_count++] = index;
    exchange->endpoint = endpoint;
    list_append(&endpoint->exchanges, &exchange->at_endpoint);
    exchange->span = tracing_attempt(exchange);
    exchange->attempt_us = at_us;
    exchange->attempt_ms = worker_now_ms(exchange->worker);
    exchange->took_us = 0;
    exchange->interim_count = 0;
    exchange->tls_failure = NULL;
    exchange->is_unprocessed = exchange->has_local_error = false;
    block_give(&exchange->worker->blocks, exchange->response_trailers);
    exchange->response_trailers = NULL;
    hedge_arm(exchange);
    hang_watch_attempt(exchange);

    if (health_slot_is_hole(target->endpoints[index].health_state, exchange->attempt_ms)) {
        exchange->phase = PHASE_HOLE;
        exchange_touch(exchange);
        exchange->was_reused = false;
        exchange->try_due_ms = per_try_due_ms(exchange);
        exchange_rearm(exchange);
        return;
    }
    const struct connection_request request = pool_request_of(exchange);
    struct upstream *upstream =
        exchange->is_raw ? NULL : connection_pool_take(endpoint, &request);
    if (upstream != NULL) {
        use(exchange, upstream);
        exchange->was_reused = upstream->is_connected;
        if (upstream->is_connected)
            send_head(exchange);
        else
            await_connection(exchange);
        return;
    }
    if (!pick_endpoint_has_connection(exchange->service, index,
                                      exchange->downstream->peer)) {
        handle_connection_limit(exchange);
        return;
    }
    connect_fresh(exchange);
}

/* ---- failures ---- */

void attempt_fail(struct exchange *exchange, enum outcome outcome)
{
    if (retry_is_stale(exchange, outcome)) {
        struct service_live *live = exchange->service->live;
        exchange->stale_used = true;
        exchange->is_unprocessed = false;
        upstream_close(exchange->upstream);
        exchange->upstream = NULL;
        worker_metrics_retry(&exchange->worker->counts, &live->counts, live->name,
                             RETRY_STALE);
        connect_fresh(exchange);
        return;
    }
    if (exchange->upstream != NULL)
        exchange->tls_failure = exchange->upstream->tls_failure;
    else if (outcome == OUTCOME_TLS_FAILURE)
        exchange->tls_failure = "the Service's CA or client certificate cannot be used";
    if (outcome == OUTCOME_RESET && exchange->phase == PHASE_SENT &&
        !exchange->upstream->has_sent && !exchange->upstream->has_responded)
        exchange->is_unprocessed = true;
    attempt_end(exchange, outcome, false);
    if (hedge_take_over(exchange))
        return;
    if (retry_later(exchange, outcome, 0))
        return;
    if (exchange_is_relayed_out(exchange) && exchange->held_is_all &&
        fallback_take(exchange, REASON_REGION_PATH))
        return;
    exchange_fail(exchange, retry_reason(outcome));
}

void attempt_due(struct exchange *exchange)
{
    switch (exchange->phase) {
    case PHASE_QUEUE:
        bulkhead_queue_due(exchange);
        break;
    case PHASE_WAIT:
        if (retry_resume(exchange))
            attempt_start(exchange);
        break;
    case PHASE_RESOLVE:
    case PHASE_CONNECT:
        if (!keeps_connecting(exchange))
            attempt_fail(exchange, OUTCOME_CONNECT_FAILURE);
        break;
    case PHASE_HOLE:
    case PHASE_SENT:
        attempt_fail(exchange, OUTCOME_TIMEOUT);
        break;
    default:
        break;
    }
}
