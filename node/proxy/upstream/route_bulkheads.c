/* A request finds its bulkhead by the plan's serial number, and by name if that misses. */
#include "node/proxy/upstream/route_bulkheads.h"

#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/worker/worker_internal.h"

#include <stdlib.h>

#define CACHE_SLOTS 256u

/* A route's bulkhead. It lives as long as a worker config that has used it. */
struct route_bulkhead {
    struct bulkhead_state bulkhead; /* first */
    struct slice route;             /* owned */
    unsigned refs;
};

struct route_bulkheads {
    struct table used; /* name -> struct route_bulkhead, with a reference */
    struct {
        uint64_t serial;
        struct route_bulkhead *bulkhead;
    } cache[CACHE_SLOTS];
};

static struct route_bulkhead *route_bulkhead_ref(struct worker *worker, struct slice route)
{
    struct route_bulkhead *bulkhead = table_get(&worker->queues.route_bulkheads, route);
    if (bulkhead != NULL) {
        bulkhead->refs++;
        return bulkhead;
    }
    bulkhead = calloc(1, sizeof *bulkhead);
    char *copy = slice_to_string(route);
    if (bulkhead != NULL && copy != NULL &&
        bulkhead_state_init(worker, &bulkhead->bulkhead, 'r', route)) {
        bulkhead->route = slice_of(copy, route.size);
        bulkhead->refs = 1;
        if (table_put(&worker->queues.route_bulkheads, bulkhead->route, bulkhead))
            return bulkhead;
        bulkhead_state_deinit(worker, &bulkhead->bulkhead);
    }
    free(copy);
    free(bulkhead);
    return NULL;
}

static void route_bulkhead_unref(struct worker *worker, struct route_bulkhead *bulkhead)
{
    if (bulkhead == NULL || --bulkhead->refs > 0)
        return;
    table_remove(&worker->queues.route_bulkheads, bulkhead->route);
    bulkhead_state_deinit(worker, &bulkhead->bulkhead);
    free((void *)(uintptr_t)bulkhead->route.data);
    free(bulkhead);
}

static struct route_bulkhead *find_by_name(struct worker *worker, struct table *used,
                                           struct slice route)
{
    struct route_bulkhead *bulkhead = table_get(used, route);

    if (bulkhead != NULL)
        return bulkhead;
    bulkhead = route_bulkhead_ref(worker, route);
    if (bulkhead == NULL || table_put(used, bulkhead->route, bulkhead))
        return bulkhead;
    route_bulkhead_unref(worker, bulkhead);
    return NULL;
}

struct bulkhead_state *route_bulkheads_get(struct worker *worker,
                                           struct route_bulkheads **bulkheads,
                                           const struct plan *plan)
{
    if (*bulkheads == NULL) {
        *bulkheads = calloc(1, sizeof **bulkheads);
        if (*bulkheads == NULL)
            return NULL;
        table_init(&(*bulkheads)->used);
    }
    struct route_bulkheads *all = *bulkheads;
    const size_t at = plan->serial % CACHE_SLOTS;

    if (all->cache[at].serial != plan->serial) {
        struct route_bulkhead *bulkhead = find_by_name(worker, &all->used, plan->route);
        if (bulkhead == NULL)
            return NULL;
        all->cache[at].serial = plan->serial;
        all->cache[at].bulkhead = bulkhead;
    }
    return &all->cache[at].bulkhead->bulkhead;
}

void route_bulkheads_free(struct worker *worker, struct route_bulkheads *bulkheads)
{
    size_t position = 0;

    if (bulkheads == NULL)
        return;
    for (struct table_slot *slot; (slot = table_next(&bulkheads->used, &position)) != NULL;)
        route_bulkhead_unref(worker, slot->value);
    table_deinit(&bulkheads->used);
    free(bulkheads);
}
