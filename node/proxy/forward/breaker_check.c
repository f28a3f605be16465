/* A request that is admitted as a trial carries the trial's number to the end of its first
 * attempt. Any request may be a Service's trial, since the others are rejected. */
#include "node/proxy/forward/breaker_check.h"

#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/fallback.h"
#include "node/proxy/forward/peer_relay_out.h"
#include "resilience/breaker/observer.h"

static bool begin_extra_trial(struct exchange *exchange, struct health_slot *slot)
{
    const struct health_request request = breaker_track_request(exchange);

    if ((exchange->retries > 0 && !exchange->is_fallback) ||
        !extra_trial_begin(&exchange->extra_trial, exchange->worker->health_state, slot,
                           exchange->request_class, &request))
        return false;
    exchange->was_extra_trial = true;
    exchange->verdict = 0;
    exchange->reason_detail = (struct slice){0};
    return true;
}

/* Diverts or refuses the request. Returns true if it goes on as an extra trial instead,
 * which only a request with nowhere else to go does. */
static bool refuse(struct exchange *exchange, struct health_slot *slot, enum reason reason)
{
    static const struct slice words[HEALTH_STATE_BY_COUNT] = {
        [HEALTH_STATE_BY_CLUSTER] = SLICE("cluster"),
        [HEALTH_STATE_BY_NODE] = SLICE("node"),
        [HEALTH_STATE_BY_OPERATOR] = SLICE("operator")};

    exchange->verdict = health_slot_verdict(slot);
    exchange->reason_detail = words[health_slot_by(slot)];
    /* A breaker that an operator opened applies to all requests that reach this region. */
    if (reason == REASON_BREAKER_OPEN && health_slot_by(slot) != HEALTH_STATE_BY_OPERATOR) {
        enum peer_relay_out relay_out = peer_relay_out_take(exchange);
        if (relay_out == PEER_RELAY_OUT_TAKEN)
            return false;
        if (relay_out == PEER_RELAY_OUT_CLOSED)
            reason = REASON_REGION_PATH;
    }
    if (fallback_take(exchange, reason))
        return false;
    if (reason != REASON_PANIC_NONE && begin_extra_trial(exchange, slot))
        return true;
    exchange->retry_after_s =
        health_slot_retry_after_s(slot, worker_now_ms(exchange->worker));
    /* If an earlier attempt failed, its reason is more informative. */
    exchange_fail(exchange,
                  exchange->reason != REASON_NONE ? (enum reason)exchange->reason : reason);
    return false;
}

/* A ramp rejects nothing. A request beyond its share goes through another region if it
 * can, and is served here otherwise; ramp.c bounds the concurrency. The route's fallback
 * is an alternative only while the upstream may still be down. Returns false if the
 * request is rejected or diverted. */
static bool admit(struct exchange *exchange, struct health_slot *slot, uint64_t *ret_trial)
{
    const struct health_request request = breaker_track_request(exchange);

    if (health_slot_admit(slot, &request, ret_trial))
        return true;
    const uint32_t share = health_slot_share(slot);
    if (share == 0)
        return refuse(exchange, slot, REASON_BREAKER_OPEN);
    if (peer_relay_out_take(exchange) == PEER_RELAY_OUT_TAKEN)
        return false;
    return share > OBSERVER_SHARE_DOUBT || !fallback_take(exchange, REASON_BREAKER_OPEN);
}

bool breaker_check_decide(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;

    if (health_slot_is_panic(target->health_state) && target->panic == PANIC_NONE)
        return refuse(exchange, target->health_state, REASON_PANIC_NONE);
    /* A retry was already admitted, and is not sampled again. */
    bool is_repeated = exchange->retries > 0 && !exchange->is_fallback &&
                       health_slot_share(target->health_state) > 0;
    if (!is_repeated && !admit(exchange, target->health_state, &exchange->trial))
        return false;
    struct health_slot *route = breaker_track_route(exchange);
    if (route != NULL && (exchange->retries == 0 || exchange->is_fallback) &&
        !admit(exchange, route, &exchange->route_trial))
        return false;
    exchange->is_admitted = true;
    return true;
}
