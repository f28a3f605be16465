/* Derives a router from another. A route is added or removed once for each of its hosts,
 * at the cost of one way down the trees. The first change of a part copies it, and further
 * changes write to the copy, so a whole router is built by the same code.
 *
 * Nothing in a node depends on its ancestors, so a change of "/" touches one path node. The
 * summaries (a host's priority, the number of wildcard labels) are upper bounds that a
 * removal does not lower. A bound that is too high costs a lookup one more tree walk. */
#include "base/hash.h"
#include "node/runtime_config/router/radix.h"
#include "node/runtime_config/router/route_index.h"

#include <stdlib.h>

/* A larger set gets an index, and keeps it until it is empty. */
#define UNINDEXED_MAX 4u

static bool change_index(void **set, const struct candidate *candidate, bool is_added)
{
    struct route_index *index = *set;

    if (candidate_list_has(index->all, candidate) == is_added)
        return true;
    if ((index = router_part_unshare(index)) == NULL)
        return false;
    *set = index;
    if (!route_index_change(index, candidate, is_added))
        return false;
    if (index->all == NULL) {
        router_part_unref(index);
        *set = NULL;
    }
    return true;
}

static bool replace_list_by_index(void **set)
{
    const struct candidate_list *list = *set;
    struct route_index *index = router_part_new(PART_INDEX, sizeof *index);

    for (uint32_t i = 0; i < list->count; i++) {
        if (index == NULL || !route_index_change(index, &list->items[i], true)) {
            router_part_unref(index);
            return false;
        }
    }
    router_part_unref(list);
    *set = index;
    return true;
}

/* A route may name a host twice, so the set may already be as wanted. */
static bool change_set(void **set, const struct candidate *candidate, bool is_added)
{
    if (*set != NULL && ((struct router_part *)*set)->type == PART_INDEX)
        return change_index(set, candidate, is_added);
    struct candidate_list *list = *set;
    if (candidate_list_has(list, candidate) == is_added)
        return true;
    if (!candidate_list_change(&list, candidate, is_added))
        return false;
    *set = list;
    return list == NULL || list->count <= UNINDEXED_MAX || replace_list_by_index(set);
}

static bool change_path_node(struct radix_node *node, const struct candidate *candidate,
                             bool is_added)
{
    if (node->has_only) {
        const struct candidate only = node->only;
        const bool is_same =
            only.route == candidate->route && only.is_respelled == candidate->is_respelled;
        if (is_same == is_added)
            return true;
        node->has_only = false;
        memset(&node->only, 0, sizeof node->only);
        if (is_same)
            return true;
        if (!change_set(&node->values[only.path_type], &only, true))
            return false;
    } else if (is_added && node->values[0] == NULL && node->values[1] == NULL) {
        node->has_only = true;
        node->only = *candidate;
        return true;
    }
    return change_set(&node->values[candidate->path_type], candidate, is_added);
}

static bool change_path(struct radix_node *host, const struct candidate *candidate,
                        bool is_added)
{
    struct radix_node *paths = host->values[HOST_PATHS];
    struct radix_node *node = radix_edit(&paths, candidate->route->path);
    const bool is_done = node != NULL && change_path_node(node, candidate, is_added);

    if (is_done && !is_added)
        radix_prune(&paths, candidate->route->path);
    host->values[HOST_PATHS] = paths;
    return is_done;
}

static bool change_host(struct radix_node **hosts, struct slice key,
                        const struct candidate *candidate, bool is_added)
{
    struct radix_node *host = radix_edit(hosts, key);

    if (host == NULL)
        return false;
    const bool is_new =
        host->values[HOST_PATHS] == NULL && host->values[HOST_REGEXES] == NULL;
    if (is_added && (is_new || candidate->priority > host->priority))
        host->priority = candidate->priority;
    if (!(candidate->path_type == ROUTE_PATH_REGEX
              ? change_set(&host->values[HOST_REGEXES], candidate, is_added)
              : change_path(host, candidate, is_added)))
        return false;
    if (!is_added)
        radix_prune(hosts, key);
    return true;
}

/* Changes the host in the page at *slot, which is `levels` above the trees of hosts. */
static bool change_page(void **slot, unsigned levels, uint64_t hash, struct slice name,
                        const struct candidate *candidate, bool is_added)
{
    if (levels == 0) {
        struct radix_node *hosts = *slot;
        const bool is_done = change_host(&hosts, name, candidate, is_added);
        *slot = hosts;
        return is_done;
    }
    struct host_page *page = *slot == NULL ? router_part_new(PART_HOST_PAGE, sizeof *page)
                                           : router_part_unshare(*slot);
    if (page == NULL)
        return false;
    *slot = page;
    void **below = &page->slots[hash % HOST_PAGE_SLOTS];
    page->count -= *below != NULL;
    if (!change_page(below, levels - 1, hash / HOST_PAGE_SLOTS, name, candidate, is_added))
        return false;
    page->count += *below != NULL;
    if (page->count == 0) {
        router_part_unref(page);
        *slot = NULL;
    }
    return true;
}

static uint32_t count_labels(struct slice suffix) /* ".a.b": 2 */
{
    uint32_t count = 0;

    for (size_t i = 0; i < suffix.size; i++)
        count += suffix.data[i] == '.';
    return count;
}

static bool change_route(struct router *router, const struct router_route *route,
                         bool is_added)
{
    const struct route_spelling *spelling = &route->details->spelling;
    struct candidate candidate = {.route = route,
                                  .plans = route->plans,
                                  .methods = route->methods,
                                  .priority = route->priority,
                                  .path_type = route->path_type,
                                  .is_conditional = route->is_conditional,
                                  .is_respelled = spelling->is_respelled};

    if (route->host_count == 0)
        return change_host(&router->any, SLICE(""), &candidate, is_added);
    for (uint32_t i = 0; i < route->host_count; i++) {
        const bool is_wildcard = slice_starts_with(route->hosts[i], SLICE("*."));
        const struct slice name = slice_from(route->hosts[i], is_wildcard);
        void *table = is_wildcard ? &router->wildcards : &router->exact;
        candidate.is_respelled =
            spelling->is_respelled ||
            (spelling->respelled_hosts != NULL && spelling->respelled_hosts[i]);
        if (is_wildcard && count_labels(name) > router->wildcard_labels)
            router->wildcard_labels = count_labels(name);
        if (!change_page(table, 2, hash_stable(name), name, &candidate, is_added))
            return false;
    }
    return true;
}

struct addition {
    uint64_t order;
    const struct router_route *route;
};

static int addition_compare(const void *left, const void *right)
{
    const struct addition *a = left, *b = right;

    return (a->order > b->order) - (a->order < b->order);
}

/* Adds the routes host by host, so that the nodes of a host are close in memory. */
static bool add_routes(struct router *router, const struct router_route *const *routes,
                       size_t count)
{
    struct addition *additions = malloc((count + 1) * sizeof *additions);
    bool is_done = true;

    if (additions == NULL)
        return false;
    for (size_t i = 0; i < count; i++) {
        const uint64_t hash =
            routes[i]->host_count > 0 ? hash_stable(routes[i]->hosts[0]) : 0;
        additions[i] = (struct addition){hash << 32 | i, routes[i]};
    }
    qsort(additions, count, sizeof *additions, addition_compare);
    for (size_t i = 0; is_done && i < count; i++)
        is_done = change_route(router, additions[i].route, true);
    free(additions);
    return is_done;
}

struct router *router_change(const struct router *previous,
                             const struct router_changes *changes)
{
    struct router *router = router_part_new(PART_ROUTER, sizeof *router);
    bool is_done = router != NULL;

    if (is_done && previous != NULL) {
        router->exact = previous->exact;
        router->wildcards = previous->wildcards;
        router->any = previous->any;
        router->wildcard_labels = previous->wildcard_labels;
        router_part_ref_children(router);
    }
    for (size_t i = 0; is_done && i < changes->removed_count; i++)
        is_done = change_route(router, changes->removed[i], false);
    if (is_done && add_routes(router, changes->added, changes->added_count))
        return router;
    router_part_unref(router);
    return NULL;
}

struct router *router_build(struct arena *arena, const struct router_route *routes,
                            size_t count)
{
    struct router *router = router_part_new(PART_ROUTER, sizeof *router);
    bool is_done = router != NULL;

    for (size_t i = 0; is_done && i < count; i++)
        is_done = change_route(router, &routes[i], true);
    struct router *copy = is_done ? router_part_copy_to(arena, router) : NULL;
    router_part_unref(router);
    return copy;
}

struct router *router_ref(const struct router *router)
{
    return router_part_ref(router);
}

void router_unref(const struct router *router)
{
    router_part_unref(router);
}
