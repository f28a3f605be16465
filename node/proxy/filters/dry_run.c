/* Runs the `explain` hooks of a route's filter chain. Passwords are not tried: a user with
 * read access could guess them here, unseen by any ban. Rate limits and load shedding are
 * left out, because their state changes from one moment to the next. */
#include "node/proxy/filters/dry_run.h"

#include "model/kinds/kind_listener.h"
#include "node/proxy/exchange/affinity.h"
#include "node/proxy/exchange/filter.h"
#include "node/runtime_config/request_method.h"

static bool has_regex_failed(struct dry_run_result *prediction)
{
    if (!match_state_has_failed(prediction->query->state))
        return false;
    prediction->by = match_state_failure(prediction->query->state, prediction->arena);
    return true;
}

static bool has_invalid_method(struct dry_run_result *prediction)
{
    struct route_query query = *prediction->query;

    if (request_method_normalize(&query, prediction->plan, prediction->arena) !=
        GW_MALFORMED)
        return false;
    prediction->by = SLICE("the method, which must be in upper case");
    return true;
}

static bool has_rewrite_failed(struct dry_run_result *prediction)
{
    struct template_vars vars = {.runtime = prediction->runtime,
                                 .plan = prediction->plan,
                                 .query = prediction->query};

    plan_rewrite_target(prediction->plan, &vars, prediction->arena);
    return has_regex_failed(prediction);
}

static enum filter_result predict(struct filter_ctx *ctx)
{
    struct dry_run_result *prediction = ctx->dry_run;
    const struct plan *plan = ctx->plan;
    const struct filter_chain *chain =
        plan != NULL ? plan->filters : runtime_config_unrouted_filters(prediction->runtime);

    if (has_regex_failed(prediction))
        return filter_reject(ctx, REASON_REGEX_LIMIT);
    enum filter_result result =
        filter_chain_explain(ctx, chain, FILTER_STAGE_CLIENT, FILTER_STAGE_CLIENT);
    if (result != FILTER_CONTINUE || plan == NULL)
        return result;
    if (!ctx->is_tcp && has_invalid_method(prediction))
        return filter_reject(ctx, REASON_BAD_REQUEST);
    const bool is_proxied = plan->action == PLAN_PROXY;
    result =
        filter_chain_explain(ctx, chain, FILTER_STAGE_ROUTE,
                             is_proxied ? FILTER_STAGE_UPSTREAM : FILTER_STAGE_TRAFFIC);
    if (result == FILTER_CONTINUE && is_proxied && !ctx->is_tcp &&
        has_rewrite_failed(prediction))
        return filter_reject(ctx, REASON_REGEX_LIMIT);
    return result;
}

void dry_run(struct dry_run_result *prediction)
{
    const bool is_http = prediction->query->listener->mode == LISTENER_HTTP;
    const struct plan *announced =
        is_http ? runtime_config_preflight_plan(prediction->runtime, prediction->query)
                : NULL;

    prediction->is_preflight = announced != NULL;
    if (announced != NULL)
        prediction->plan = announced;
    if (prediction->plan != NULL)
        prediction->service = affinity_service_by_condition(
            prediction->plan, is_http ? prediction->query : NULL);
    struct filter_ctx ctx = {.dry_run = prediction,
                             .plan = prediction->plan,
                             .is_tcp = !is_http,
                             .is_preflight = prediction->is_preflight};
    const struct reason_text *text =
        reason_text(predict(&ctx) == FILTER_REJECT ? ctx.reason : REASON_NONE);
    prediction->status = ctx.status != 0 ? ctx.status : text->status;
    prediction->reason = text->word;
}
