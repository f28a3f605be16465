/* Runs the `explain` hooks of a route's filter chain. Passwords are not tried: a user with
 * read access could guess them here, unseen by any ban. Rate limits and load shedding are
 * left out, because their state changes from one moment to the next. */
#include "node/proxy/filters/dry_run.h"

#include "model/kinds/kind_listener.h"
#include "node/proxy/exchange/affinity.h"
#include "node/proxy/exchange/filter.h"
#include "node/runtime_config/request_method.h"

static bool has_regex_failed(struct dry_run_result *observation)
{
    if (!match_state_has_failed(observation->query->state))
        return false;
    observation->by = match_state_failure(observation->query->state, observation->arena);
    return true;
}

static bool has_invalid_method(struct dry_run_result *observation)
{
    struct route_query query = *observation->query;

    if (request_method_settle(&query, observation->plan, observation->arena) !=
        GW_MALFORMED)
        return false;
    observation->by = SLICE("the method, which must be in upper case");
    return true;
}

static bool has_rewrite_failed(struct dry_run_result *observation)
{
    struct template_vars vars = {.runtime = observation->runtime,
                                 .plan = observation->plan,
                                 .query = observation->query};

    plan_rewrite_target(observation->plan, &vars, observation->arena);
    return has_regex_failed(observation);
}

static enum filter_result predict(struct filter_ctx *ctx)
{
    struct dry_run_result *observation = ctx->dry_run;
    const struct plan *plan = ctx->plan;
    const struct filter_chain *chain =
        plan != NULL ? plan->filters
                     : runtime_config_unrouted_filters(observation->runtime);

    if (has_regex_failed(observation))
        return filter_reject(ctx, REASON_REGEX_LIMIT);
    enum filter_result result =
        filter_chain_explain(ctx, chain, FILTER_STAGE_CLIENT, FILTER_STAGE_CLIENT);
    if (result != FILTER_CONTINUE || plan == NULL)
        return result;
    if (!ctx->is_tcp && has_invalid_method(observation))
        return filter_reject(ctx, REASON_BAD_REQUEST);
    const bool is_proxied = plan->action == PLAN_PROXY;
    result =
        filter_chain_explain(ctx, chain, FILTER_STAGE_ROUTE,
                             is_proxied ? FILTER_STAGE_UPSTREAM : FILTER_STAGE_TRAFFIC);
    if (result == FILTER_CONTINUE && is_proxied && !ctx->is_tcp &&
        has_rewrite_failed(observation))
        return filter_reject(ctx, REASON_REGEX_LIMIT);
    return result;
}

void dry_run(struct dry_run_result *observation)
{
    const bool is_http = observation->query->listener->mode == LISTENER_HTTP;
    const struct plan *asked =
        is_http ? runtime_config_preflight_plan(observation->runtime, observation->query)
                : NULL;

    observation->is_preflight = asked != NULL;
    if (asked != NULL)
        observation->plan = asked;
    if (observation->plan != NULL)
        observation->service = affinity_service_by_condition(
            observation->plan, is_http ? observation->query : NULL);
    struct filter_ctx ctx = {.dry_run = observation,
                             .plan = observation->plan,
                             .is_tcp = !is_http,
                             .is_preflight = observation->is_preflight};
    const struct reason_text *text =
        reason_text(predict(&ctx) == FILTER_REJECT ? ctx.reason : REASON_NONE);
    observation->status = ctx.status != 0 ? ctx.status : text->status;
    observation->reason = text->word;
}
