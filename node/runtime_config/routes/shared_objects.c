/* The cache of effective policies, sections and files. A key determines an object's
 * contents, apart from files and the cluster key. route_changes.c marks the objects that a
 * change of those makes stale. */
#include "node/runtime_config/runtime_config_internal.h"

/* Enough for a typical object of each type. */
static size_t expected_bytes(enum compiled_type type)
{
    return type == COMPILED_POLICY ? arena_rounded(sizeof(struct plan_policy)) : 128;
}

static struct compiled *find(const struct routes_compile *routes, enum compiled_type type,
                             struct slice key)
{
    struct compiled *object = table_get(&routes->fresh, key);

    if (object != NULL || routes->is_all_stale || table_get(&routes->stale, key) != NULL)
        return object;
    return route_index_object(&routes->previous->index,
                              type == COMPILED_FILE ? INDEX_FILE : INDEX_SHARED, key);
}

enum result shared_objects_get(struct compile *compile, struct slice key,
                               const struct resource *resource, shared_build_fn build,
                               const void *source, struct compiled **ret_object,
                               struct error *err)
{
    const enum compiled_type type = (enum compiled_type)key.data[0];

    *ret_object = find(compile->routes, type, key);
    if (*ret_object != NULL)
        return GW_OK;
    struct compiled_shared *object =
        compiled_new(type, key, resource, sizeof *object, expected_bytes(type));
    if (object == NULL)
        return error_set(err, GW_NO_MEMORY, "compile a policy");
    if (!table_put(&compile->routes->fresh, object->base.item.key, &object->base)) {
        compiled_unref(&object->base);
        return error_set(err, GW_NO_MEMORY, "compile a policy");
    }
    struct compiled *user = compile->object;
    compile->object = &object->base;
    const enum result result = build(compile, source, &object->value, err);
    compile->object = user;
    *ret_object = &object->base;
    return result;
}
