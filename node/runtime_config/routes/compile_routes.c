/* Derives the Routes of a runtime config from those of the previous one. All changed Routes
 * leave the index before any new one enters it, so that a stale shared object is gone when
 * its successor takes its key. */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdlib.h>

/* A large change affects this many Routes, plus this fraction of all. */
#define LARGE_CHANGE_MIN     500
#define LARGE_CHANGE_DIVISOR 16

void routes_deinit(struct routes *routes)
{
    router_unref(routes->router);
    router_unref(routes->decoded_router);
    router_unref(routes->sni_router);
    route_index_deinit(&routes->index);
    cow_map_deinit(&routes->by_name);
    compiled_unref(routes->listener_object);
    if (routes->chains != NULL)
        compiled_unref(&routes->chains->base);
}

enum result compile_filters(struct compile *compile, const struct plan *plan,
                            const struct effective *effective,
                            const struct filter_chain **ret_chain, struct error *err)
{
    struct compiled_shared *chains = compile->runtime->routes.chains;
    struct filter_compile filters = {.arena = compile_arena(compile),
                                     .plan = plan,
                                     .effective = effective,
                                     .shared = chains->value,
                                     .shared_arena = chains->base.arena};

    if (compile->options->compile_filters == NULL)
        return GW_OK;
    const enum result result = compile->options->compile_filters(&filters, ret_chain, err);
    chains->value = filters.shared;
    return result;
}

/* ---- the index ---- */

struct linker {
    struct route_index *index;
    struct compiled *route;
    bool is_linked;
};

static bool link_name(const struct linker *linker, unsigned kind, struct slice name)
{
    return route_index_set_user(linker->index, kind, name, linker->route,
                                linker->is_linked);
}

static bool link_service(void *linker, struct slice service, bool is_secondary)
{
    (void)is_secondary;
    return link_name(linker, INDEX_SERVICE, service);
}

/* `class_count` is that of the runtime config that the route is from. */
static bool link_route(struct compile *compile, struct compiled_route *route,
                       uint32_t class_count, bool is_linked)
{
    struct routes *routes = &compile->runtime->routes;
    const struct route_spec *spec = route->base.resource->route;
    struct linker linker = {&routes->index, &route->base, is_linked};
    bool has_memory = route_index_link(&routes->index, &route->base, is_linked) &&
                      route_keys_each_use(spec, link_service, &linker);

    for (size_t i = 0; i < spec->policies.count; i++)
        has_memory &= link_name(&linker, INDEX_POLICY, spec->policies.items[i]);
    for (size_t i = 0; i < spec->match.listeners.count; i++)
        has_memory &= link_name(&linker, INDEX_LISTENER, spec->match.listeners.items[i]);
    for (uint32_t i = 0; i < class_count; i++) {
        if (route->plans[i].route_stat != 0)
            has_memory &= link_name(&linker, INDEX_WATCHED, SLICE(""));
        if (route->plans[i].policy->log_sample != GW_ABSENT_SHARE)
            has_memory &= link_name(&linker, INDEX_SAMPLED, SLICE(""));
    }
    if (route->decoded != &route->match)
        has_memory &= link_name(&linker, INDEX_DECODED, SLICE(""));
    return has_memory && (is_linked ? cow_map_put(&routes->by_name, &route->base.item)
                                    : cow_map_remove(&routes->by_name, route->match.name));
}

static bool unlink_changed(struct compile *compile)
{
    const struct routes_compile *state = compile->routes;

    if (compile->previous == NULL)
        return true;
    for (size_t i = 0; i < state->name_count; i++) {
        struct compiled_route *route =
            compiled_route_of(cow_map_get(&state->previous->by_name, state->names[i]));
        if (route != NULL &&
            !link_route(compile, route, compile->previous->class_count, false))
            return false;
    }
    return route_index_link(&compile->runtime->routes.index,
                            state->previous->listener_object, false);
}

static enum result rebuild_route(struct compile *compile, struct slice name,
                                 struct compiled_route **ret_route, struct error *err)
{
    const struct resource *resource = catalog_get(compile->catalog, KIND_ROUTE, name);

    if (resource == NULL)
        return GW_OK;
    arena_reset(&compile->scratch);
    compile->subject = arena_printf(&compile->scratch, "Route/%.*s", SLICE_ARG(name));
    if (compile_route(compile, resource, ret_route, err) != GW_OK)
        return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
    return GW_OK;
}

/* The Routes are linked last. A large change copies most nodes of the maps, and the next
 * one frees them. Between the Routes, they would leave holes that cannot be trimmed. */
static enum result rebuild_routes(struct compile *compile, struct error *err)
{
    struct routes_compile *state = compile->routes;
    struct compiled_route **rebuilt =
        arena_zalloc(&state->arena, state->name_count * sizeof(struct compiled_route *));
    enum result result = GW_OK;

    if (rebuilt == NULL)
        return error_set(err, GW_NO_MEMORY, "compile routes");
    for (size_t i = 0; result == GW_OK && i < state->name_count; i++)
        result = rebuild_route(compile, state->names[i], &rebuilt[i], err);
    for (size_t i = 0; i < state->name_count; i++) {
        if (rebuilt[i] == NULL)
            continue;
        if (result == GW_OK &&
            !link_route(compile, rebuilt[i], compile->runtime->class_count, true))
            result = error_set(err, GW_NO_MEMORY, "compile routes");
        compiled_unref(&rebuilt[i]->base);
    }
    return result;
}

/* ---- the routers ---- */

/* Returns the route as one router lists it, or NULL if that router leaves it out. */
typedef const struct router_route *(*listing_fn)(const struct compiled_route *route);

static const struct router_route *list_as_written(const struct compiled_route *route)
{
    return &route->match;
}

static const struct router_route *list_decoded(const struct compiled_route *route)
{
    return route->decoded;
}

static const struct router_route *list_for_sni(const struct compiled_route *route)
{
    return router_allows_passthrough(&route->match) ? &route->match : NULL;
}

struct route_list {
    listing_fn listing;
    const struct router_route **items;
    size_t count;
};

static bool list_route(void *context, struct cow_item *item)
{
    struct route_list *list = context;
    const struct router_route *route =
        item == NULL ? NULL : list->listing(compiled_route_of(item));

    if (route != NULL)
        list->items[list->count++] = route;
    return true;
}

/* Without `before`, the router is built from all Routes. NULL: out of memory. */
static struct router *derive_router(const struct compile *compile,
                                    const struct router *before, listing_fn listing)
{
    const struct routes_compile *state = compile->routes;
    const struct cow_map *routes = &compile->runtime->routes.by_name;
    const size_t most = before == NULL ? routes->count : state->name_count;
    const struct router_route **items = calloc(2 * most + 1, sizeof(struct router_route *));

    if (items == NULL)
        return NULL;
    struct route_list removed = {listing, items, 0}, added = {listing, items + most, 0};
    if (before == NULL)
        cow_map_each(routes, list_route, &added);
    for (size_t i = 0; before != NULL && i < state->name_count; i++) {
        list_route(&removed, cow_map_get(&state->previous->by_name, state->names[i]));
        list_route(&added, cow_map_get(routes, state->names[i]));
    }
    struct router *router =
        before != NULL && removed.count + added.count == 0
            ? router_ref(before)
            : router_change(before, &(struct router_changes){.removed = removed.items,
                                                             .removed_count = removed.count,
                                                             .added = added.items,
                                                             .added_count = added.count});
    free(items);
    return router;
}

static bool has_passthrough_listener(const struct runtime_config *runtime)
{
    for (uint32_t i = 0; i < runtime->listener_count; i++)
        if (runtime->listeners[i].mode == LISTENER_TLS_PASSTHROUGH)
            return true;
    return false;
}

/* Such a change would copy most parts of a router. The others would be scattered over the
 * memory of the old version, and keep its pages resident. */
static bool is_large_change(const struct compile *compile)
{
    const size_t route_count = compile->runtime->routes.by_name.count;

    return compile->routes->is_all_changed ||
           compile->routes->name_count >=
               LARGE_CHANGE_MIN + route_count / LARGE_CHANGE_DIVISOR;
}

static bool derive_routers(const struct compile *compile)
{
    static const struct routes none;
    struct routes *routes = &compile->runtime->routes;
    const struct routes *before =
        is_large_change(compile) ? &none : compile->routes->previous;

    /* A route for "/a%3Ab" must also be found for "/a:b", which is the same path to a
     * server that decodes. Most configurations have no such route and need no second
     * router. */
    if (routes->index.entries[INDEX_DECODED].count > 0) {
        routes->decoded_router =
            derive_router(compile, before->decoded_router, list_decoded);
        if (routes->decoded_router == NULL)
            return false;
    }
    if (has_passthrough_listener(compile->runtime)) {
        routes->sni_router = derive_router(compile, before->sni_router, list_for_sni);
        if (routes->sni_router == NULL)
            return false;
    }
    routes->router = derive_router(compile, before->router, list_as_written);
    return routes->router != NULL;
}

/* ---- the step ---- */

static bool inherit(struct compile *compile)
{
    struct routes *routes = &compile->runtime->routes;
    const struct routes *previous = compile->routes->previous;
    const struct compile_files *files = compile->options->files;

    cow_map_share(&previous->by_name, &routes->by_name);
    route_index_share(&previous->index, &routes->index);
    routes->key_version = files == NULL ? 0 : files->key_version;
    routes->chains = previous->chains;
    if (routes->chains != NULL)
        cow_item_ref(&routes->chains->base.item);
    else
        routes->chains =
            compiled_new(COMPILED_OTHER, SLICE(""), NULL, sizeof *routes->chains, 1024);
    return routes->chains != NULL;
}

static enum result derive(struct compile *compile, struct error *err)
{
    if (!inherit(compile) || !route_changes_find(compile) || !unlink_changed(compile))
        return error_set(err, GW_NO_MEMORY, "compile routes");
    if (rebuild_routes(compile, err) != GW_OK ||
        compile_listener_plans(compile, err) != GW_OK ||
        compile_filters(compile, NULL, NULL, &compile->runtime->unrouted_filters, err) !=
            GW_OK)
        return err->code;
    if (compile->is_out_of_memory || !route_totals_compile(compile))
        return error_set(err, GW_NO_MEMORY, "compile routes");
    return derive_routers(compile) ? GW_OK
                                   : error_set(err, GW_NO_MEMORY, "build the router");
}

enum result compile_routes(struct compile *compile, struct error *err)
{
    static const struct routes none;
    struct routes_compile state = {
        .previous = compile->previous == NULL ? &none : &compile->previous->routes};
    size_t position = 0;

    arena_init(&state.arena, 0, 0);
    table_init(&state.changed);
    table_init(&state.counted);
    table_init(&state.stale);
    table_init(&state.fresh);
    compile->routes = &state;
    const enum result result = derive(compile, err);
    compile->routes = NULL;
    compile->object = NULL;
    for (struct table_slot *slot; (slot = table_next(&state.fresh, &position)) != NULL;)
        compiled_unref(slot->value);
    table_deinit(&state.changed);
    table_deinit(&state.counted);
    table_deinit(&state.stale);
    table_deinit(&state.fresh);
    arena_deinit(&state.arena);
    return result;
}
