/* Waiting requests poll instead of joining the bulkhead's queue, whose limits and
 * preemption reject requests. Workers read the count without reserving a slot, so each may
 * exceed the bound by one. */
#include "node/proxy/forward/ramp.h"

#include "base/time.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"

#define IN_FLIGHT_BASE 1024 /* stands in for a bulkhead that is not configured */
#define IN_FLIGHT_MIN  100
#define WAIT_MS        1000
#define POLL_MS        10

/* A configured bulkhead counts the requests of all routes, so it cannot bound one route. */
static uint32_t share_of(const struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;
    const struct health_slot *route =
        target->bulkhead.in_flight == 0 ? breaker_track_route(exchange) : NULL;
    const uint32_t share = health_slot_share(target->health_state);

    return route != NULL && health_slot_share(route) < share ? health_slot_share(route)
                                                             : share;
}

bool ramp_applies(const struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;

    if (health_slot_is_unrestricted(target->health_state) && exchange->ramp_due_ms == 0)
        return false;
    return target->concurrency.most == 0 &&
           (exchange->ramp_due_ms != 0 || share_of(exchange) < HEALTH_STATE_ALL);
}

/* UINT32_MAX: none. When the ramp has ended, the waiting requests still take only free
 * slots, because all at once they could overflow the bulkhead's queue. */
static uint32_t bound_of(const struct exchange *exchange)
{
    const uint32_t limit = exchange->service->target->bulkhead.in_flight;
    const uint32_t share = share_of(exchange);
    const uint32_t part = (uint32_t)((uint64_t)(limit > 0 ? limit : IN_FLIGHT_BASE) *
                                     share / HEALTH_STATE_ALL);

    if (limit > 0 && limit <= IN_FLIGHT_MIN)
        return UINT32_MAX;
    if (share == HEALTH_STATE_ALL)
        return limit > 0 ? limit : UINT32_MAX;
    return part > IN_FLIGHT_MIN ? part : IN_FLIGHT_MIN;
}

/* Most of the request's timeout must be left for the upstream. */
static uint64_t longest_wait_ms(const struct exchange *exchange, uint64_t now_ms)
{
    const uint64_t left_ms =
        exchange->total_due_ms > now_ms ? exchange->total_due_ms - now_ms : 0;

    return left_ms / 4 < WAIT_MS ? left_ms / 4 : WAIT_MS;
}

bool ramp_delays(struct exchange *exchange)
{
    const struct bulkhead_state_node *node = exchange->service->live->bulkhead.node;
    const uint64_t now_ms = worker_now_ms(exchange->worker);

    if (breaker_track_is_trial(exchange) ||
        atomic_load(&node->bulkhead.in_flight) < bound_of(exchange))
        return false;
    if (exchange->ramp_due_ms == 0)
        exchange->ramp_due_ms = now_ms + longest_wait_ms(exchange, now_ms);
    if (now_ms >= exchange->ramp_due_ms)
        return false;
    exchange->phase = PHASE_QUEUE;
    exchange->waits_since_us = time_monotonic_us();
    exchange->try_due_ms = worker_deadline_after(exchange->worker, POLL_MS);
    exchange_rearm(exchange);
    return true;
}

void ramp_resume(struct exchange *exchange)
{
    exchange->waited_us += time_monotonic_us() - exchange->waits_since_us;
    exchange->try_due_ms = UINT64_MAX;
    /* The request was admitted, and is checked again only if a breaker has opened since. */
    exchange->is_admitted = share_of(exchange) > 0;
    bulkhead_queue_enter(exchange);
}
