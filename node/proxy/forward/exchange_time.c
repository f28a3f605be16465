/* Progress only stores a time in `active_ms`. The timer is not moved; when it fires early
 * it is set again. The kernel is asked only when a limit appears to have passed. */
#include "node/proxy/forward/exchange_time.h"

#include "node/proxy/balancer/hang.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/hedge.h"
#include "node/proxy/forward/tunnel.h"
#include "node/proxy/forward/upload.h"
#include "node/proxy/upstream/upstream.h"

/* The gateway that a request is relayed to must time out first: only it can count the
 * failure against the endpoint. */
#define RELAY_MARGIN_MS 1000u
/* How often a request that a fault point holds checks whether the fault has ended. */
#define HOLE_POLL_MS 200u

static bool awaits_headers(const struct exchange *exchange)
{
    return exchange->body_done &&
           (exchange->phase == PHASE_SENT || exchange->phase == PHASE_HOLE);
}

static uint64_t hang_due_ms(const struct exchange *exchange)
{
    return exchange->hang.due_ms != 0 &&
                   (exchange->phase == PHASE_SENT || exchange->phase == PHASE_HOLE)
               ? exchange->hang.due_ms
               : UINT64_MAX;
}

/* When the exchange will have been without progress for too long; UINT64_MAX: never. */
static uint64_t progress_due_ms(const struct exchange *exchange)
{
    uint64_t limit_ms = 0;

    if (exchange->phase == PHASE_PAUSED)
        return UINT64_MAX;
    if (awaits_headers(exchange)) {
        limit_ms = exchange->header_timeout_ms;
        if (limit_ms > 0 && exchange_is_relayed_out(exchange))
            limit_ms += RELAY_MARGIN_MS;
    } else if (exchange->phase == PHASE_UPLOAD) {
        limit_ms = upload_idle_ms(exchange);
    } else if (exchange->phase == PHASE_RELAY || !exchange->body_done) {
        limit_ms = exchange->idle_ms;
    }
    return limit_ms == 0 ? UINT64_MAX : exchange->active_ms + limit_ms;
}

void exchange_rearm(struct exchange *exchange)
{
    uint64_t due_ms = exchange->total_due_ms;
    if (exchange->phase == PHASE_FLUSH) { /* the client's write stall timer applies */
        deadline_set(&exchange->deadline, due_ms);
        return;
    }
    if (exchange->phase < PHASE_RELAY && exchange->try_due_ms < due_ms)
        due_ms = exchange->try_due_ms;
    if (exchange->phase >= PHASE_RESOLVE && exchange->phase <= PHASE_SENT &&
        exchange->hedge_due_ms < due_ms)
        due_ms = exchange->hedge_due_ms;
    if (hang_due_ms(exchange) < due_ms)
        due_ms = hang_due_ms(exchange);
    if (exchange->phase == PHASE_HOLE &&
        worker_now_ms(exchange->worker) + HOLE_POLL_MS < due_ms)
        due_ms = worker_now_ms(exchange->worker) + HOLE_POLL_MS;
    const uint64_t progress_ms = progress_due_ms(exchange);
    deadline_set(&exchange->deadline, progress_ms < due_ms ? progress_ms : due_ms);
}

static void note_progress(struct exchange *exchange, uint64_t at_ms)
{
    if (at_ms > exchange->active_ms)
        exchange->active_ms = at_ms;
}

/* Bytes that left a socket buffer are progress, although they cause no event. Time in which
 * the gateway does not read is not silence; `writeStall` limits a slow client. */
static bool is_stalled(struct exchange *exchange, uint64_t now_ms)
{
    struct downstream *downstream = exchange->downstream;

    if (progress_due_ms(exchange) > now_ms)
        return false;
    if (!awaits_headers(exchange) &&
        ((downstream_is_writing(downstream) && exchange->phase != PHASE_UPLOAD) ||
         (!exchange->body_done && conn_is_held(downstream->peer->conn))))
        note_progress(exchange, now_ms);
    if (exchange->upstream != NULL && exchange->upstream->is_connected)
        note_progress(exchange, upstream_progress_ms(exchange->upstream, now_ms));
    if (exchange->phase == PHASE_TUNNEL)
        note_progress(exchange, conn_delivered_ms(downstream->peer->conn, now_ms));
    return progress_due_ms(exchange) <= now_ms;
}

/* If the client is blocked, it is the upstream that does not read the body. */
static bool waits_for_client(const struct exchange *exchange)
{
    return !exchange->body_done && exchange->phase != PHASE_RELAY &&
           !exchange->downstream->is_blocked && !exchange->expects;
}

static void end_at_deadline(struct exchange *exchange)
{
    enum reason reason = exchange->endpoint != NULL && !waits_for_client(exchange)
                             ? REASON_UPSTREAM_TIMEOUT
                             : REASON_REQUEST_TIMEOUT;

    if (exchange->phase == PHASE_CONNECT || exchange->phase == PHASE_RESOLVE)
        reason = REASON_UPSTREAM_CONNECT;
    attempt_time_out(exchange);
    exchange_fail(exchange, reason);
}

static void end_stalled(struct exchange *exchange)
{
    if (exchange->phase == PHASE_TUNNEL) {
        tunnel_expire(exchange);
    } else if (exchange->phase == PHASE_UPLOAD) {
        upload_stalled(exchange);
    } else if (awaits_headers(exchange)) {
        attempt_fail(exchange, OUTCOME_TIMEOUT); /* a hedge or a retry may follow */
    } else if (waits_for_client(exchange)) {
        attempt_cancel(exchange);
        exchange_fail(exchange, REASON_REQUEST_TIMEOUT);
    } else {
        attempt_time_out(exchange);
        exchange_fail(exchange, REASON_UPSTREAM_TIMEOUT);
    }
}

/* The endpoint never got the request. Ending it now lets a drill's report count it. */
static bool has_outlived_hole(const struct exchange *exchange, uint64_t now_ms)
{
    const struct target_service *target = exchange->service->target;

    return !health_slot_is_hole(target->endpoints[exchange->endpoint_index].health_state,
                                now_ms);
}

void exchange_time_due(struct deadline *deadline, uint64_t now_ms)
{
    struct exchange *exchange = container_of(deadline, struct exchange, deadline);

    if (exchange->phase == PHASE_FREE)
        return;
    if (exchange->phase == PHASE_PAUSED &&
        (exchange->try_due_ms <= now_ms || exchange->total_due_ms <= now_ms)) {
        exchange_resume(exchange); /* after filter_pause_for() */
    } else if (exchange->total_due_ms <= now_ms) {
        end_at_deadline(exchange);
    } else if (exchange->phase < PHASE_RELAY && exchange->try_due_ms <= now_ms) {
        attempt_due(exchange);
    } else if (exchange->phase == PHASE_HOLE && has_outlived_hole(exchange, now_ms)) {
        attempt_cancel(exchange);
        exchange_fail(exchange, REASON_UPSTREAM_TIMEOUT);
    } else if (hedge_is_due(exchange, now_ms)) {
        hedge_start(exchange);
        exchange_rearm(exchange);
    } else if (is_stalled(exchange, now_ms)) {
        end_stalled(exchange);
    } else {
        const uint32_t index =
            hang_due_ms(exchange) <= now_ms ? hang_check(exchange, now_ms) : BALANCE_NONE;
        if (index != BALANCE_NONE)
            hedge_resend(exchange, index);
        exchange_rearm(exchange);
    }
}

/* The timer may fire at its old time, and is then set again. */
void exchange_time_postpone(struct deadline *deadline, uint64_t by_ms)
{
    struct exchange *exchange = container_of(deadline, struct exchange, deadline);

    if (exchange->phase == PHASE_FREE)
        return;
    const uint64_t now_ms = worker_now_ms(exchange->worker);
    if (!exchange->has_client_deadline && exchange->total_due_ms != exchange->grpc_due_ms) {
        exchange->total_due_ms = deadline_later(exchange->total_due_ms, by_ms);
        if (exchange->total_due_ms > exchange->grpc_due_ms)
            exchange->total_due_ms = exchange->grpc_due_ms;
    }
    if (exchange->phase != PHASE_WAIT) /* a retry need not wait longer */
        exchange->try_due_ms = deadline_later(exchange->try_due_ms, by_ms);
    exchange->connect_due_ms = deadline_later(exchange->connect_due_ms, by_ms);
    exchange->hedge_due_ms = deadline_later(exchange->hedge_due_ms, by_ms);
    if (exchange->claim.wait_due_ms != 0)
        exchange->claim.wait_due_ms += by_ms;
    exchange->active_ms += by_ms;
    if (exchange->active_ms > now_ms)
        exchange->active_ms = now_ms;
}
