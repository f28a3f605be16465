/* The `addresses` policy: allows or denies a request by the client's address. It runs
 * before the other policies because it costs least. */
#include "node/proxy/exchange/filter.h"

static bool is_used(const struct plan *plan)
{
    return plan->policy->addresses_count > 0;
}

static enum filter_result check(struct filter_ctx *ctx, struct slice client_ip,
                                struct slice *ret_section)
{
    const struct addresses_plan *denies = addresses_find_denying(
        ctx->plan->policy->addresses, ctx->plan->policy->addresses_count, client_ip);

    if (denies == NULL)
        return FILTER_CONTINUE;
    *ret_section = denies->name;
    return filter_reject(ctx, REASON_ADDRESS_DENIED);
}

static enum filter_result on_request(struct filter_ctx *ctx)
{
    return check(ctx, ctx->vars->client_ip, &ctx->exchange->reason_detail);
}

static enum filter_result explain(struct filter_ctx *ctx)
{
    if (ctx->dry_run->client_ip.size > 0)
        return check(ctx, ctx->dry_run->client_ip, &ctx->dry_run->by);
    for (uint32_t i = 0; i < ctx->plan->policy->addresses_count; i++)
        dry_run_result_add_condition(ctx->dry_run, ctx->plan->policy->addresses[i]->name,
                                     "allows the client's address (--from)");
    return FILTER_CONTINUE;
}

const struct filter_type addresses_filter = {
    .name = "addresses",
    .stage = FILTER_STAGE_ROUTE,
    .tcp = FILTER_TCP_RUN,
    .is_used = is_used,
    .on_request = on_request,
    .explain = explain,
};
