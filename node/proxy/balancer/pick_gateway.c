/* Picks a relay gateway. There are few gateways, so all of them are compared. */
#include "node/proxy/balancer/pick_gateway.h"

#include "node/proxy/exchange/auth_pin.h"

static bool was_tried(const struct exchange *exchange, uint32_t index)
{
    for (uint32_t i = 0; i < exchange->tried_count; i++)
        if (exchange->tried[i] == index)
            return true;
    return false;
}

#define FAILURE_US 4000000.0 /* the cost of a gateway that always fails */

/* The expected latency, weighted by how busy the gateway is. */
static double cost_of(const struct worker_config_service *relay, uint32_t index,
                      uint64_t now_us)
{
    const struct target_service *target = relay->target;
    uint32_t spare = health_slot_share(target->endpoints[index].health_state);
    const struct endpoint_live *live = relay->lives[index];

    return (1 + endpoint_live_cost(live, now_us, target->ewma_decay_ms) +
            endpoint_live_failures(live, now_us, target->ewma_decay_ms) * FAILURE_US) *
           HEALTH_STATE_ALL / spare;
}

/* Whether the breakers of the Service and of the request's route are closed in `region`. */
static bool is_healthy_in(const struct exchange *exchange,
                          const struct target_service *service, unsigned region)
{
    const struct health_slot *route = plan_route_health_state(exchange->plan, service);

    return health_slot_is_well_in(service->health_state, region) &&
           (route == NULL || health_slot_is_well_in(route, region));
}

uint32_t pick_gateway(const struct exchange *exchange, const struct target_service *service,
                      uint64_t now_us)
{
    const struct worker_config_service *relay = exchange->worker_config->relay;
    const struct runtime_config_relay *relay_config =
        runtime_config_relay(exchange->worker_config->runtime);
    const uint32_t pinned = auth_pin_endpoint(exchange, relay);
    uint32_t best = BALANCE_NONE;
    double least = 0;

    for (uint32_t i = 0; i < relay->target->endpoint_count; i++) {
        unsigned region = relay_config->regions[i];
        uint32_t spare = health_slot_share(relay->target->endpoints[i].health_state);
        if (was_tried(exchange, i) || spare == 0 ||
            (exchange->is_surplus && spare < PICK_GATEWAY_SURPLUS_SPARE) ||
            (region != RELAY_HERE && service->is_strictly_local) ||
            (region == RELAY_HERE ? !exchange->is_surplus
                                  : !is_healthy_in(exchange, service, region)))
            continue;
        if (i == pinned)
            return i;
        /* The least busy gateway gets the requests that this node would shed. */
        double cost =
            exchange->is_surplus ? HEALTH_STATE_ALL - spare : cost_of(relay, i, now_us);
        if (best == BALANCE_NONE || cost < least) {
            best = i;
            least = cost;
        }
    }
    return best;
}

bool pick_gateway_is_healthy_elsewhere(const struct exchange *exchange)
{
    const struct runtime_config_relay *relay_config =
        runtime_config_relay(exchange->worker_config->runtime);

    if (exchange->service->target->is_strictly_local)
        return false;
    for (uint32_t i = 0; i < relay_config->service.endpoint_count; i++)
        if (relay_config->regions[i] != RELAY_HERE &&
            is_healthy_in(exchange, exchange->service->target, relay_config->regions[i]))
            return true;
    return false;
}
