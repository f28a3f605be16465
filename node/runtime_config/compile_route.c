/* Compiles each route into a match for the router and into plans. Paths get the same normal
 * form as requests (model/formats/match_form.h), so that a route for /caf%c3%a9 matches.
 *
 * There is one plan per class of listeners. The plans share whatever does not depend on the
 * listener. A compiled route holds its resource, and borrows texts from it. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"
#include "http/fields.h"
#include "model/formats/match_form.h"
#include "node/runtime_config/request_path.h"
#include "node/runtime_config/route_spelling.h"
#include "node/runtime_config/route_terms.h"

/* --- what a route matches -------------------------------------------------- */

static enum result compile_condition(struct compile *compile, struct slice name,
                                     unsigned match_type, bool present, struct slice exact,
                                     struct slice prefix, struct slice regex,
                                     struct condition *ret_condition, struct error *err)
{
    struct arena *arena = compile_arena(compile);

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
    struct arena *arena = compile_arena(compile);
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
    uint32_t words = runtime->listener_count / 64 + 1; /* numbers above them have no bit */
    uint64_t *bits = arena_zalloc(compile_arena(compile), words * sizeof *bits);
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
                                   struct router_route *route,
                                   struct route_details *details, struct error *err)
{
    struct arena *arena = compile_arena(compile);

    route->has_methods = match->methods.count > 0;
    route->methods = route->has_methods ? 0 : UINT32_MAX;
    for (size_t i = 0; i < match->methods.count; i++) {
        enum http_method method = http_method_of(match->methods.items[i]);
        route->methods |= 1u << method;
        details->other_method_count += method == HTTP_METHOD_OTHER;
    }
    /* Upstreams serve HEAD with the handler for GET (RFC 9110 §9.3.2). */
    if ((route->methods & 1u << HTTP_METHOD_GET) != 0)
        route->methods |= 1u << HTTP_METHOD_HEAD;
    else
        route->is_for_head = (route->methods & 1u << HTTP_METHOD_HEAD) != 0;
    if (details->other_method_count == 0)
        return GW_OK;
    struct slice *others = arena_alloc(arena, details->other_method_count * sizeof *others);
    if (others == NULL)
        return error_set(err, GW_NO_MEMORY, "compile methods");
    details->other_methods = others;
    for (size_t i = 0; i < match->methods.count; i++)
        if (http_method_of(match->methods.items[i]) == HTTP_METHOD_OTHER)
            *others++ = arena_copy(arena, match->methods.items[i]);
    return GW_OK;
}

static struct slice normal_path(struct compile *compile, struct slice path)
{
    const struct slice normal = match_form_path(&compile->scratch, path);

    if (normal.data == NULL)
        return normal;
    return slice_equal(normal, path) ? path : arena_copy(compile_arena(compile), normal);
}

static enum result compile_path(struct compile *compile, const struct path_match *path,
                                struct router_route *route, struct error *err)
{
    if (path != NULL && path->regex.size > 0) {
        route->path_type = ROUTE_PATH_REGEX;
        route->path = path->regex;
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
    struct arena *arena = compile_arena(compile);
    const size_t count = match->hosts.count;
    struct slice *hosts = NULL; /* a copy, once a host is not in normal form */

    for (size_t i = 0; i < count; i++) {
        const struct slice host = match_form_host(&compile->scratch, match->hosts.items[i]);
        if (host.data != NULL && slice_equal(host, match->hosts.items[i]))
            continue;
        if (hosts == NULL && (hosts = arena_alloc(arena, count * sizeof *hosts)) != NULL)
            memcpy(hosts, match->hosts.items, count * sizeof *hosts);
        if (hosts == NULL || host.data == NULL ||
            (hosts[i] = arena_copy(arena, host)).data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile hosts");
    }
    route->hosts = hosts != NULL ? hosts : match->hosts.items;
    route->host_count = (uint32_t)count;
    return GW_OK;
}

static enum result keep_details(struct compile *compile,
                                const struct route_details *details,
                                struct router_route *route, struct error *err)
{
    const struct conditions_of_route *conditions = &details->conditions;

    route->is_conditional = details->other_method_count > 0 ||
                            conditions->header_count > 0 || conditions->query_count > 0 ||
                            conditions->listeners != NULL;
    route->details = &router_no_details;
    if (!route->is_conditional && route->path_type != ROUTE_PATH_REGEX &&
        details->spelling.respelled_hosts == NULL && !details->spelling.is_respelled)
        return GW_OK;
    struct route_details *copy = arena_alloc(compile_arena(compile), sizeof *copy);
    if (copy == NULL)
        return error_set(err, GW_NO_MEMORY, "compile a match");
    *copy = *details;
    route->details = copy;
    return GW_OK;
}

static enum result compile_match(struct compile *compile, const struct resource *resource,
                                 struct router_route *route, struct error *err)
{
    const struct route_spec *spec = resource->route;
    const struct route_match *match = &spec->match;
    struct route_details details = {0};

    route->priority = (int16_t)spec->priority;
    if (compile_hosts(compile, match, route, err) != GW_OK ||
        compile_path(compile, match->path, route, err) != GW_OK ||
        route_spelling_compile(compile, match, route, &details.spelling, err) != GW_OK ||
        compile_methods(compile, match, route, &details, err) != GW_OK ||
        compile_conditions(compile, match, &details.conditions, err) != GW_OK ||
        compile_listener_bits(compile, match, &details.conditions, err) != GW_OK)
        return err->code;
    return keep_details(compile, &details, route, err);
}

/* --- plans --- */

static enum result compile_policies(struct compile *compile,
                                    const struct resource *resource, uint32_t class,
                                    struct plan *plan, struct error *err)
{
    struct effective effective;

    if (shared_policy_attach(compile, compile->runtime->class_listeners[class], resource,
                             &effective, plan, err) != GW_OK)
        return err->code;
    if (plan->policy->anomaly != NULL)
        plan->route_stat = hash_stable(plan->route) | 1;
    return compile_filters(compile, plan, &effective, &plan->filters, err);
}

static enum result fill_route(struct compile *compile, const struct resource *resource,
                              struct compiled_route *route, struct error *err)
{
    const uint32_t class_count = compile->runtime->class_count;
    struct plan *plans = route->plans;

    route->match.name = route->base.item.key;
    route->match.plans = plans;
    plans[0].match = &route->match;
    if (compile_match(compile, resource, &route->match, err) != GW_OK ||
        compile_plan(compile, resource, &route->match, &plans[0], err) != GW_OK ||
        route_keys_take_slots(compile, route, err) != GW_OK)
        return err->code;
    for (uint32_t class = 1; class < class_count; class ++)
        plans[class] = plans[0];
    for (uint32_t class = 0; class < class_count; class ++)
        if (compile_policies(compile, resource, class, &plans[class], err) != GW_OK)
            return err->code;
    return request_path_compile(compile, route)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile the path");
}

/* A Route with a simple match, one Service and one plan allocates nothing. A Route that
 * allocates more than expected gets further blocks. */
static size_t expected_bytes(const struct route_spec *spec, uint32_t class_count)
{
    return (class_count - 1) * arena_rounded(sizeof(struct attachment)) +
           compile_plan_expected_bytes(spec) + route_terms_expected_bytes(spec);
}

static void route_free(struct cow_item *item)
{
    route_keys_release(compiled_route_of(item));
    compiled_free(item);
}

enum result compile_route(struct compile *compile, const struct resource *resource,
                          struct compiled_route **ret_route, struct error *err)
{
    const uint32_t class_count = compile->runtime->class_count;
    struct compiled_route *route =
        compiled_new(COMPILED_ROUTE, resource->name, resource,
                     sizeof *route + class_count * sizeof(struct plan),
                     expected_bytes(resource->route, class_count));

    if (route == NULL)
        return error_set(err, GW_NO_MEMORY, "compile a route");
    route->base.item.free = route_free;
    route->plans[0].options = &plan_no_options; /* for route_free(), if the match fails */
    route->health_state = compile->runtime->health_state;
    compile->object = &route->base;
    const enum result result = fill_route(compile, resource, route, err);
    compile->object = NULL;
    compiled_finish(&route->base);
    if (result == GW_OK)
        *ret_route = route;
    else
        compiled_unref(&route->base);
    return result;
}
