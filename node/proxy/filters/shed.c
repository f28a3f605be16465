/* Load shedding: rejects requests of low importance while the node is overloaded or the
 * region is over its capacity. worker/overload.h measures the load. */
#include "node/proxy/exchange/filter.h"
#include "node/proxy/forward/peer_relay_out.h"
#include "node/runtime_config/lookup.h"

static bool authenticates(const struct plan *plan)
{
    const struct plan_auth *auth = plan->policy->auth;

    return auth != NULL && auth->auth != NULL;
}

/* If Consumers have an importance of their own, authentication runs first, even under load.
 */
static bool depends_on_consumer(const struct filter_ctx *ctx)
{
    return authenticates(ctx->plan) &&
           consumers_have_tiers(lookup_consumers(ctx->exchange->worker_config->runtime));
}

/* A request that this node would shed may be relayed to a less loaded node. */
static enum filter_result check_node(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    struct worker *worker = exchange->worker;
    struct shedding *shedding = &worker->overload.shedding;

    if (shedding->level == 0 || shedding_admits(shedding, exchange->tier, &worker->rng))
        return FILTER_CONTINUE;
    exchange->is_surplus = peer_relay_out_has_capacity(exchange);
    if (exchange->is_surplus)
        return FILTER_CONTINUE;
    exchange_count_shed(exchange);
    return filter_reject(ctx, REASON_SHED);
}

static enum filter_result check_region(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    struct worker *worker = exchange->worker;
    struct shedding_ration *ration = &worker->overload.ration;

    if (ration->excess == 0 || shedding_ration_admits(ration, exchange->tier, &worker->rng))
        return FILTER_CONTINUE;
    exchange_count_shed(exchange);
    return filter_reject(ctx, REASON_SHED);
}

/* A TCP connection has no Consumer and no limits, so it gets both checks here. */
static enum filter_result check_early(struct filter_ctx *ctx)
{
    if (ctx->is_tcp)
        return check_node(ctx) == FILTER_CONTINUE ? check_region(ctx) : FILTER_REJECT;
    return depends_on_consumer(ctx) ? FILTER_CONTINUE : check_node(ctx);
}

static enum filter_result check_authenticated(struct filter_ctx *ctx)
{
    return depends_on_consumer(ctx) ? check_node(ctx) : FILTER_CONTINUE;
}

const struct filter_type shed_filter = {
    .name = "shed",
    .stage = FILTER_STAGE_AUTH,
    .tcp = FILTER_TCP_RUN,
    .on_request = check_early,
};

const struct filter_type shed_by_consumer_filter = {
    .name = "shed by consumer",
    .stage = FILTER_STAGE_AUTH,
    .tcp = FILTER_TCP_SKIP,
    .is_used = authenticates,
    .on_request = check_authenticated,
};

/* After all other checks: a shed request counts as load, which a rejected one must not. */
const struct filter_type region_shed_filter = {
    .name = "ration",
    .stage = FILTER_STAGE_LIMITS,
    .tcp = FILTER_TCP_SKIP,
    .on_request = check_region,
};
