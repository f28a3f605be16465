/* Lookups by name in a runtime config. */
#include "node/runtime_config/lookup.h"

#include "node/runtime_config/runtime_config_internal.h"

#include <stdlib.h>

const struct plan *lookup_route(const struct runtime_config *runtime,
                                const struct runtime_config_listener *listener,
                                struct slice route)
{
    const struct compiled_route *found = routes_find(runtime, route);

    return found == NULL ? NULL
                         : &found->plans[runtime->listener_classes[listener->number]];
}

const struct consumers *lookup_consumers(const struct runtime_config *runtime)
{
    return runtime->consumers;
}

static int compare_key_set(const void *name, const void *set)
{
    return slice_compare(*(const struct slice *)name, ((const struct key_set *)set)->name);
}

const struct key_set *lookup_key_set(const struct runtime_config *runtime,
                                     struct slice name)
{
    static const struct key_set none;
    const struct key_set *found = bsearch(&name, runtime->key_sets, runtime->key_set_count,
                                          sizeof *found, compare_key_set);

    return found != NULL ? found : &none;
}

const struct key_set *lookup_key_sets(const struct runtime_config *runtime,
                                      uint32_t *ret_count)
{
    *ret_count = runtime->key_set_count;
    return runtime->key_sets;
}
