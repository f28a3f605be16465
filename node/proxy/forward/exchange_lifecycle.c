/* An exchange from its allocation to its release: the request body and the end.
 * exchange_begin.c starts it, and exchange_time.c has its timeouts. */
#include "node/proxy/forward/exchange_internal.h"

#include "base/hash.h"
#include "base/time.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/exchange/access_format.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/exchange/limit_cause.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/body_stream.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/exchange_time.h"
#include "node/proxy/forward/hedge.h"
#include "node/proxy/forward/local_reply.h"
#include "node/proxy/forward/peer_relay_in.h"
#include "node/proxy/forward/peer_relay_out.h"
#include "node/proxy/forward/request_buffer.h"
#include "node/proxy/forward/response.h"
#include "node/proxy/forward/tunnel.h"
#include "node/proxy/forward/upload.h"

#include <stdlib.h>

/* ---- memory ---- */

struct exchange *exchange_take(struct downstream *downstream)
{
    struct worker *worker = downstream->worker;
    struct exchange *exchange = worker->free_exchanges;
    if (exchange != NULL) {
        worker->free_exchanges = exchange->next_free;
    } else {
        exchange = malloc(sizeof *exchange);
        if (exchange == NULL)
            return NULL;
        worker->allocated++;
        arena_init(&exchange->arena, 0, 0);
        deadline_init(&exchange->deadline, &worker->loop, exchange_time_due);
        exchange->deadline.postpone = exchange_time_postpone;
    }
    /* The arena keeps its memory, and the deadline may still be on the timer wheel. */
    size_t kept = offsetof(struct exchange, phase);
    memset((char *)exchange + kept, 0, sizeof *exchange - kept);
    exchange->worker = worker;
    exchange->downstream = downstream;
    exchange->worker_config = worker_config_pin(downstream->peer->listener->worker_config);
    exchange->plan = NULL;
    exchange->route = worker->counts.unmatched;
    exchange->next_free = NULL;
    exchange->total_due_ms = exchange->try_due_ms = exchange->hedge_due_ms = UINT64_MAX;
    exchange->grpc_due_ms = UINT64_MAX;
    exchange->phase = PHASE_WAIT;
    exchange->consumer = client_info_subject(downstream->peer);
    exchange->started_us = io_batch_read_clock(&worker->io);
    stall_detect_check(worker, &worker->stalls, exchange->started_us / 1000);
    overload_note(&worker->overload, exchange->started_us, worker_now_ms(worker));
    downstream->exchange = exchange;
    worker->exchange_count++;
    worker->exchanges_begun++;
    return exchange;
}

void exchange_release_slots(struct exchange *exchange)
{
    if (filter_chain_has(exchange, FILTER_HOOKS_RELEASE))
        filter_chain_release(exchange);
    hedge_cancel(exchange);
    breaker_track_leave(exchange);
    bulkhead_queue_leave(exchange);
    peer_relay_in_leave(exchange);
    peer_relay_out_end(exchange);
    if (exchange->is_retrying)
        retry_budget_give(&exchange->service->live->budget);
    if (exchange->is_in_budget)
        retry_budget_leave(&exchange->service->live->budget);
    exchange->is_retrying = exchange->is_in_budget = false;
    body_buffer_drop(&exchange->body_buffer, &exchange->worker->blocks);
}

void exchange_release(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    exchange_release_slots(exchange);
    block_give(&worker->blocks, exchange->body_trailers);
    block_give(&worker->blocks, exchange->response_trailers);
    exchange->body_trailers = exchange->response_trailers = NULL;
    deadline_set(&exchange->deadline, UINT64_MAX);
    while (exchange->pinned_service_count > 0)
        service_cache_unpin(worker,
                            exchange->pinned_services[--exchange->pinned_service_count]);
    worker_config_unpin(exchange->worker_config);
    arena_reset(&exchange->arena);
    exchange->phase = PHASE_FREE;
    exchange->downstream->exchange = NULL;
    exchange->downstream = NULL;
    exchange->next_free = worker->free_exchanges;
    worker->free_exchanges = exchange;
    worker->exchange_count--;
}

void exchange_free_all(struct worker *worker)
{
    struct exchange *exchange;
    hedge_free_all(worker);
    while ((exchange = worker->free_exchanges) != NULL) {
        worker->free_exchanges = exchange->next_free;
        arena_deinit(&exchange->arena);
        free(exchange);
    }
}

/* ---- the end ---- */

/* Records the request in the route's statistics. The client's address was set by the ban
 * filter. */
static void record_route_stats(const struct exchange *exchange, uint64_t took_us)
{
    const struct plan *plan = exchange->plan;

    if (plan == NULL || plan->route_stat == 0)
        return;
    const uint64_t paused_us = 1000 * stall_detect_since_ms(&exchange->worker->stalls,
                                                            exchange->started_us / 1000);
    took_us -= paused_us < took_us ? paused_us : took_us;
    route_stats_add(&exchange->worker->shared_counters->route_stats, plan->route_stat,
                    exchange->status, took_us,
                    hash_keyed(slice_of((const char *)exchange->client_ip,
                                        exchange->is_client_ip6 ? 8 : 4)));
    /* For the client, a failed auth service or owner of a limit is a server error. */
    if (exchange->is_watched && exchange->reason != REASON_BANNED)
        route_stats_add_client(
            &exchange->worker->shared_counters->route_stats, plan->route_stat,
            exchange->is_auth_unavailable || exchange->is_rate_undecided ? 503
                                                                         : exchange->status,
            took_us, exchange->client_ip, exchange->is_client_ip6);
}

void exchange_report_done(struct exchange *exchange)
{
    if (!exchange->is_done_reported && filter_chain_has(exchange, FILTER_HOOKS_DONE))
        filter_chain_done(exchange);
    exchange->is_done_reported = true;
}

/* For drills. A relayed request counts at the gateway that the client is connected to. */
static void count_as_lost(const struct exchange *exchange)
{
    if (!exchange->is_relayed_in)
        failure_times_add(&exchange->worker->shared_counters->failure_times,
                          exchange->started_us / 1000);
}

void exchange_account(struct exchange *exchange)
{
    struct worker_metrics *counts = &exchange->worker->counts;
    if (exchange->is_accounted)
        return;
    exchange->is_accounted = true;
    if (exchange->reason != REASON_NONE && exchange->service == NULL &&
        reason_text((enum reason)exchange->reason)->status < 500)
        exchange->worker->exchanges_turned_away++;
    if (exchange->reason != REASON_NONE)
        limit_cause_report(exchange);
    if (exchange->is_raw) {
        worker_metrics_raw(counts, exchange->route, (enum reason)exchange->reason);
        access_end(exchange);
        return;
    }
    const uint64_t took_us = time_monotonic_us() - exchange->started_us;
    worker_metrics_request(counts, exchange->route, (enum http_method)exchange->method,
                           exchange->status, took_us, exchange->body_size,
                           exchange->response_size);
    if (exchange->status >= 500 || exchange->status == 0)
        count_as_lost(exchange);
    if (exchange->status == 101)
        worker_metrics_tunnel(counts, exchange->route, false);
    if (exchange->reason != REASON_NONE)
        worker_metrics_reason(counts, exchange->route, (enum reason)exchange->reason);
    exchange_report_done(exchange);
    record_route_stats(exchange, took_us);
    tracing_end(exchange);
    access_end(exchange);
}

static void exchange_over(struct exchange *exchange)
{
    struct downstream *downstream = exchange->downstream;
    if (!exchange->client_keep_alive || !exchange->body_done)
        downstream->wants_close = true;
    downstream->has_unread_body = !exchange->body_done && !exchange->is_raw &&
                                  exchange->status != 101 && !exchange->is_body_overdue &&
                                  exchange->reason != REASON_BODY_TOO_SLOW;
    exchange_account(exchange);
    exchange_release(exchange);
    downstream_done(downstream);
}

void exchange_close(struct exchange *exchange, bool is_queued)
{
    if (is_queued) {
        exchange->phase = PHASE_FLUSH;
        exchange_rearm(exchange);
        return;
    }
    exchange_over(exchange);
}

void exchange_finish(struct exchange *exchange, bool is_queued)
{
    if (upload_begin(exchange))
        return;
    attempt_done(exchange);
    exchange_close(exchange, is_queued);
}

void exchange_drained(struct exchange *exchange)
{
    if (exchange->phase == PHASE_FLUSH)
        exchange_over(exchange);
    else if (exchange->phase == PHASE_UPLOAD)
        upload_client_drained(exchange);
    else if (exchange->phase == PHASE_TUNNEL)
        tunnel_client_drained(exchange);
    else if (exchange->upstream != NULL && exchange->phase == PHASE_RELAY) {
        exchange_touch(exchange);
        if (!upstream_read(exchange->upstream))
            response_ended(exchange, UPSTREAM_RESET);
    }
}

static enum reason blame_memory(struct exchange *exchange)
{
    exchange->reason_detail = SLICE("memory");
    return REASON_OVERLOADED;
}

/* Why the client's connection or stream ended. The gateway itself may have ended it. */
static enum reason reason_of_end(struct exchange *exchange)
{
    const struct downstream *downstream = exchange->downstream;

    if (downstream->end_reason != REASON_NONE)
        return (enum reason)downstream->end_reason;
    if (downstream->peer->end_reason != REASON_NONE)
        return (enum reason)downstream->peer->end_reason;
    return memory_limit_take_denial(exchange->worker) ? blame_memory(exchange)
                                                      : REASON_CLIENT_CLOSED;
}

void exchange_client_gone(struct exchange *exchange)
{
    if (exchange->phase == PHASE_UPLOAD) {
        upload_client_gone(exchange);
        return;
    }
    const bool was_blackholed = exchange->phase == PHASE_HOLE;
    attempt_cancel(exchange);
    const enum reason reason = reason_of_end(exchange);
    if (was_blackholed && reason_text(reason)->status < 500) /* the client gave up */
        count_as_lost(exchange);
    /* A response that has begun keeps the status that the client saw. */
    if (!exchange->response_started)
        exchange->status = reason_text(reason)->status;
    exchange->reason = (uint8_t)reason;
    exchange_account(exchange);
    exchange_release(exchange);
}

void exchange_fail(struct exchange *exchange, enum reason reason)
{
    struct downstream *downstream = exchange->downstream;
    if (exchange->phase == PHASE_UPLOAD) {
        upload_abort(exchange, reason);
        return;
    }
    hedge_cancel(exchange);
    bulkhead_queue_cancel_wait(exchange);
    if (reason == REASON_UPSTREAM_RESET && memory_limit_take_denial(exchange->worker))
        reason = blame_memory(exchange);
    if (exchange_is_relayed_out(exchange) && !exchange->response_started)
        reason = peer_relay_out_reason(exchange, reason);
    if (!exchange->response_started && !exchange->is_raw) {
        exchange->body_discard = true;
        if (exchange->hides_length) /* the gateway's own response is not encoded */
            exchange->change_count = exchange->plain_changes;
        exchange->hides_length = false;
        local_reply_problem(exchange, reason, 0);
        return;
    }
    if (local_reply_grpc_trailers(exchange, reason))
        return;
    exchange->reason = (uint8_t)reason;
    exchange_account(exchange);
    exchange_release(exchange);
    downstream_abort(downstream);
}

void exchange_cut(struct exchange *exchange)
{
    if (exchange->phase == PHASE_TUNNEL) {
        exchange->reason = REASON_ENDPOINT_DRAINED;
        tunnel_expire(exchange);
        return;
    }
    attempt_cancel(exchange);
    exchange_fail(exchange, REASON_ENDPOINT_DRAINED);
}

/* ---- the request body ---- */

void exchange_body(struct exchange *exchange, struct slice *data)
{
    enum reason reason = REASON_BAD_REQUEST;
    if (exchange->phase == PHASE_TUNNEL) {
        tunnel_from_client(exchange, data);
        return;
    }
    if (exchange->phase == PHASE_UPLOAD) {
        upload_body(exchange, data);
        return;
    }
    if (exchange->is_raw ||
        exchange->phase == PHASE_PAUSED) { /* until there is an upstream */
        exchange->downstream->is_blocked = true;
        return;
    }
    if (data->size > 0)
        exchange->expects = false;
    switch (data->size > 0 && exchange_is_empty_stream(exchange)
                ? BODY_STREAM_BAD
                : body_stream_request(exchange, data)) {
    case BODY_STREAM_OK:
        if (exchange->is_buffering && exchange->body_done && !exchange->body_discard) {
            request_buffer_end(exchange);
            exchange_dispatch(exchange);
        } else if (exchange->body_done && exchange->phase >= PHASE_HOLE) {
            exchange_rearm(exchange); /* the wait for response headers begins */
        }
        return;
    case BODY_STREAM_BLOCKED:
        exchange->downstream->is_blocked = true;
        return;
    case BODY_STREAM_FAILED:
        exchange->upstream_broken = true;
        exchange->downstream->is_blocked = true;
        return;
    case BODY_STREAM_TOO_LARGE:
        reason = REASON_BODY_TOO_LARGE;
        break;
    case BODY_STREAM_NO_MEMORY:
        reason = blame_memory(exchange);
        break;
    case BODY_STREAM_BAD:
        break;
    }
    /* The rest of the body cannot be read, so the connection closes after the response. */
    exchange->downstream->wants_close = true;
    attempt_cancel(exchange);
    exchange_fail(exchange, reason);
}
