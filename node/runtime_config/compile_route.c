/* Compiles each route into a match for the router and into plans. Paths get the same normal
 * form as requests (model/formats/match_form.h), so that a route for /caf%c3%a9 matches.
 *
 * There is one plan per class of listeners. The plans share whatever does not depend on the
 * listener. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"
#include "http/fields.h"
#include "model/formats/match_form.h"
#include "node/runtime_config/https_redirect.h"
#include "node/runtime_config/request_path.h"
#include "node/runtime_config/route_spelling.h"

#include <stdio.h>

/* --- what a route matches -------------------------------------------------- */

static enum result compile_condition(struct compile *compile, struct slice name,
                                     unsigned match_type, bool present, struct slice exact,
                                     struct slice prefix, struct slice regex,
                                     struct condition *ret_condition, struct error *err)
{
    struct arena *arena = &compile->runtime->arena;

    *ret_condition = (struct condition){.name = arena_copy(arena, name)};
    switch (match_type) {
    case MATCH_EXACT:
        ret_condition->type = CONDITION_EXACT;
        ret_condition->text = arena_copy(arena, exact);
        break;
    case MATCH_PREFIX:
        ret_condition->type = CONDITION_PREFIX;
        ret_condition->text = arena_copy(arena, prefix);
        break;
    case MATCH_REGEX:
        ret_condition->type = CONDITION_REGEX;
        ret_condition->text = arena_copy(arena, regex);
        return compile_pattern(compile, regex, &ret_condition->pattern, err);
    default:
        ret_condition->type = present ? CONDITION_PRESENT : CONDITION_ABSENT;
        break;
    }
    if (ret_condition->name.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile a match");
    return GW_OK;
}

static unsigned match_type_of(const void *match, bool *is_present, bool present)
{
    *is_present = present || !field_is_set(match, MATCH_PRESENT);
    for (unsigned number = MATCH_EXACT; number <= MATCH_REGEX; number++)
        if (field_is_set(match, number))
            return number;
    return MATCH_PRESENT;
}

static enum result compile_conditions(struct compile *compile,
                                      const struct route_match *match,
                                      struct conditions_of_route *ret_conditions,
                                      struct error *err)
{
    struct arena *arena = &compile->runtime->arena;
    size_t total = match->headers.count + match->query.count;
    enum result result;
    bool present;

    if (total == 0)
        return GW_OK;
    struct condition *conditions = arena_zalloc(arena, total * sizeof *conditions);
    if (conditions == NULL)
        return error_set(err, GW_NO_MEMORY, "compile matches");
    for (size_t i = 0; i < match->headers.count; i++) {
        const struct header_match *header = &match->headers.items[i];
        unsigned match_type = match_type_of(header, &present, header->present);
        result =
            compile_condition(compile, header->name, match_type, present, header->exact,
                              header->prefix, header->regex, &conditions[i], err);
        if (result != GW_OK)
            return error_wrap(err, "header %.*s", SLICE_ARG(header->name));
        conditions[i].id = (uint8_t)http_header_id_of(conditions[i].name);
    }
    struct condition *queries = conditions + match->headers.count;
    for (size_t i = 0; i < match->query.count; i++) {
        const struct query_match *query = &match->query.items[i];
        unsigned match_type = match_type_of(query, &present, query->present);
        result = compile_condition(compile, query->name, match_type, present, query->exact,
                                   SLICE(""), query->regex, &queries[i], err);
        if (result != GW_OK)
            return error_wrap(err, "query %.*s", SLICE_ARG(query->name));
    }
    ret_conditions->headers = conditions;
    ret_conditions->header_count = (uint32_t)match->headers.count;
    ret_conditions->query = queries;
    ret_conditions->query_count = (uint32_t)match->query.count;
    return GW_OK;
}

/* A Listener that this node does not run gets no bit. */
static enum result compile_listener_bits(struct compile *compile,
                                         const struct route_match *match,
                                         struct conditions_of_route *ret_conditions,
                                         struct error *err)
{
    struct runtime_config *runtime = compile->runtime;

    if (match->listeners.count == 0)
        return GW_OK;
    uint32_t words = runtime->listener_count / 64 + 1;
    uint64_t *bits = arena_zalloc(&runtime->arena, words * sizeof *bits);
    if (bits == NULL)
        return error_set(err, GW_NO_MEMORY, "compile listeners");
    for (size_t i = 0; i < match->listeners.count; i++) {
        const struct runtime_config_listener *listener =
            runtime_config_listener_named(runtime, match->listeners.items[i]);
        if (listener != NULL)
            bits[listener->number / 64] |= UINT64_C(1) << listener->number % 64;
    }
    ret_conditions->listeners = bits;
    ret_conditions->listener_words = words;
    return GW_OK;
}

static enum result compile_methods(struct compile *compile, const struct route_match *match,
                                   struct router_route *route, struct error *err)
{
    struct arena *arena = &compile->runtime->arena;

    route->has_methods = match->methods.count > 0;
    route->methods = route->has_methods ? 0 : UINT32_MAX;
    for (size_t i = 0; i < match->methods.count; i++) {
        enum http_method method = http_method_of(match->methods.items[i]);
        route->methods |= 1u << method;
        route->other_method_count += method == HTTP_METHOD_OTHER;
    }
    /* Upstreams serve HEAD with the handler for GET (RFC 9110 §9.3.2). */
    if ((route->methods & 1u << HTTP_METHOD_GET) != 0)
        route->methods |= 1u << HTTP_METHOD_HEAD;
    else
        route->is_for_head = (route->methods & 1u << HTTP_METHOD_HEAD) != 0;
    if (route->other_method_count == 0)
        return GW_OK;
    struct slice *others = arena_alloc(arena, route->other_method_count * sizeof *others);
    if (others == NULL)
        return error_set(err, GW_NO_MEMORY, "compile methods");
    route->other_methods = others;
    for (size_t i = 0; i < match->methods.count; i++)
        if (http_method_of(match->methods.items[i]) == HTTP_METHOD_OTHER)
            *others++ = arena_copy(arena, match->methods.items[i]);
    return GW_OK;
}

static struct slice normal_path(struct compile *compile, struct slice path)
{
    const struct slice normal = match_form_path(&compile->scratch, path);

    return normal.data == NULL ? normal : arena_copy(&compile->runtime->arena, normal);
}

static enum result compile_path(struct compile *compile, const struct path_match *path,
                                struct router_route *route, struct error *err)
{
    if (path != NULL && path->regex.size > 0) {
        route->path_type = ROUTE_PATH_REGEX;
        route->path = arena_copy(&compile->runtime->arena, path->regex);
        return compile_path_pattern(compile, path->regex, &route->pattern, err);
    }
    if (path != NULL && path->exact.size > 0) {
        route->path_type = ROUTE_PATH_EXACT;
        route->path = normal_path(compile, path->exact);
    } else {
        route->path_type = ROUTE_PATH_PREFIX;
        route->path = path == NULL || path->prefix.size == 0
                          ? SLICE("/")
                          : normal_path(compile, path->prefix);
    }
    if (route->path.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile path");
    return GW_OK;
}

enum result compile_hosts(struct compile *compile, const struct route_match *match,
                          struct router_route *route, struct error *err)
{
    struct arena *arena = &compile->runtime->arena;

    if (match->hosts.count == 0)
        return GW_OK;
    struct slice *hosts = arena_alloc(arena, match->hosts.count * sizeof *hosts);
    if (hosts == NULL)
        return error_set(err, GW_NO_MEMORY, "compile hosts");
    for (size_t i = 0; i < match->hosts.count; i++) {
        const struct slice host = match_form_host(&compile->scratch, match->hosts.items[i]);
        hosts[i] = host.data == NULL ? host : arena_copy(arena, host);
        if (hosts[i].data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile hosts");
    }
    route->hosts = hosts;
    route->host_count = (uint32_t)match->hosts.count;
    return GW_OK;
}

static enum result compile_match(struct compile *compile, const struct resource *resource,
                                 struct router_route *route, struct error *err)
{
    const struct route_spec *spec = resource->route;
    const struct route_match *match = &spec->match;
    enum result result;

    route->name = arena_copy(&compile->runtime->arena, resource->name);
    route->priority = (int16_t)spec->priority;
    if ((result = compile_hosts(compile, match, route, err)) != GW_OK ||
        (result = compile_path(compile, match->path, route, err)) != GW_OK ||
        (result = route_spelling_compile(compile, match, route, err)) != GW_OK ||
        (result = compile_methods(compile, match, route, err)) != GW_OK ||
        (result = compile_conditions(compile, match, &route->conditions, err)) != GW_OK)
        return result;
    result = compile_listener_bits(compile, match, &route->conditions, err);
    route->is_conditional =
        route->other_method_count > 0 || route->conditions.header_count > 0 ||
        route->conditions.query_count > 0 || route->conditions.listeners != NULL;
    return result;
}

/* --- policies and plans --- */

static void plan_policy(struct plan_policy *plan, const struct policy_set *set)
{
    plan->timeout_ms = set->timeout_ms;
    plan->idle_ms = set->idle_ms;
    plan->progress = set->progress;
    plan->body_bytes = set->body_bytes;
    plan->retry = set->retry;
    plan->request_headers = set->request_headers;
    plan->request_header_count = set->request_header_count;
    plan->secret_headers = set->secret_headers;
    plan->response_headers = set->response_headers;
    plan->response_header_count = set->response_header_count;
    plan->hedge = set->hedge;
    plan->cors = set->cors;
    plan->compress = set->compress;
    plan->rate_limits = set->rate_limits;
    plan->rate_limit_count = set->rate_limit_count;
    plan->in_flight = set->in_flight;
    plan->in_flight_count = set->in_flight_count;
    plan->log_sample = set->log_sample;
    plan->trace_sample = set->trace_sample;
    plan->tier = set->tier;
    plan->addresses = set->addresses;
    plan->addresses_count = set->addresses_count;
    plan->ban_exemptions = set->addresses;
    plan->ban_exemption_count = set->addresses_count;
    plan->bans = set->bans;
    plan->ban_count = set->ban_count;
}

/* A Route's own `addresses.allow` must not lift the bans of a mandatory Policy. */
static enum result limit_ban_exemptions(struct arena *arena,
                                        const struct effective *effective,
                                        struct plan_policy *plan, struct error *err)
{
    const struct effective_stack *bans = &effective->ban, *stack = &effective->addresses;
    const bool has_mandatory_bans =
        effective->anomaly_origin.is_mandatory ||
        (bans->count > 0 && bans->items[bans->count - 1].origin.is_mandatory);

    if (!has_mandatory_bans || stack->count == 0)
        return GW_OK;
    const struct addresses_plan **kept =
        arena_alloc(arena, stack->count * sizeof(struct addresses_plan *));
    if (kept == NULL)
        return error_set(err, GW_NO_MEMORY, "compile addresses");
    plan->ban_exemptions = kept;
    plan->ban_exemption_count = 0;
    for (size_t i = 0, at = 0; i < stack->count; i++) {
        if (policy_is_repeated(stack, i))
            continue;
        if (!effective_is_from_route(stack->items[i].origin))
            kept[plan->ban_exemption_count++] = plan->addresses[at];
        at++;
    }
    return GW_OK;
}

static void warn_policy(void *context, const char *text)
{
    compile_warn(context, "%s", text);
}

static struct policy_compile policy_compile_of(struct compile *compile)
{
    return (struct policy_compile){.arena = &compile->runtime->arena,
                                   .warn = warn_policy,
                                   .note = compile_note,
                                   .open = compile_open,
                                   .secret_header = compile_secret_header,
                                   .context = compile,
                                   .addresses = &compile->addresses};
}

enum result compile_filters(struct compile *compile, const struct plan *plan,
                            const struct effective *effective,
                            const struct filter_chain **ret_chain, struct error *err)
{
    struct filter_compile filters = {.arena = &compile->runtime->arena,
                                     .plan = plan,
                                     .effective = effective,
                                     .shared = compile->shared_chains};

    if (compile->options->compile_filters == NULL)
        return GW_OK;
    const enum result result = compile->options->compile_filters(&filters, ret_chain, err);
    compile->shared_chains = filters.shared;
    return result;
}

static enum result compile_policy(struct compile *compile, const struct resource *resource,
                                  uint32_t class, struct plan *plan, struct error *err)
{
    struct policy_compile policy = policy_compile_of(compile);
    struct effective effective;
    struct policy_set set;

    if (!effective_policy(&compile->scratch, compile->catalog,
                          compile->class_listeners[class], resource, &effective))
        return error_set(err, GW_NO_MEMORY, "effective policy");
    struct plan_policy *own = arena_zalloc(policy.arena, sizeof *own);
    if (own == NULL)
        return error_set(err, GW_NO_MEMORY, "effective policy");
    plan->policy = own;
    enum result result = policies_compile(&policy, &effective, &set, err);
    if (result == GW_OK)
        result = compile_auth(compile, &set, own, err);
    if (result == GW_OK) {
        plan_policy(own, &set);
        result = limit_ban_exemptions(policy.arena, &effective, own, err);
    }
    if (result == GW_OK && set.anomaly != NULL) {
        plan->route_stat = hash_stable(plan->route) | 1;
        own->anomaly = set.anomaly;
        compile->runtime->settings.watches_routes = true;
    }
    if (result == GW_OK && set.log_sample != GW_ABSENT_SHARE)
        compile->runtime->settings.access_log_by_route = true;
    return result == GW_OK ? compile_filters(compile, plan, &effective, &plan->filters, err)
                           : result;
}

static enum result compile_one(struct compile *compile, const struct resource *resource,
                               struct router_route *route, struct plan *plans,
                               struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    enum result result = compile_match(compile, resource, route, err);

    if (result != GW_OK)
        return result;
    result = compile_plan(compile, resource, route, &plans[0], err);
    const struct plan shared = plans[0]; /* without the policies of the first class */
    for (uint32_t class = 0; class < runtime->class_count && result == GW_OK; class ++) {
        plans[class] = shared;
        plans[class].match = route;
        result = compile_policy(compile, resource, class, &plans[class], err);
    }
    route->plans = plans;
    return result;
}

/* A Listener of mode tcp has a plan without a Route. */
static enum result compile_tcp(struct compile *compile,
                               struct runtime_config_listener *listener, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    const struct resource *resource =
        catalog_get(compile->catalog, KIND_LISTENER, listener->name);
    struct policy_compile policy = policy_compile_of(compile);
    struct plan *plan = &runtime->plans[runtime->plan_count];
    struct plan_split *split = arena_zalloc(&runtime->arena, sizeof *split);
    struct effective effective;
    struct policy_set set;

    struct plan_policy *own = arena_zalloc(policy.arena, sizeof *own);
    plan->policy = own;
    if (split == NULL || own == NULL ||
        !effective_policy(&compile->scratch, compile->catalog, resource, NULL, &effective))
        return error_set(err, GW_NO_MEMORY, "compile listener");
    enum result result = policies_compile(&policy, &effective, &set, err);
    if (result == GW_OK)
        result = compile_auth(compile, &set, own, err);
    if (result != GW_OK)
        return result;
    if (own->auth != NULL)
        compile_warn(compile, "auth, authorize: a TCP connection has no credentials, so "
                              "all connections are rejected");
    split->service = compile_service_handle(compile, resource->listener->service);
    split->weight = 1;
    if (split->service == NULL)
        return error_set(err, GW_INVALID, "Service '%.*s' is not defined",
                         SLICE_ARG(resource->listener->service));
    plan_policy(own, &set);
    plan->route = arena_printf(&runtime->arena, "Listener/%.*s", SLICE_ARG(listener->name));
    plan->serial = compile_plan_serial();
    plan->only = split->service;
    plan->splits = split;
    plan->split_count = plan->weight_total = 1;
    runtime->plan_count++;
    listener->tcp = plan;
    return plan->route.data == NULL
               ? error_set(err, GW_NO_MEMORY, "compile listener")
               : compile_filters(compile, plan, &effective, &plan->filters, err);
}

/* The Listener's policies apply to its redirects, except authentication and authorization:
 * a client must not be asked for credentials over plain HTTP. */
static enum result compile_redirects(struct compile *compile,
                                     struct runtime_config_listener *listener,
                                     struct error *err)
{
    const struct resource *resource =
        catalog_get(compile->catalog, KIND_LISTENER, listener->name);
    struct policy_compile policy = policy_compile_of(compile);
    struct plan base = {.serial = compile_plan_serial(), .path_pattern = SLICE("/*")};
    struct effective effective;
    struct policy_set set;

    if (resource->listener->https_redirects.count == 0)
        return GW_OK;
    base.route =
        arena_printf(&compile->runtime->arena, "Listener/%.*s", SLICE_ARG(listener->name));
    struct plan_policy *own = arena_zalloc(policy.arena, sizeof *own);
    base.policy = own;
    if (base.route.data == NULL || own == NULL ||
        !effective_policy(&compile->scratch, compile->catalog, resource, NULL, &effective))
        return error_set(err, GW_NO_MEMORY, "compile httpsRedirects");
    if (policies_compile(&policy, &effective, &set, err) != GW_OK)
        return err->code;
    plan_policy(own, &set);
    if (compile_filters(compile, &base, &effective, &base.filters, err) != GW_OK)
        return err->code;
    return https_redirect_compile(compile, resource->listener, &base, listener, err);
}

/* An upper bound of the plans that belong to Listeners instead of Routes. */
static size_t count_listener_plans(const struct catalog *catalog)
{
    const struct resource *resource;
    size_t count = 0;

    catalog_each(catalog, KIND_LISTENER, resource)
    {
        count += 1 + resource->listener->https_redirects.count;
    }
    return count;
}

static enum result compile_listener_plans(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;

    for (uint32_t i = 0; i < runtime->listener_count; i++) {
        struct runtime_config_listener *listener = &runtime->listeners[i];
        compile->subject =
            arena_printf(&compile->scratch, "Listener/%.*s", SLICE_ARG(listener->name));
        enum result result = listener->mode == LISTENER_TCP
                                 ? compile_tcp(compile, listener, err)
                                 : compile_redirects(compile, listener, err);
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
    }
    arena_reset(&compile->scratch);
    return GW_OK;
}

/* Builds the SNI router, if any Listener has mode tls-passthrough. */
static enum result compile_names(struct runtime_config *runtime, struct error *err)
{
    bool has_any = false;
    size_t count = 0;

    for (uint32_t i = 0; i < runtime->listener_count; i++)
        has_any |= runtime->listeners[i].mode == LISTENER_TLS_PASSTHROUGH;
    if (!has_any)
        return GW_OK;
    struct router_route *routes =
        arena_alloc(&runtime->arena, (runtime->route_count + 1) * sizeof *routes);
    if (routes == NULL)
        return error_set(err, GW_NO_MEMORY, "build the SNI router");
    for (uint32_t i = 0; i < runtime->route_count; i++)
        if (router_allows_passthrough(&runtime->routes[i]))
            routes[count++] = runtime->routes[i];
    runtime->names = router_build(&runtime->arena, routes, count);
    return runtime->names == NULL ? error_set(err, GW_NO_MEMORY, "build the SNI router")
                                  : GW_OK;
}

enum result compile_routes(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    const struct resource *resource;
    size_t count = catalog_count(compile->catalog, KIND_ROUTE);
    size_t plan_count = count * runtime->class_count;

    runtime->routes = arena_zalloc(&runtime->arena, (count + 1) * sizeof *runtime->routes);
    runtime->plans = arena_zalloc(
        &runtime->arena,
        (plan_count + count_listener_plans(compile->catalog) + 1) * sizeof *runtime->plans);
    if (runtime->routes == NULL || runtime->plans == NULL)
        return error_set(err, GW_NO_MEMORY, "compile %zu routes", count);
    catalog_each(compile->catalog, KIND_ROUTE, resource)
    {
        uint32_t number = runtime->route_count;
        compile->subject =
            arena_printf(&compile->scratch, "Route/%.*s", SLICE_ARG(resource->name));
        enum result result =
            compile_one(compile, resource, &runtime->routes[number],
                        &runtime->plans[number * runtime->class_count], err);
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
        runtime->route_count++;
        arena_reset(&compile->scratch);
    }
    runtime->plan_count = (uint32_t)plan_count;
    enum result result = compile_listener_plans(compile, err);
    if (result == GW_OK)
        result = compile_route_keys(compile, err);
    if (result == GW_OK)
        result = compile_filters(compile, NULL, NULL, &runtime->unrouted_filters, err);
    if (result != GW_OK)
        return result;
    runtime->router = router_build(&runtime->arena, runtime->routes, runtime->route_count);
    if (runtime->router == NULL || !request_path_compile(compile))
        return error_set(err, GW_NO_MEMORY, "build the router");
    return compile_names(runtime, err);
}
