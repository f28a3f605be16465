/* The life of a subrequest: pick an endpoint, take or open a connection, send, read.
 *
 * The route's retry plan decides what is repeated, with one difference: a failed connect
 * moves on through all endpoints. Subrequests are not reported to the breaker, since a
 * client that can provoke errors must not switch off an auth service, so a dead endpoint
 * stays in rotation until a health check removes it. */
#include "node/proxy/forward/subrequest.h"

#include "base/time.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/balancer/pick_endpoint.h"
#include "node/proxy/forward/interim.h"
#include "node/proxy/forward/retry.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/upstream.h"

#define POLL_MS 10u /* while waiting for a name, a socket or a free connection */

static const struct upstream_events events;

static void connect_fresh(struct subrequest *subrequest);

static struct endpoint *endpoint_of(const struct subrequest *subrequest)
{
    return subrequest->service->endpoints[subrequest->endpoint_index];
}

static void wake_at(struct subrequest *subrequest, uint64_t due_ms)
{
    deadline_set(&subrequest->deadline,
                 due_ms < subrequest->until_ms ? due_ms : subrequest->until_ms);
}

static bool has_other_endpoint(const struct subrequest *subrequest)
{
    return subrequest->tried_count < BALANCE_TRIED_MAX &&
           balance_has_untried(&subrequest->service->target->balance_set, subrequest->tried,
                               subrequest->tried_count);
}

/* ---- the end ---- */

static void close_upstream(struct subrequest *subrequest)
{
    upstream_close(subrequest->upstream);
    subrequest->upstream = NULL;
    subrequest->is_sent = subrequest->is_broken = false;
}

static enum outcome evidence_of(struct subrequest *subrequest, enum outcome outcome)
{
    struct worker *worker = subrequest->worker;
    const struct evidence_attempt attempt = {.upstream = subrequest->upstream,
                                             .began_ms = subrequest->began_us / 1000,
                                             .was_reused = subrequest->was_reused,
                                             .is_unprocessed = subrequest->is_unprocessed};

    stall_detect_check(worker, &worker->stalls, time_monotonic_ms());
    return subrequest->has_local_error ? OUTCOME_CANCELLED
                                       : evidence_failure(worker, &attempt, outcome);
}

static void end_attempt(struct subrequest *subrequest, enum outcome outcome)
{
    if (subrequest->is_at_endpoint)
        pick_endpoint_leave(subrequest->worker, subrequest->service,
                            subrequest->endpoint_index, subrequest->began_us, outcome,
                            evidence_of(subrequest, outcome), subrequest->status);
    subrequest->is_at_endpoint = false;
    subrequest->is_unprocessed = subrequest->has_local_error = false;
    close_upstream(subrequest);
    if (subrequest->is_retrying)
        retry_budget_give(&subrequest->service->live->budget);
    subrequest->is_retrying = false;
}

void subrequest_cancel(struct subrequest *subrequest)
{
    if (!subrequest->is_active)
        return;
    subrequest->is_active = false;
    end_attempt(subrequest, OUTCOME_CANCELLED);
    retry_budget_leave(&subrequest->service->live->budget);
    deadline_stop(&subrequest->deadline);
}

/* The subrequest may be gone on return. */
static void finish(struct subrequest *subrequest, enum subrequest_result result)
{
    subrequest_cancel(subrequest);
    subrequest->type->on_end(subrequest, result);
}

static void complete(struct subrequest *subrequest, bool is_reusable)
{
    if (is_reusable) {
        upstream_release(subrequest->upstream, true);
        subrequest->upstream = NULL;
    }
    end_attempt(subrequest,
                subrequest->status >= 500 ? OUTCOME_ERROR_STATUS : OUTCOME_SUCCESS);
    finish(subrequest, SUBREQUEST_COMPLETE);
}

/* ---- retries ---- */

/* Ends the attempt and schedules one at another endpoint, if plan and budget allow it. */
static bool retry(struct subrequest *subrequest, enum outcome outcome, bool is_unprocessed)
{
    const struct retry_plan *plan = subrequest->retry;
    const struct target_service *target = subrequest->service->target;
    struct service_live *live = subrequest->service->live;
    struct worker *worker = subrequest->worker;
    const bool is_free = outcome == OUTCOME_CONNECT_FAILURE;
    const bool needs_budget =
        !is_free && outcome != OUTCOME_TLS_FAILURE && !is_unprocessed &&
        !(outcome == OUTCOME_RESET && subrequest->retries == 0 &&
          retry_was_crash(subrequest->service, subrequest->endpoint_index,
                          subrequest->began_us / 1000, worker_now_ms(worker)));

    if ((is_free ? 0 : subrequest->retries) >= plan->max ||
        !retry_plan_covers(plan, outcome, subrequest->is_repeatable, is_unprocessed) ||
        !has_other_endpoint(subrequest))
        return false;
    const uint64_t due_ms =
        worker_now_ms(worker) +
        (is_free ? 0
                 : retry_backoff_ms(&worker->rng, subrequest->retries + 1u,
                                    plan->backoff_ms, plan->backoff_max_ms));
    if (due_ms >= subrequest->until_ms)
        return false;
    if (needs_budget && !subrequest->is_retrying &&
        !retry_budget_take(&live->budget, target->retry_ratio, target->retry_floor,
                           target->is_retry_floor_per_worker)) {
        worker_metrics_retry(&worker->counts, &live->counts, live->name, RETRY_OVER_BUDGET);
        return false;
    }
    const bool holds_budget = needs_budget || subrequest->is_retrying;
    subrequest->is_retrying = false; /* the next attempt takes it over */
    end_attempt(subrequest, outcome);
    subrequest->is_retrying = holds_budget;
    subrequest->retries += !is_free;
    subrequest->status = 0;
    worker_metrics_retry(&worker->counts, &live->counts, live->name, RETRY_SENT);
    wake_at(subrequest, due_ms);
    return true;
}

static void fail(struct subrequest *subrequest, enum outcome outcome, bool is_unprocessed)
{
    struct service_live *live = subrequest->service->live;
    const bool has_response = subrequest->status != 0;

    if (!has_response && outcome == OUTCOME_RESET && !subrequest->was_resent &&
        (is_unprocessed ||
         (subrequest->was_reused && retry_is_safe_resend(subrequest->upstream)))) {
        subrequest->was_resent = true;
        close_upstream(subrequest);
        worker_metrics_retry(&subrequest->worker->counts, &live->counts, live->name,
                             RETRY_STALE);
        connect_fresh(subrequest);
        return;
    }
    subrequest->is_unprocessed = is_unprocessed;
    if (!has_response && retry(subrequest, outcome, is_unprocessed))
        return;
    end_attempt(subrequest, outcome);
    finish(subrequest, outcome == OUTCOME_INVALID ? SUBREQUEST_INVALID : SUBREQUEST_FAILED);
}

/* ---- connecting and sending ---- */

static void send_request(struct subrequest *subrequest)
{
    const struct target_service *target = subrequest->service->target;
    struct send_vec send_vec;

    if (!subrequest->type->write(subrequest, &target->endpoints[subrequest->endpoint_index],
                                 &send_vec)) {
        finish(subrequest, SUBREQUEST_INVALID);
        return;
    }
    send_vec.is_last = true;
    subrequest->is_sent = true;
    subrequest->interim_count = 0;
    wake_at(subrequest, UINT64_MAX);
    if (upstream_send(subrequest->upstream, &send_vec) == CONN_FAILED)
        fail(subrequest, OUTCOME_RESET, false);
}

/* A host that drops packets must leave time for another endpoint, if there is one. */
static uint64_t connect_due_ms(const struct subrequest *subrequest)
{
    const struct target_service *target = subrequest->service->target;
    const uint64_t now_ms = worker_now_ms(subrequest->worker);
    const uint64_t due_ms =
        worker_deadline_after(subrequest->worker, target->connect_timeout_ms);

    if (subrequest->retry->max == 0 || !subrequest->retry->connect_failure ||
        subrequest->until_ms <= now_ms || !has_other_endpoint(subrequest))
        return due_ms;
    uint64_t wait_ms = (subrequest->until_ms - now_ms + 1) / 2;
    if (target->connect_failover_ms > 0 && target->connect_failover_ms < wait_ms)
        wait_ms = target->connect_failover_ms;
    return now_ms + wait_ms < due_ms ? now_ms + wait_ms : due_ms;
}

static void use(struct subrequest *subrequest, struct upstream *upstream)
{
    upstream_use(upstream, &events, subrequest, (enum http_method)subrequest->method);
    subrequest->upstream = upstream;
    subrequest->lacks_socket = false;
    if (upstream->is_connected)
        send_request(subrequest);
    else
        wake_at(subrequest, connect_due_ms(subrequest));
}

/* A limit is reached. A mirrored request is dropped; a client's request is worth a wait. */
static void wait_for_capacity(struct subrequest *subrequest)
{
    if (subrequest->is_at_endpoint) {
        endpoint_live_drop(&endpoint_of(subrequest)->live);
        subrequest->is_at_endpoint = false;
        subrequest->tried_count--;
    }
    if (subrequest->connection_request.is_copy)
        finish(subrequest, SUBREQUEST_NOT_SENT);
    else
        wake_at(subrequest, worker_deadline_after(subrequest->worker, POLL_MS));
}

static void fail_connect(struct subrequest *subrequest, bool is_tls_failure)
{
    fail(subrequest, is_tls_failure ? OUTCOME_TLS_FAILURE : OUTCOME_CONNECT_FAILURE, false);
}

static void connect_fresh(struct subrequest *subrequest)
{
    struct worker *worker = subrequest->worker;
    struct endpoint *endpoint = endpoint_of(subrequest);
    struct address address;
    const enum resolver_result resolved =
        connection_pool_endpoint_address(endpoint, NULL, &address);

    subrequest->was_reused = false;
    if (resolved == RESOLVER_WAITS && worker_now_ms(worker) < subrequest->resolve_due_ms) {
        wake_at(subrequest, worker_deadline_after(worker, POLL_MS));
        return;
    }
    if (resolved != RESOLVER_READY) {
        fail_connect(subrequest, false);
        return;
    }
    const uint64_t denied_total = worker->io.denied_total;
    const uint64_t failed_total = worker->io.failed_total;
    struct upstream *upstream =
        connection_pool_connect(endpoint, &address, &subrequest->connection_request);
    subrequest->lacks_socket = worker->io.denied_total != denied_total;
    if (upstream != NULL) {
        use(subrequest, upstream);
    } else if (subrequest->lacks_socket || !endpoint_limit_is_free(endpoint)) {
        wait_for_capacity(subrequest);
    } else {
        const bool is_tls_failure =
            endpoint->tls != NULL && tls_upstream_failure(endpoint->tls) != NULL;
        subrequest->has_local_error =
            !is_tls_failure && worker->io.failed_total == failed_total;
        fail_connect(subrequest, is_tls_failure);
    }
}

/* Passes over endpoints that are at a limit, without counting them as tried. */
static uint32_t enter_endpoint(struct subrequest *subrequest)
{
    const struct connection_request *request = &subrequest->connection_request;

    for (uint32_t count = subrequest->tried_count; count < BALANCE_TRIED_MAX; count++) {
        const uint32_t index = pick_endpoint_for_subrequest(
            subrequest->worker, subrequest->service, &subrequest->affinity,
            subrequest->tried, count, subrequest->began_us);
        if (index == BALANCE_NONE ||
            (pick_endpoint_has_connection(subrequest->service, index,
                                          request->is_copy ? NULL : request->peer) &&
             pick_endpoint_enter(subrequest->worker, subrequest->service, index)))
            return index;
        subrequest->tried[count] = index;
    }
    return BALANCE_NONE;
}

/* While a Service recovers, mirrored requests are the first that it can do without. */
static bool is_admitted(const struct subrequest *subrequest)
{
    const struct target_service *target = subrequest->service->target;
    const bool is_panic = health_slot_is_panic(target->health_state);

    if (subrequest->connection_request.is_copy)
        return health_slot_share(target->health_state) == HEALTH_STATE_ALL;
    return health_slot_share(target->health_state) > 0 &&
           !(is_panic && target->panic == PANIC_NONE);
}

static void begin_attempt(struct subrequest *subrequest)
{
    if (!is_admitted(subrequest)) {
        finish(subrequest, SUBREQUEST_NOT_SENT);
        return;
    }
    subrequest->began_us = time_monotonic_us();
    const uint32_t index = enter_endpoint(subrequest);
    if (index == BALANCE_NONE) {
        if (has_other_endpoint(subrequest))
            wait_for_capacity(subrequest);
        else
            finish(subrequest, SUBREQUEST_NOT_SENT);
        return;
    }
    subrequest->endpoint_index = subrequest->tried[subrequest->tried_count++] = index;
    subrequest->is_at_endpoint = true;
    subrequest->resolve_due_ms = connect_due_ms(subrequest);
    struct upstream *upstream =
        connection_pool_take(endpoint_of(subrequest), &subrequest->connection_request);
    if (upstream == NULL) {
        connect_fresh(subrequest);
        return;
    }
    subrequest->was_reused = upstream->is_connected;
    use(subrequest, upstream);
}

static void on_deadline(struct deadline *deadline, uint64_t now_ms)
{
    struct subrequest *subrequest = container_of(deadline, struct subrequest, deadline);

    if (now_ms >= subrequest->until_ms) {
        /* Most of the time may have gone into waiting for capacity or earlier attempts. */
        subrequest->has_local_error =
            subrequest->began_us / 1000 + subrequest->timeout_ms / 2 > now_ms;
        end_attempt(subrequest,
                    subrequest->is_sent ? OUTCOME_TIMEOUT : OUTCOME_CONNECT_FAILURE);
        finish(subrequest,
               subrequest->lacks_socket ? SUBREQUEST_NO_SOCKET : SUBREQUEST_FAILED);
    } else if (!subrequest->is_at_endpoint) {
        begin_attempt(subrequest);
    } else if (subrequest->upstream == NULL) {
        connect_fresh(subrequest);
    } else {
        fail_connect(subrequest, false);
    }
}

static void postpone(struct deadline *deadline, uint64_t by_ms)
{
    struct subrequest *subrequest = container_of(deadline, struct subrequest, deadline);

    subrequest->until_ms += by_ms;
    subrequest->resolve_due_ms = deadline_later(subrequest->resolve_due_ms, by_ms);
    if (subrequest->upstream != NULL) /* else it waits to try again */
        deadline->due_ms = deadline_later(deadline->due_ms, by_ms);
}

static void activate(struct subrequest *subrequest, uint64_t timeout_ms)
{
    subrequest->is_active = true;
    subrequest->until_ms = worker_now_ms(subrequest->worker) + timeout_ms;
    deadline_init(&subrequest->deadline, &subrequest->worker->loop, on_deadline);
    subrequest->deadline.postpone = postpone;
    subrequest->timeout_ms = timeout_ms;
    retry_budget_enter(&subrequest->service->live->budget);
}

void subrequest_start(struct subrequest *subrequest, uint64_t timeout_ms)
{
    activate(subrequest, timeout_ms);
    begin_attempt(subrequest);
}

void subrequest_start_later(struct subrequest *subrequest, uint64_t timeout_ms)
{
    activate(subrequest, timeout_ms);
    wake_at(subrequest, worker_now_ms(subrequest->worker));
}

/* ---- the response ---- */

static void on_connected(struct upstream *upstream, bool is_connected)
{
    struct subrequest *subrequest = upstream->user;

    subrequest->upstream = upstream;
    if (is_connected)
        send_request(subrequest);
    else
        fail_connect(subrequest, upstream->tls_failed);
}

static void on_received(struct upstream *upstream, struct slice data)
{
    struct subrequest *subrequest = upstream->user;

    do {
        struct slice piece;
        const enum upstream_part part = upstream_piece(upstream, &data, &piece);
        if (part == UPSTREAM_BAD) {
            fail(subrequest, OUTCOME_INVALID, false);
            return;
        }
        if (part != UPSTREAM_TRAILER && piece.size > 0 && subrequest->type->on_body != NULL)
            subrequest->type->on_body(subrequest, piece);
        if (part == UPSTREAM_LAST) {
            complete(subrequest, data.size == 0 && !subrequest->is_broken);
            return;
        }
    } while (data.size > 0);
}

static void on_response(struct upstream *upstream, const struct http_message *message,
                        struct slice rest)
{
    struct subrequest *subrequest = upstream->user;
    const struct retry_plan *plan = subrequest->retry;

    if (message->status < 200) {
        if (message->status == 101 || ++subrequest->interim_count > INTERIM_MAX)
            fail(subrequest, OUTCOME_INVALID, false);
        return;
    }
    subrequest->status = message->status;
    /* Only errors are repeated: a denial by an auth service is a decision. */
    if (message->status >= 500 && retry_plan_has_status(plan, message->status) &&
        !(plan->retry_after && message_header(message, HTTP_HEADER_RETRY_AFTER) != NULL) &&
        retry(subrequest, OUTCOME_ERROR_STATUS, false))
        return;
    if (subrequest->type->on_head(subrequest, message))
        on_received(upstream, rest);
    else
        fail(subrequest, OUTCOME_INVALID, false);
}

static void on_trailers(struct upstream *upstream, struct slice lines)
{
    (void)upstream;
    (void)lines;
}

static void on_ended(struct upstream *upstream, enum upstream_end end)
{
    struct subrequest *subrequest = upstream->user;

    if (end == UPSTREAM_EOF && subrequest->status != 0)
        complete(subrequest, false);
    else
        fail(subrequest,
             end == UPSTREAM_INVALID ? OUTCOME_INVALID
             : upstream->tls_failed  ? OUTCOME_TLS_FAILURE
                                     : OUTCOME_RESET,
             end == UPSTREAM_UNPROCESSED);
}

/* After a failed write the response, or the end of the connection, is still to be read. */
static void on_drained(struct upstream *upstream, bool is_broken)
{
    struct subrequest *subrequest = upstream->user;

    subrequest->is_broken |= is_broken;
}

static const struct upstream_events events = {.connected = on_connected,
                                              .responded = on_response,
                                              .received = on_received,
                                              .trailers = on_trailers,
                                              .ended = on_ended,
                                              .drained = on_drained};
