/* A Route's `maintenance`: rejects all clients but those of its `allow` list. */
#include "node/proxy/exchange/filter.h"

static bool is_used(const struct plan *plan)
{
    return plan->options->maintenance != NULL;
}

static enum filter_result on_request(struct filter_ctx *ctx)
{
    const struct plan_maintenance *maintenance = ctx->plan->options->maintenance;

    if (cidr_set_has_text(maintenance->allow, ctx->vars->client_ip))
        return FILTER_CONTINUE;
    ctx->exchange->retry_after_s = maintenance->retry_after_s;
    return filter_reject(ctx, REASON_MAINTENANCE);
}

static enum filter_result explain(struct filter_ctx *ctx)
{
    return cidr_set_has_text(ctx->plan->options->maintenance->allow,
                             ctx->dry_run->client_ip)
               ? FILTER_CONTINUE
               : filter_reject(ctx, REASON_MAINTENANCE);
}

const struct filter_type maintenance_filter = {
    .name = "maintenance",
    .stage = FILTER_STAGE_LIMITS,
    .tcp = FILTER_TCP_RUN,
    .is_used = is_used,
    .on_request = on_request,
    .explain = explain,
};
