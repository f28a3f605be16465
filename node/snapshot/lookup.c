/* Routes are sorted by name, so a lookup is a binary search. */
#include "node/snapshot/lookup.h"

#include "node/snapshot/snapshot_private.h"

#include <stdlib.h>

static int compare_name(const void *name, const void *route)
{
    return slice_compare(*(const struct slice *)name,
                         ((const struct router_route *)route)->name);
}

const struct plan *lookup_route(const struct snapshot *snapshot,
                                const struct snapshot_listener *listener,
                                struct slice route)
{
    if (snapshot->route_count == 0)
        return NULL;
    const struct router_route *found = bsearch(
        &route, snapshot->routes, snapshot->route_count, sizeof *found, compare_name);

    return found == NULL ? NULL
                         : &found->plans[snapshot->listener_classes[listener->number]];
}

const struct consumers *lookup_consumers(const struct snapshot *snapshot)
{
    return snapshot->consumers;
}

const struct key_set *lookup_key_sets(const struct snapshot *snapshot, uint32_t *ret_count)
{
    *ret_count = snapshot->key_set_count;
    return snapshot->key_sets;
}
