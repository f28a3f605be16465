/* Finds the Routes that a compile has to rebuild. A compiled Route depends on:
 *
 * - its resource, and the Policies that it names;
 * - the Cluster, the classes of listeners, and the Policies that those name;
 * - the numbers of the Listeners that it names;
 * - the handles of its Services, and whether each has another Route (route_keys.c);
 * - the files that it and its policies read, and the cluster key. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/injected_bug.h"
#include "model/formats/name_list.h"

static bool mark_name(struct compile *compile, struct slice name)
{
    struct routes_compile *routes = compile->routes;

    if (table_get(&routes->changed, name) != NULL)
        return true;
    struct slice *place =
        arena_grow(&routes->arena, (void **)(void *)&routes->names, &routes->name_count,
                   &routes->name_capacity, sizeof *place);
    if (place == NULL)
        return false;
    *place = name;
    return table_put(&routes->changed, name, routes);
}

static bool mark_users(struct compile *compile, unsigned kind, struct slice key);

/* Marks an object of the previous runtime config, and everything that uses it. */
static bool mark_object(void *context, struct cow_item *item)
{
    struct compile *compile = context;
    struct compiled *object = compiled_of(item);

    if (object->type == COMPILED_ROUTE)
        return mark_name(compile, item->key);
    if (table_get(&compile->routes->stale, item->key) != NULL)
        return true;
    return table_put(&compile->routes->stale, item->key, object) &&
           mark_users(compile, object->type == COMPILED_FILE ? INDEX_FILE : INDEX_SHARED,
                      item->key);
}

static bool mark_users(struct compile *compile, unsigned kind, struct slice key)
{
    return cow_map_each(route_index_users(&compile->routes->previous->index, kind, key),
                        mark_object, compile);
}

static bool mark_all(struct compile *compile)
{
    const struct cow_map *all = &compile->routes->previous->by_name;

    if (compile->routes->is_all_changed)
        return true;
    compile->routes->is_all_changed = true;
    return cow_map_each(all, mark_object, compile);
}

static struct slice name_of(const struct resource *before, const struct resource *after)
{
    return after != NULL ? after->name : before->name;
}

/* ---- Routes, and their uses of Services ---- */

struct counter {
    struct compile *compile;
    int change;
};

static bool count_use(void *context, struct slice service, bool is_secondary)
{
    const struct counter *counter = context;
    struct compile *compile = counter->compile;

    return compile_service_use(compile, service,
                               is_secondary ? SERVICE_USE_SECONDARY : SERVICE_USE_ROUTE,
                               counter->change) &&
           (compile->previous == NULL ||
            table_put(&compile->routes->counted, service, compile));
}

static bool count_route(struct compile *compile, const struct resource *route, int change)
{
    return route == NULL ||
           route_keys_each_use(route->route, count_use, &(struct counter){compile, change});
}

static bool count_tcp_listeners(struct compile *compile,
                                const struct runtime_config *runtime, int change)
{
    for (uint32_t i = 0; runtime != NULL && i < runtime->listener_count; i++) {
        if (runtime->listeners[i].mode != LISTENER_TCP)
            continue;
        const struct resource *resource =
            catalog_get(&runtime->catalog, KIND_LISTENER, runtime->listeners[i].name);
        if (!count_use(&(struct counter){compile, change}, resource->listener->service,
                       false))
            return false;
    }
    return true;
}

static bool on_route(void *compile, const struct resource *before,
                     const struct resource *after)
{
    return mark_name(compile, name_of(before, after)) && count_route(compile, after, 1) &&
           count_route(compile, before, -1);
}

static bool find_shared_services(struct compile *compile)
{
    const struct table *counted = &compile->routes->counted;
    size_t position = 0;

    for (struct table_slot *slot; (slot = table_next(counted, &position)) != NULL;) {
        const struct target_service *before =
            runtime_config_service(compile->previous, slot->key);
        if (before != NULL &&
            (before->route_count >= 2) !=
                (compile_service_route_count(compile, slot->key) >= 2) &&
            !GW_INJECTED_BUG("route_breakers_stay") &&
            !mark_users(compile, INDEX_SERVICE, slot->key))
            return false;
    }
    return true;
}

/* A Service keeps its handle for as long as it exists. */
static bool on_service(void *compile, const struct resource *before,
                       const struct resource *after)
{
    return after != NULL || mark_users(compile, INDEX_SERVICE, before->name);
}

/* ---- Policies and Listeners ---- */

static bool is_inherited(const struct compile *compile, struct slice policy)
{
    const struct runtime_config *runtime = compile->runtime;

    for (uint32_t i = 0; i < runtime->class_count; i++) {
        const struct resource *listener = runtime->class_listeners[i];
        if (listener != NULL &&
            (NAME_LIST_HAS(listener->listener->policies, policy) ||
             NAME_LIST_HAS(listener->listener->mandatory_policies, policy)))
            return !GW_INJECTED_BUG("listener_policy_is_missed");
    }
    return NAME_LIST_HAS(catalog_settings(compile->catalog)->defaults.policies, policy);
}

static bool on_policy(void *compile, const struct resource *before,
                      const struct resource *after)
{
    const struct slice name = name_of(before, after);

    if (is_inherited(compile, name))
        return mark_all(compile);
    return GW_INJECTED_BUG("route_policy_is_missed") ||
           mark_users(compile, INDEX_POLICY, name);
}

/* A Listener's name is in the rule that denies requests after a conflict with its mandatory
 * `auth` (effective.c). */
static bool has_same_classes(const struct runtime_config *a, const struct runtime_config *b)
{
    if (a->class_count != b->class_count)
        return false;
    for (uint32_t i = 0; i + 1 < a->class_count; i++) {
        const struct resource *left = a->class_listeners[i], *right = b->class_listeners[i];
        if (!compile_is_same_class(left, right) ||
            (left->listener->mandatory_policies.count > 0 &&
             !slice_equal(left->name, right->name)))
            return GW_INJECTED_BUG("class_change_is_missed");
    }
    return true;
}

static bool has_same_defaults(const struct catalog *a, const struct catalog *b)
{
    const struct cluster_defaults *left = &catalog_settings(a)->defaults;
    const struct cluster_defaults *right = &catalog_settings(b)->defaults;

    if (left->timeout_ms != right->timeout_ms ||
        left->policies.count != right->policies.count)
        return false;
    for (size_t i = 0; i < left->policies.count; i++)
        if (!slice_equal(left->policies.items[i], right->policies.items[i]))
            return false;
    return true;
}

static uint32_t listener_number(const struct runtime_config *runtime, struct slice name)
{
    const struct runtime_config_listener *listener =
        runtime_config_listener_named(runtime, name);

    return listener == NULL ? UINT32_MAX : listener->number;
}

static bool check_listener(void *context, struct cow_item *entry)
{
    struct compile *compile = context;

    return listener_number(compile->previous, entry->key) ==
               listener_number(compile->runtime, entry->key) ||
           GW_INJECTED_BUG("listener_number_is_missed") ||
           mark_users(compile, INDEX_LISTENER, entry->key);
}

/* ---- files ---- */

static bool check_file(void *compile, struct cow_item *entry)
{
    struct compiled *file = route_index_entry_of(entry)->object;

    return !shared_files_has_changed(compile, file) ||
           GW_INJECTED_BUG("file_change_is_missed") || mark_object(compile, &file->item);
}

static bool find_dependents(struct compile *compile)
{
    const struct runtime_config *previous = compile->previous;
    const struct route_index *index = &previous->routes.index;

    compile->routes->is_all_stale =
        previous->routes.key_version != compile->runtime->routes.key_version &&
        !GW_INJECTED_BUG("key_change_is_missed");
    if ((compile->routes->is_all_stale || !has_same_classes(previous, compile->runtime) ||
         !has_same_defaults(&previous->catalog, compile->catalog)) &&
        !mark_all(compile))
        return false;
    return catalog_diff(&previous->catalog, compile->catalog, KIND_POLICY, on_policy,
                        compile) &&
           catalog_diff(&previous->catalog, compile->catalog, KIND_SERVICE, on_service,
                        compile) &&
           find_shared_services(compile) &&
           cow_map_each(&index->entries[INDEX_LISTENER], check_listener, compile) &&
           cow_map_each(&index->entries[INDEX_FILE], check_file, compile);
}

bool route_changes_find(struct compile *compile)
{
    const struct runtime_config *previous = compile->previous;

    return catalog_diff(previous == NULL ? NULL : &previous->catalog, compile->catalog,
                        KIND_ROUTE, on_route, compile) &&
           count_tcp_listeners(compile, compile->runtime, 1) &&
           count_tcp_listeners(compile, previous, -1) &&
           (previous == NULL || find_dependents(compile));
}
