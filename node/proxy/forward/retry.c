/* Whether to retry a request, and when.
 *
 * A failed attempt is retried if the plan covers the failure, the whole request body is
 * still held, nothing was relayed to the client, and an untried endpoint is left.
 *
 * The Service's budget stops retry storms, so it applies only where a retry adds load. It
 * does not apply to a request that was never sent, or to one retry after a crash. Retries
 * of error statuses are also throttled while none of them succeeds.
 *
 * A kept-alive connection that closes before the first byte of the response has probably
 * reached its idle timeout. If that is safe, the request is sent once more on a new
 * connection, regardless of plan and budget. */
#include "node/proxy/forward/retry.h"

#include "base/hash.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/pick_endpoint.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream.h"

/* A response with a longer Retry-After goes to the client, so that a client does not wait
 * for long even on a route without a timeout. */
#define WAIT_MAX_MS UINT64_C(60000)
/* How long a request that is over budget waits for signs of a crash. */
#define CRASH_WAIT_MS 100u
#define FAILOVERS_MAX 200u /* `retries` has eight bits */

enum reason retry_reason(enum outcome outcome)
{
    switch (outcome) {
    case OUTCOME_CONNECT_FAILURE:
        return REASON_UPSTREAM_CONNECT;
    case OUTCOME_TLS_FAILURE:
        return REASON_UPSTREAM_TLS;
    case OUTCOME_TIMEOUT:
        return REASON_UPSTREAM_TIMEOUT;
    case OUTCOME_INVALID:
        return REASON_UPSTREAM_INVALID;
    default:
        return REASON_UPSTREAM_RESET;
    }
}

bool retry_plan_covers(const struct retry_plan *retry, enum outcome outcome,
                       bool is_repeatable, bool is_unprocessed)
{
    if (outcome == OUTCOME_CONNECT_FAILURE || outcome == OUTCOME_TLS_FAILURE)
        return retry->connect_failure; /* nothing was sent: any method */
    if (outcome == OUTCOME_RESET && is_unprocessed)
        return retry->connect_failure || retry->reset;
    if (!is_repeatable)
        return false;
    switch (outcome) {
    case OUTCOME_RESET:
        return retry->reset;
    case OUTCOME_TIMEOUT:
        return retry->timeout;
    case OUTCOME_ERROR_STATUS:
        return true; /* the caller has checked the status */
    default:
        return false;
    }
}

bool retry_is_planned(const struct exchange *exchange, enum outcome outcome)
{
    const struct retry_plan *retry = &exchange->plan->policy->retry;

    /* Retries would multiply the load on an upstream whose breaker is open. */
    if (exchange->was_extra_trial && outcome == OUTCOME_ERROR_STATUS)
        return false;
    return exchange->retries - exchange->retry.failovers < retry->max &&
           ((outcome == OUTCOME_ERROR_STATUS && exchange->is_unavailable) ||
            retry_plan_covers(retry, outcome, exchange->is_repeatable,
                              exchange->is_unprocessed));
}

bool retry_covers_response(const struct exchange *exchange)
{
    return exchange->is_unavailable ||
           retry_plan_has_status(&exchange->plan->policy->retry, exchange->status);
}

/* A backoff that the user has set may be meant to outlast an outage. */
void retry_read_request(struct exchange *exchange, const struct http_message *message)
{
    const struct retry_plan *retry = &exchange->plan->policy->retry;

    if (retry->is_backoff_set ||
        (retry->status_count == 0 && !retry->status_5xx && !retry->grpc_unavailable))
        return;
    exchange->retry.throttle_class =
        hash_stable_seeded(exchange->plan->route,
                           breaker_track_class_of(exchange, message)) |
        1;
}

/* 0: the request is not throttled at its current Service. */
static uint64_t throttle_key(const struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;

    if (exchange->retry.throttle_class == 0 || !target->throttles_retries)
        return 0;
    return hash_stable_seeded(target->name, exchange->retry.throttle_class);
}

void retry_read_response(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    const uint64_t key = throttle_key(exchange);

    if (key == 0)
        return;
    if (!retry_covers_response(exchange)) {
        if (exchange->status < 500)
            retry_throttle_note_success(&worker->retry_throttle, key);
    } else if (exchange->retry.has_retried_status) {
        retry_throttle_note_failure(&worker->retry_throttle, key, exchange->client,
                                    worker_now_ms(worker));
    }
}

/* A request that has been retried goes on, so that a sample tries as many endpoints as any
 * request would. So does one that waits for Retry-After (`least_ms`). */
static bool is_throttled(struct exchange *exchange, enum outcome outcome, uint64_t least_ms)
{
    struct worker *worker = exchange->worker;

    if (outcome != OUTCOME_ERROR_STATUS || exchange->retry.has_retried_status ||
        least_ms > 0)
        return false;
    const uint64_t key = throttle_key(exchange);
    return key != 0 && !retry_throttle_allow(&worker->retry_throttle, key, exchange->client,
                                             worker_now_ms(worker));
}

static bool is_connect_failure(enum outcome outcome)
{
    return outcome == OUTCOME_CONNECT_FAILURE || outcome == OUTCOME_TLS_FAILURE;
}

static const struct suspicion *last_suspicion(const struct exchange *exchange)
{
    return exchange->service->lives[exchange->endpoint_index]->suspicion;
}

/* Whether a failed connect moves on without counting against `retry.max`. */
static bool may_fail_over(const struct exchange *exchange)
{
    const struct retry_plan *retry = &exchange->plan->policy->retry;

    return retry->tries_all_endpoints && retry->connect_failure &&
           exchange->retry.failovers < FAILOVERS_MAX;
}

/* Endpoints that refuse connections or are down are worth a try while that is cheap: not
 * for a TLS handshake each, and not for a connect timeout each. */
static bool is_failover(const struct exchange *exchange, enum outcome outcome)
{
    const uint64_t now_ms = worker_now_ms(exchange->worker);

    if (!is_connect_failure(outcome) || !may_fail_over(exchange))
        return false;
    /* Beyond the list of tried endpoints, only the suspicion prevents a second try. */
    if (exchange->tried_count == BALANCE_TRIED_MAX &&
        !suspicion_is_refusing(last_suspicion(exchange), now_ms))
        return false;
    return pick_endpoint_is_left(exchange) ||
           (outcome == OUTCOME_CONNECT_FAILURE &&
            now_ms < exchange->started_us / 1000 +
                         exchange->service->target->connect_timeout_ms &&
            pick_endpoint_has_last_resort(exchange));
}

/* An error response is not given up for an endpoint that probably refuses connections. */
static bool has_endpoint_left(const struct exchange *exchange, enum outcome outcome)
{
    return pick_endpoint_is_left(exchange) || pick_endpoint_has_address_left(exchange) ||
           (is_connect_failure(outcome) ? pick_endpoint_has_last_resort(exchange)
                                        : pick_endpoint_has_ejected(exchange));
}

bool retry_has_alternative(const struct exchange *exchange)
{
    const bool is_planned = retry_is_planned(exchange, OUTCOME_CONNECT_FAILURE);

    return exchange->held_is_all &&
           (((is_planned || may_fail_over(exchange)) && pick_endpoint_is_left(exchange)) ||
            (is_planned && pick_endpoint_has_address_left(exchange)));
}

/* A crashed endpoint refuses connections. One that was restarted at once shows by losing
 * several requests together, which an overloaded Service does at all of its endpoints. */
bool retry_was_crash(const struct worker_config_service *service, uint32_t index,
                     uint64_t sent_ms, uint64_t now_ms)
{
    const struct suspicion *suspicion = service->lives[index]->suspicion;

    return suspicion_is_refusing(suspicion, now_ms) ||
           (suspicion_lost_together(suspicion, sent_ms) &&
            pick_endpoint_has_stable_endpoint(service, now_ms));
}

static void count_result(struct exchange *exchange, enum retry_result result)
{
    struct service_live *live = exchange->service->live;

    worker_metrics_retry(&exchange->worker->counts, &live->counts, live->name, result);
}

static void count_retry(struct exchange *exchange, enum outcome outcome)
{
    if (exchange->retries < EXCHANGE_FAILURES)
        exchange->failures[exchange->retries] = outcome == OUTCOME_ERROR_STATUS
                                                    ? (uint16_t)exchange->status
                                                    : (uint16_t)retry_reason(outcome);
    exchange->retries++;
    exchange->retry.has_retried_status |= outcome == OUTCOME_ERROR_STATUS;
    count_result(exchange, RETRY_SENT);
}

static bool take_budget(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;

    exchange->is_retrying =
        retry_budget_take(&exchange->service->live->budget, target->retry_ratio,
                          target->retry_floor, target->is_retry_floor_per_worker);
    return exchange->is_retrying;
}

/* Whether the request may wait for signs of a crash; if so, starts to look for them. */
static bool suspects_crash(struct exchange *exchange, enum outcome outcome)
{
    if (outcome != OUTCOME_RESET || exchange->retry.has_suspected_crash ||
        exchange_is_relayed_out(exchange))
        return false;
    exchange->retry.has_suspected_crash = exchange->retry.awaits_crash = true;
    reconnect_check(exchange->service->endpoints[exchange->endpoint_index]);
    return true;
}

bool retry_later(struct exchange *exchange, enum outcome outcome, uint64_t least_ms)
{
    const struct retry_plan *retry = &exchange->plan->policy->retry;
    const uint64_t now_ms = worker_now_ms(exchange->worker);

    if (exchange->response_started || !exchange->held_is_all || least_ms > WAIT_MAX_MS)
        return false;
    const bool fails_over = is_failover(exchange, outcome);
    if (!fails_over &&
        !(retry_is_planned(exchange, outcome) && has_endpoint_left(exchange, outcome)))
        return false;
    uint64_t wait_ms =
        fails_over && !retry->is_backoff_set
            ? 0
            : retry_backoff_ms(&exchange->worker->rng, exchange->retries + 1u,
                               retry->backoff_ms, retry->backoff_max_ms);
    if (wait_ms < least_ms)
        wait_ms = least_ms;
    if (now_ms + wait_ms >= exchange->total_due_ms)
        return false;
    if (is_throttled(exchange, outcome, least_ms)) {
        count_result(exchange, RETRY_THROTTLED);
        return false;
    }
    if (is_connect_failure(outcome) ||
        (outcome == OUTCOME_RESET && exchange->is_unprocessed) || take_budget(exchange)) {
        count_retry(exchange, outcome);
    } else if (suspects_crash(exchange, outcome)) {
        const uint64_t half_ms = (exchange->total_due_ms - now_ms) / 2;
        wait_ms += half_ms < CRASH_WAIT_MS ? half_ms : CRASH_WAIT_MS;
    } else {
        count_result(exchange, RETRY_OVER_BUDGET);
        return false;
    }
    exchange->retry.failovers += fails_over;
    exchange->retry.takes_last_resort = is_connect_failure(outcome);
    /* Reported if the retry cannot be sent. An error response has no reason of its own, so
     * then the client gets the reason that prevents the retry. */
    exchange->reason =
        (uint8_t)(outcome == OUTCOME_ERROR_STATUS ? REASON_NONE : retry_reason(outcome));
    exchange->phase = PHASE_WAIT;
    exchange->try_due_ms = now_ms + wait_ms;
    exchange_rearm(exchange);
    return true;
}

bool retry_resume(struct exchange *exchange)
{
    if (!exchange->retry.awaits_crash)
        return true;
    exchange->retry.awaits_crash = false;
    if (!retry_was_crash(exchange->service, exchange->endpoint_index, exchange->attempt_ms,
                         worker_now_ms(exchange->worker))) {
        count_result(exchange, RETRY_OVER_BUDGET);
        exchange_fail(exchange, REASON_UPSTREAM_RESET);
        return false;
    }
    count_retry(exchange, OUTCOME_RESET);
    return true;
}

bool retry_is_safe_resend(const struct upstream *upstream)
{
    return !upstream->has_responded &&
           (!upstream->has_sent ||
            http_method_is_idempotent((enum http_method)upstream->method));
}

bool retry_is_stale(const struct exchange *exchange, enum outcome outcome)
{
    if (outcome == OUTCOME_RESET && exchange->is_unprocessed)
        return !exchange->stale_used && exchange->held_is_all;
    return outcome == OUTCOME_RESET && exchange->was_reused && !exchange->stale_used &&
           exchange->phase == PHASE_SENT && exchange->held_is_all &&
           retry_is_safe_resend(exchange->upstream);
}

uint64_t retry_after_ms(const struct exchange *exchange, const struct http_message *message)
{
    struct slice value = message_value(message, HTTP_HEADER_RETRY_AFTER);
    uint64_t seconds;

    if (!exchange->plan->policy->retry.retry_after || value.size == 0)
        return 0;
    return slice_parse_u64(value, &seconds) && seconds <= WAIT_MAX_MS / 1000
               ? seconds * 1000
               : WAIT_MAX_MS + 1;
}
