/* In the order of exchange_begin. Passwords are not tried: whoever may look could guess
 * them here, unseen by any ban. Rates and load are left out, being others a moment later.
 */
#include "node/proxy/filters/foresee.h"

#include "model/kinds/kind_listener.h"
#include "node/proxy/attempt/affinity.h"
#include "node/proxy/filters/cors.h"
#include "node/proxy/filters/guard.h"
#include "node/proxy/filters/secret_headers.h"
#include "node/snapshot/request_method.h"

static bool is_banned(const struct foresight *sight)
{
    const struct plan *plan = sight->plan;
    const struct slice ip = sight->client_ip;

    return sight->banned != NULL && cidr_set_has_text(sight->banned->set, ip) &&
           !cidr_set_has_text(snapshot_settings(sight->snapshot)->never_ban, ip) &&
           (plan == NULL ||
            !addresses_allow(plan->ban_exemptions, plan->ban_exemption_count, ip));
}

static bool is_denied(struct foresight *sight)
{
    const struct plan *plan = sight->plan;

    if (sight->client_ip.size == 0) {
        for (uint32_t i = 0; i < plan->addresses_count; i++)
            foresight_doubt(sight, plan->addresses[i]->name, "takes his address (--from)");
        return false;
    }
    const struct addresses_plan *refuses =
        addresses_refuse(plan->addresses, plan->addresses_count, sight->client_ip);
    if (refuses != NULL)
        sight->by = refuses->name;
    return refuses != NULL;
}

static bool has_regex_failed(struct foresight *sight)
{
    if (!match_state_has_failed(sight->query->state))
        return false;
    sight->by = match_state_failure(sight->query->state, sight->arena);
    return true;
}

static bool has_invalid_method(struct foresight *sight)
{
    struct route_query query = *sight->query;

    if (request_method_settle(&query, sight->plan, sight->arena) != GW_MALFORMED)
        return false;
    sight->by = SLICE("the method, which must be in upper case");
    return true;
}

static bool has_rewrite_failed(struct foresight *sight)
{
    struct template_vars vars = {
        .snapshot = sight->snapshot, .plan = sight->plan, .query = sight->query};

    plan_rewrite_target(sight->plan, &vars, sight->arena);
    return has_regex_failed(sight);
}

static enum reason refusal_of(struct foresight *sight, bool is_http)
{
    const struct plan *plan = sight->plan;
    enum reason reason = REASON_NONE;

    if (has_regex_failed(sight))
        return REASON_REGEX_LIMIT;
    if (is_banned(sight))
        return REASON_BANNED;
    if (plan != NULL && is_http && has_invalid_method(sight))
        return REASON_BAD_REQUEST;
    if (plan != NULL && is_denied(sight))
        return REASON_ADDRESS_DENIED;
    if (plan == NULL || sight->is_preflight)
        return REASON_NONE;
    if (plan->guard != NULL)
        reason = is_http ? guard_foresee(plan->guard, sight) : REASON_FORBIDDEN;
    if (reason == REASON_NONE && plan->maintenance != NULL &&
        !cidr_set_has_text(plan->maintenance->allow, sight->client_ip))
        return REASON_MAINTENANCE;
    if (reason != REASON_NONE || !is_http || plan->action != PLAN_PROXY)
        return reason;
    reason = secret_headers_refusal(plan, sight->query->message->method_name);
    return reason == REASON_NONE && has_rewrite_failed(sight) ? REASON_REGEX_LIMIT : reason;
}

void foresee(struct foresight *sight)
{
    const bool is_http = sight->query->listener->mode == LISTENER_HTTP;
    const struct plan *asked =
        is_http ? cors_preflight_plan(sight->snapshot, sight->query) : NULL;

    sight->is_preflight = asked != NULL;
    if (asked != NULL)
        sight->plan = asked;
    if (sight->plan != NULL)
        sight->service =
            affinity_service_by_condition(sight->plan, is_http ? sight->query : NULL);
    const struct reason_text *text = reason_text(refusal_of(sight, is_http));
    sight->status = text->status;
    sight->reason = text->word;
}
