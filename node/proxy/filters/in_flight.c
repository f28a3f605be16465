/* A request takes one slot for each of the route's limits, or none at all. */
#include "node/proxy/filters/in_flight.h"

#include "node/proxy/exchange/filter.h"
#include "node/proxy/filters/rate_limit.h"

struct in_flight_state {
    in_flight_table_place **slots; /* in the exchange's arena */
    uint32_t count;
};

static void leave(struct in_flight_state *state)
{
    while (state != NULL && state->count > 0)
        in_flight_table_leave(state->slots[--state->count]);
}

static enum filter_result on_request(struct filter_ctx *ctx)
{
    struct in_flight_state *state = ctx->state;
    struct exchange *exchange = ctx->exchange;
    const struct plan *plan = ctx->plan;

    leave(state); /* the stage runs again after a pause */
    if (state->slots == NULL)
        state->slots = arena_alloc(&exchange->arena, plan->policy->in_flight_count *
                                                         sizeof(in_flight_table_place *));
    if (state->slots == NULL)
        return FILTER_CONTINUE; /* a lack of memory must not reject every client */
    for (uint32_t i = 0; i < plan->policy->in_flight_count; i++) {
        const struct in_flight_plan *limit = &plan->policy->in_flight[i];
        if (!in_flight_table_enter(&exchange->worker->shared_counters->in_flight,
                                   rate_limit_request_key(&limit->who, exchange, ctx->vars),
                                   limit->most, &state->slots[i])) {
            leave(state);
            return filter_reject(ctx, REASON_IN_FLIGHT_LIMIT);
        }
        state->count++;
    }
    return FILTER_CONTINUE;
}

static void on_release(struct filter_ctx *ctx)
{
    leave(ctx->state);
}

static bool is_used(const struct plan *plan)
{
    return plan->policy->in_flight_count > 0;
}

const struct filter_type in_flight_filter = {
    .name = "inFlight",
    .stage = FILTER_STAGE_LIMITS,
    .tcp = FILTER_TCP_SKIP,
    .state_size = sizeof(struct in_flight_state),
    .is_used = is_used,
    .on_request = on_request,
    .on_release = on_release,
};

void in_flight_leave(struct exchange *exchange)
{
    leave(filter_state(exchange, &in_flight_filter));
}
