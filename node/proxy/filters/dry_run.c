/* In the order of exchange_begin. Passwords are not tried: whoever may look could guess
 * them here, unseen by any ban. Rates and load are left out, being others a moment later.
 */
#include "node/proxy/filters/dry_run.h"

#include "model/kinds/kind_listener.h"
#include "node/proxy/attempt/affinity.h"
#include "node/proxy/filters/auth.h"
#include "node/proxy/filters/cors.h"
#include "node/proxy/filters/secret_headers.h"
#include "node/runtime_config/request_method.h"

static bool is_banned(const struct dry_run_result *observation)
{
    const struct plan *plan = observation->plan;
    const struct slice ip = observation->client_ip;

    return observation->banned != NULL && cidr_set_has_text(observation->banned->set, ip) &&
           !cidr_set_has_text(runtime_config_settings(observation->runtime)->never_ban,
                              ip) &&
           (plan == NULL ||
            !addresses_allow(plan->ban_exemptions, plan->ban_exemption_count, ip));
}

static bool is_denied(struct dry_run_result *observation)
{
    const struct plan *plan = observation->plan;

    if (observation->client_ip.size == 0) {
        for (uint32_t i = 0; i < plan->addresses_count; i++)
            dry_run_result_doubt(observation, plan->addresses[i]->name,
                                 "takes his address (--from)");
        return false;
    }
    const struct addresses_plan *refuses =
        addresses_refuse(plan->addresses, plan->addresses_count, observation->client_ip);
    if (refuses != NULL)
        observation->by = refuses->name;
    return refuses != NULL;
}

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

static enum reason refusal_of(struct dry_run_result *observation, bool is_http)
{
    const struct plan *plan = observation->plan;
    enum reason reason = REASON_NONE;

    if (has_regex_failed(observation))
        return REASON_REGEX_LIMIT;
    if (is_banned(observation))
        return REASON_BANNED;
    if (plan != NULL && is_http && has_invalid_method(observation))
        return REASON_BAD_REQUEST;
    if (plan != NULL && is_denied(observation))
        return REASON_ADDRESS_DENIED;
    if (plan == NULL || observation->is_preflight)
        return REASON_NONE;
    if (plan->guard != NULL)
        reason = is_http ? auth_dry_run(plan->guard, observation) : REASON_FORBIDDEN;
    if (reason == REASON_NONE && plan->maintenance != NULL &&
        !cidr_set_has_text(plan->maintenance->allow, observation->client_ip))
        return REASON_MAINTENANCE;
    if (reason != REASON_NONE || !is_http || plan->action != PLAN_PROXY)
        return reason;
    reason = secret_headers_refusal(plan, observation->query->message->method_name);
    return reason == REASON_NONE && has_rewrite_failed(observation) ? REASON_REGEX_LIMIT
                                                                    : reason;
}

void dry_run(struct dry_run_result *observation)
{
    const bool is_http = observation->query->listener->mode == LISTENER_HTTP;
    const struct plan *asked =
        is_http ? cors_preflight_plan(observation->runtime, observation->query) : NULL;

    observation->is_preflight = asked != NULL;
    if (asked != NULL)
        observation->plan = asked;
    if (observation->plan != NULL)
        observation->service = affinity_service_by_condition(
            observation->plan, is_http ? observation->query : NULL);
    const struct reason_text *text = reason_text(refusal_of(observation, is_http));
    observation->status = text->status;
    observation->reason = text->word;
}
