/* Places stand in the exchange's arena, as many as were taken. */
#include "node/proxy/filters/in_flight.h"

#include "node/proxy/filters/rate_limit.h"

bool in_flight_enter(struct exchange *exchange, const struct template_vars *vars)
{
    const struct plan *plan = exchange->plan;

    if (plan->in_flight_count == 0)
        return true;
    exchange->crowd_places = arena_alloc(
        &exchange->arena, plan->in_flight_count * sizeof(in_flight_table_place *));
    if (exchange->crowd_places == NULL)
        return true; /* no memory to count in is no reason to refuse everybody */
    for (uint32_t i = 0; i < plan->in_flight_count; i++) {
        const struct in_flight_plan *limit = &plan->in_flight[i];
        if (!in_flight_table_enter(&exchange->worker->shared_counters->crowd,
                                   rate_key(&limit->who, exchange, vars), limit->most,
                                   &exchange->crowd_places[i])) {
            in_flight_leave(exchange);
            return false;
        }
        exchange->crowd_count++;
    }
    return true;
}

void in_flight_leave(struct exchange *exchange)
{
    while (exchange->crowd_count > 0)
        in_flight_table_leave(exchange->crowd_places[--exchange->crowd_count]);
}
