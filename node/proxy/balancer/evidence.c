/* When in doubt, a failure is not evidence: an upstream that is really down also fails new
 * connections and the requests of other clients. */
#include "node/proxy/balancer/evidence.h"

#include "node/proxy/upstream/upstream.h"

/* An upload that lasts longer than this, and not the upstream, may explain a failure. */
#define SLOW_UPLOAD_MS 250u
/* An upload that lasts longer than this may distort a latency sample. */
#define NOTABLE_UPLOAD_MS 20u
#define ROUNDING_MS       2u /* deadlines are sent in whole milliseconds */

static uint64_t later_of(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static uint64_t age_ms(const struct worker *worker, uint64_t since_ms)
{
    return later_of(worker_now_ms(worker), since_ms) - since_ms;
}

static bool was_paused(const struct worker *worker, uint64_t began_ms)
{
    return stall_detect_distorts(&worker->stalls, began_ms, age_ms(worker, began_ms));
}

/* ---- deadlines ---- */

bool evidence_is_deadline_short(const struct exchange *exchange, uint64_t began_ms)
{
    const uint64_t due_ms = exchange->total_due_ms;

    return due_ms != UINT64_MAX &&
           (exchange->has_client_deadline || due_ms == exchange->grpc_due_ms ||
            (!exchange->is_relayed_in &&
             due_ms < began_ms + exchange->plan->policy->timeout_ms / 2));
}

/* The upstream knows the deadline (deadline_header.h), and may give up shortly before it.
 */
static bool is_near_short_deadline(const struct exchange *exchange, uint64_t began_ms)
{
    return evidence_is_deadline_short(exchange, began_ms) &&
           began_ms + age_ms(exchange->worker, began_ms) * 4 / 3 + ROUNDING_MS >=
               exchange->total_due_ms;
}

/* ---- the client ---- */

/* If the client is blocked, it is the upstream that does not read the body. A connection
 * that broke during the upload also blocks the client. */
static bool waits_for_body(const struct exchange *exchange)
{
    return !exchange->body_done && !exchange->is_raw &&
           (!exchange->downstream->is_blocked || exchange->upstream_broken);
}

/* How long the attempt waited for the request body. */
static uint64_t upload_ms(const struct exchange *exchange)
{
    return waits_for_body(exchange)
               ? age_ms(exchange->worker, exchange->attempt_ms)
               : later_of(exchange->body_ms, exchange->attempt_ms) - exchange->attempt_ms;
}

/* Upstreams have timeouts of their own for reading a request. */
static bool is_upload_slow(const struct exchange *exchange)
{
    const uint64_t ms = upload_ms(exchange);

    return ms > SLOW_UPLOAD_MS && ms > age_ms(exchange->worker, exchange->attempt_ms) / 2;
}

static bool is_sent(const struct exchange *exchange)
{
    return exchange->upstream == NULL || exchange->upstream->has_sent;
}

uint64_t evidence_waited_ms(const struct exchange *exchange)
{
    const uint64_t since_ms = later_of(exchange->attempt_ms, exchange->body_ms);

    if (exchange->phase == PHASE_SENT && (waits_for_body(exchange) || !is_sent(exchange)))
        return 0;
    return age_ms(exchange->worker,
                  since_ms + stall_detect_since_ms(&exchange->worker->stalls, since_ms));
}

/* ---- outcomes ---- */

enum outcome evidence_failure(const struct worker *worker,
                              const struct evidence_attempt *attempt, enum outcome outcome)
{
    const struct upstream *upstream = attempt->upstream;

    if (was_paused(worker, attempt->began_ms) ||
        (upstream != NULL && upstream->has_local_error))
        return OUTCOME_CANCELLED;
    if (outcome == OUTCOME_RESET &&
        (attempt->is_unprocessed ||
         (attempt->was_reused && upstream != NULL && !upstream->has_responded)))
        return OUTCOME_CANCELLED;
    /* It waited for an HTTP/2 stream. */
    if (outcome == OUTCOME_TIMEOUT && upstream != NULL && upstream->is_connected &&
        !upstream->is_raw && !upstream->has_sent)
        return OUTCOME_CANCELLED;
    return outcome;
}

enum outcome evidence_hedge_outcome(const struct exchange *exchange,
                                    const struct evidence_attempt *attempt,
                                    enum outcome outcome)
{
    return outcome == OUTCOME_RESET && is_near_short_deadline(exchange, attempt->began_ms)
               ? OUTCOME_CANCELLED
               : evidence_failure(exchange->worker, attempt, outcome);
}

/* The route's timeout and the per-try timeout include waiting for the client. They count if
 * the upstream had at least half of that time. */
static bool is_timeout_evidence(const struct exchange *exchange)
{
    const uint64_t now_ms = worker_now_ms(exchange->worker);
    const bool is_total = exchange->total_due_ms <= now_ms;
    const uint64_t limit_ms = is_total ? exchange->plan->policy->timeout_ms
                                       : exchange->plan->policy->retry.per_try_ms;

    if (is_total && evidence_is_deadline_short(exchange, exchange->attempt_ms))
        return false;
    if (exchange->phase >= PHASE_RELAY)
        return !is_total || (!exchange->was_read_slowly &&
                             age_ms(exchange->worker, exchange->active_ms) >= limit_ms / 2);
    if (exchange->phase == PHASE_SENT && waits_for_body(exchange))
        return false;
    if (is_total && exchange->is_relayed_in) /* the route's timeout is not known here */
        return !is_upload_slow(exchange);
    return (!is_total && exchange->try_due_ms > now_ms) ||
           evidence_waited_ms(exchange) >= limit_ms / 2;
}

enum outcome evidence_outcome(const struct exchange *exchange, enum outcome outcome)
{
    const struct evidence_attempt attempt = {.upstream = exchange->upstream,
                                             .began_ms = exchange->attempt_ms,
                                             .was_reused = exchange->was_reused,
                                             .is_unprocessed = exchange->is_unprocessed};

    if (outcome == OUTCOME_SUCCESS || outcome == OUTCOME_ERROR_STATUS)
        return exchange->took_us == 0 || exchange->is_response_evidence ? outcome
                                                                        : OUTCOME_CANCELLED;
    if (outcome == OUTCOME_CANCELLED || exchange->has_local_error ||
        (outcome == OUTCOME_TIMEOUT && !is_timeout_evidence(exchange)))
        return OUTCOME_CANCELLED;
    if (outcome == OUTCOME_RESET &&
        (exchange->was_read_slowly || is_upload_slow(exchange) ||
         is_near_short_deadline(exchange, exchange->attempt_ms)))
        return OUTCOME_CANCELLED;
    return evidence_failure(exchange->worker, &attempt, outcome);
}

/* ---- responses ---- */

/* An upstream may report a timeout at once, if it knows that the deadline is too short. */
static bool reports_deadline(const struct exchange *exchange,
                             const struct http_message *message)
{
    if (message->status == 504 || message->status == 408 || message->status == 499)
        return true;
    const struct http_header *status =
        exchange->is_grpc ? message_find(message, SLICE("grpc-status"), NULL) : NULL;
    return status != NULL && slice_equal(status->value, SLICE("4")); /* DEADLINE_EXCEEDED */
}

void evidence_read_response(struct exchange *exchange, const struct http_message *message)
{
    const uint64_t began_ms = exchange->attempt_ms, took_ms = exchange->took_us / 1000;
    const bool is_distorted =
        stall_detect_distorts(&exchange->worker->stalls, began_ms, took_ms);
    const uint64_t sending_ms = upload_ms(exchange);

    exchange->is_response_evidence =
        !(evidence_is_deadline_short(exchange, began_ms) &&
          reports_deadline(exchange, message)) &&
        (message->status < 400 || !(is_distorted || is_upload_slow(exchange) ||
                                    is_near_short_deadline(exchange, began_ms)));
    exchange->is_latency_sample =
        exchange->is_response_evidence && !is_distorted &&
        (sending_ms <= NOTABLE_UPLOAD_MS || sending_ms <= took_ms / 2);
}
