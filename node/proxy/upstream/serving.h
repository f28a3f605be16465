/* A snapshot as one worker serves it: the snapshot's dense numbers joined to what
 * the worker knows of the same endpoints, services and routes.
 *
 * Shares one reference of the snapshot; pinned by a plain count per exchange and
 * listening socket, and gone with the last pin. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_SERVING_H
#define GW_NODE_PROXY_UPSTREAM_SERVING_H

#include "node/proxy/upstream/pool.h"
#include "node/proxy/worker/core.h"

struct serving_service {
    const struct target_service *target; /* borrowed from the snapshot */
    struct service_live *live;
    struct endpoint **endpoints;       /* by index; an entry is NULL when out of memory */
    struct endpoint_live **lives;      /* the same, for balance_pick */
    struct serving_service *in_region; /* of target->in_region; shares the rest; owned */
};

struct route_gate;

struct serving {
    struct worker *worker;
    struct snapshot *snapshot; /* shares */
    uint64_t revision;
    unsigned pins;
    struct serving_service *services; /* by number */
    uint32_t service_count;
    struct serving_service relay; /* of snapshot_relay; without a target: none */
    struct route_counts **routes; /* by plan number; filled at first use */
    struct route_gate **gates;    /* the same; NULL before the first */
    uint32_t plan_count;
};

/* Takes the reference of the snapshot, also on failure. Pinned once. NULL: out of memory.
 */
struct serving *serving_new(struct worker *worker, struct snapshot *snapshot);
static inline struct serving *serving_pin(struct serving *serving)
{
    serving->pins++;
    return serving;
}
/* The fallback or mirror `other`, for a request to `first`. It stays in the region if
 * `first` must. */
static inline struct serving_service *serving_other(struct serving *serving,
                                                    const struct target_service *first,
                                                    const struct target_service *other)
{
    struct serving_service *service = &serving->services[other->number];

    return first->is_strictly_local && !other->is_strictly_local ? service->in_region
                                                                 : service;
}
/* NULL is fine. */
void serving_unpin(struct serving *serving);
/* The bulkhead of the plan's route; the same over changes of the configuration. NULL: out
 * of memory. */
struct gate *serving_gate(struct serving *serving, const struct plan *plan);
struct route_counts *serving_route(struct serving *serving, const struct plan *plan);

#endif
