#include "node/proxy/exchange/header_alias.h"

#include "http/fields.h"
#include "node/proxy/exchange/identity_headers.h"
#include "node/runtime_config/router/router.h"

/* How a request's header name relates to configured ones; a set of bits. */
enum { SAME = 1, ALIAS = 2 };

static unsigned compare(struct slice name, struct slice configured)
{
    if (name.size != configured.size || !fields_same_cgi_name(name, configured))
        return 0;
    return slice_equal_nocase(name, configured) ? SAME : ALIAS;
}

static unsigned compare_auth(const struct auth_plan *auth, struct slice name)
{
    unsigned found = auth->api_key != NULL ? compare(name, auth->api_key->header) : 0;

    for (uint32_t i = 0; auth->jwt != NULL && i < auth->jwt->place_count; i++)
        if (!auth->jwt->places[i].is_query)
            found |= compare(name, auth->jwt->places[i].name);
    for (uint32_t i = 0; auth->forward != NULL && i < auth->forward->send.count; i++)
        found |= compare(name, auth->forward->send.items[i]);
    return found;
}

static unsigned compare_checked(const struct plan *plan, struct slice name)
{
    unsigned found = 0;

    if (plan->policy->auth != NULL && plan->policy->auth->auth != NULL)
        found = compare_auth(plan->policy->auth->auth, name);
    for (uint32_t i = 0; i < plan->policy->rate_limit_count; i++)
        found |= compare(name, plan->policy->rate_limits[i].header);
    for (uint32_t i = 0; i < plan->policy->in_flight_count; i++)
        found |= compare(name, plan->policy->in_flight[i].who.header);
    return found;
}

static bool has_unusual_punctuation(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] != '-' && fields_same_cgi_name(slice_sub(name, i, 1), SLICE("-")))
            return true;
    return false;
}

static unsigned compare_conditions(const struct exchange *exchange, struct slice name)
{
    const struct match_state *state = &exchange->match;
    const struct router_route *route = exchange->plan->match;
    unsigned found = 0;

    if (state->aliased_count > MATCH_STATE_ALIASES && has_unusual_punctuation(name))
        found = ALIAS;
    for (uint32_t i = 0; i < state->aliased_count && i < MATCH_STATE_ALIASES; i++)
        found |= compare(name, *state->aliased[i]) & ALIAS;
    for (uint32_t i = 0; route != NULL && i < route->details->conditions.header_count; i++)
        found |= compare(name, route->details->conditions.headers[i].name) & SAME;
    return found;
}

bool header_alias_is_dropped(const struct exchange *exchange, struct slice name)
{
    const struct plan *plan = exchange->plan;

    /* An identity header that is still there was added by authentication. */
    for (uint32_t i = 0; i < plan->policy->request_header_count; i++)
        if (!plan->policy->request_headers[i].add &&
            compare(name, plan->policy->request_headers[i].name) == ALIAS)
            return !identity_headers_is_ours(exchange, name);
    /* A spelling that the route itself reads has been checked. */
    return (compare_checked(plan, name) | compare_conditions(exchange, name)) == ALIAS &&
           !identity_headers_is_ours(exchange, name);
}

bool header_alias_is_checked(const struct plan *plan, struct slice name)
{
    return compare_checked(plan, name) != 0;
}
