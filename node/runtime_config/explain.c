/* Explains why a request matches its route and not the similar ones. The router finds the
 * winner. A linear scan then lists up to 64 other routes in this order: those that match
 * host and path but fail a condition or are outranked; those that match the host; and, if
 * there is no winner, those that match only the path. */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdio.h>

static const char *condition_words(const struct condition *miss)
{
    switch (miss->type) {
    case CONDITION_PRESENT:
        return "is missing";
    case CONDITION_ABSENT:
        return "is present";
    case CONDITION_EXACT:
        return "is not";
    case CONDITION_PREFIX:
        return "does not begin with";
    default:
        return "does not match";
    }
}

static void skip(struct explain_route *explained, const struct router_route *route,
                 const char *why)
{
    struct explain_skip *skipped = &explained->skipped[explained->skipped_count++];

    skipped->route = route->name;
    snprintf(skipped->why, sizeof skipped->why, "%s", why);
}

static void why_not(const struct router_route *route, const struct route_query *query,
                    const struct plan *winner, char *why, size_t size)
{
    const struct condition *miss;

    if (!conditions_hold(&route->details->conditions, query, &miss)) {
        if (miss == NULL)
            snprintf(why, size, "not on listener %.*s",
                     SLICE_ARG(query->listener == NULL ? SLICE("(none)")
                                                       : query->listener->name));
        else
            snprintf(why, size, "%s %.*s %s%s%.*s",
                     miss >= route->details->conditions.headers &&
                             miss < route->details->conditions.headers +
                                        route->details->conditions.header_count
                         ? "header"
                         : "query",
                     SLICE_ARG(miss->name), condition_words(miss),
                     miss->text.size > 0 ? " " : "", SLICE_ARG(miss->text));
        return;
    }
    if (!router_method_matches(route, query))
        snprintf(why, size, "method %.*s is not among its methods",
                 SLICE_ARG(query->message->method_name));
    else
        snprintf(why, size, "outranked by %.*s", SLICE_ARG(winner->route));
}

static void why_not_path(const struct router_route *route, char *why, size_t size)
{
    static const char *const words[] = {"is not", "is not below", "does not match"};
    snprintf(why, size, "path %s %.*s", words[route->path_type], SLICE_ARG(route->path));
}

void runtime_config_explain(const struct runtime_config *runtime,
                            const struct route_query *query,
                            struct explain_route *ret_explained)
{
    const unsigned most = sizeof ret_explained->skipped / sizeof ret_explained->skipped[0];
    char why[sizeof ret_explained->skipped[0].why];
    const struct resource *resource;
    uint32_t allowed;

    ret_explained->plan = runtime_config_plan(runtime, query, &allowed);
    ret_explained->skipped_count = 0;
    if (match_state_has_failed(query->state))
        return;
    /* The walk tries regexes that the request never reaches, so it has its own state. */
    struct match_state state = {0};
    struct route_query walk = *query;
    walk.state = &state;
    for (int pass = 0; pass < 3; pass++) {
        if (pass == 2 && ret_explained->plan != NULL)
            break;
        catalog_each(&runtime->catalog, KIND_ROUTE, resource)
        {
            const struct router_route *route = &routes_find(runtime, resource->name)->match;
            if (ret_explained->skipped_count == most)
                return;
            if (ret_explained->plan != NULL &&
                slice_equal(ret_explained->plan->route, route->name))
                continue;
            bool host = router_host_matches(route, query->host);
            if (host != (pass < 2) ||
                router_path_matches(route, query->path, &state) != (pass != 1))
                continue;
            if (pass == 0)
                why_not(route, &walk, ret_explained->plan, why, sizeof why);
            else if (pass == 1)
                why_not_path(route, why, sizeof why);
            else
                snprintf(why, sizeof why, "host %.*s is not among its hosts",
                         SLICE_ARG(query->host));
            if (match_state_has_failed(&state))
                return;
            skip(ret_explained, route, why);
        }
    }
}

/* Returns why a Route cannot be used for TLS passthrough, where only the SNI is visible. */
static const char *why_not_passthrough(const struct router_route *route)
{
    if (route->plans[0].action != PLAN_PROXY)
        return "has respond or redirect, which needs an HTTP request";
    if (route->has_methods)
        return "matches by methods, which TLS passthrough cannot see";
    if (route->details->conditions.header_count > 0)
        return "matches by headers, which TLS passthrough cannot see";
    return route->details->conditions.query_count > 0
               ? "matches by query, which TLS passthrough cannot see"
               : "matches by path, which TLS passthrough cannot see";
}

static bool names_listener(const struct router_route *route,
                           const struct route_query *query)
{
    const struct condition *miss;

    return route->details->conditions.listeners != NULL &&
           (conditions_hold(&route->details->conditions, query, &miss) || miss != NULL);
}

static void why_not_tcp(const struct router_route *route, const struct route_query *query,
                        const struct plan *winner, char *why, size_t size)
{
    const struct condition *miss;

    if (!conditions_hold(&route->details->conditions, query, &miss) && miss == NULL)
        snprintf(why, size, "not on listener %.*s", SLICE_ARG(query->listener->name));
    else if (!router_allows_passthrough(route))
        snprintf(why, size, "%s", why_not_passthrough(route));
    else if (!router_host_matches(route, query->host))
        snprintf(why, size, "host %.*s is not among its hosts",
                 SLICE_ARG(query->host.size == 0 ? SLICE("(none)") : query->host));
    else
        snprintf(why, size, "outranked by %.*s", SLICE_ARG(winner->route));
}

/* Lists the routes that match the SNI. If there is no winner, it also lists the other
 * passthrough routes. A Listener in mode tcp uses no Routes, so those that name it are
 * listed as skipped. */
void runtime_config_explain_tcp(const struct runtime_config *runtime,
                                const struct runtime_config_listener *listener,
                                struct slice name, struct explain_route *ret_explained)
{
    const unsigned most = sizeof ret_explained->skipped / sizeof ret_explained->skipped[0];
    const struct http_message nothing = {.method = HTTP_METHOD_GET};
    const struct route_query query = {
        .listener = listener, .host = name, .path = SLICE("/"), .message = &nothing};
    char why[sizeof ret_explained->skipped[0].why];
    const struct resource *resource;

    ret_explained->plan = listener->tcp != NULL
                              ? listener->tcp
                              : runtime_config_plan_of_name(runtime, listener, name);
    ret_explained->skipped_count = 0;
    for (int pass = 0; pass < 2; pass++)
        catalog_each(&runtime->catalog, KIND_ROUTE, resource)
        {
            const struct router_route *route = &routes_find(runtime, resource->name)->match;
            bool fits = listener->tcp != NULL ? names_listener(route, &query)
                                              : router_host_matches(route, name);
            bool is_listed = pass == 0 ? fits
                                       : !fits && listener->tcp == NULL &&
                                             ret_explained->plan == NULL &&
                                             router_allows_passthrough(route);
            if (!is_listed || (ret_explained->plan != NULL &&
                               slice_equal(ret_explained->plan->route, route->name)))
                continue;
            if (ret_explained->skipped_count == most)
                return;
            if (listener->tcp != NULL)
                snprintf(why, sizeof why,
                         "a Listener in mode tcp sends all connections to its own Service");
            else
                why_not_tcp(route, &query, ret_explained->plan, why, sizeof why);
            skip(ret_explained, route, why);
        }
}
