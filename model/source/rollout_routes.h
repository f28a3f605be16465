/* The order in which Routes that match the same requests may change, for rollout_order.c.
 *
 * Three steps keep every request with its old Route or its final one:
 *  1. New matches are added, from the highest precedence down.
 *  2. Routes that keep their match are changed.
 *  3. Old matches are removed, from the lowest precedence up.
 * A Route whose match changes takes part in 1 and 3. One thread. */
#ifndef GW_MODEL_SOURCE_ROLLOUT_ROUTES_H
#define GW_MODEL_SOURCE_ROLLOUT_ROUTES_H

#include "base/dependency_graph.h"
#include "model/catalog/resource.h"

enum route_step {
    ROUTE_STEP_ADD,
    ROUTE_STEP_CHANGE,
    /* The node is something that the Route uses, such as a Policy. */
    ROUTE_STEP_CHANGE_SHARED,  /* it may expose more than before */
    ROUTE_STEP_PROTECT_SHARED, /* it cannot */
    ROUTE_STEP_REMOVE
};

/* A Route's match for one of its hosts. */
struct route_match_step {
    const struct resource *route;
    struct slice host; /* empty: any */
    struct slice path; /* without a trailing slash; empty for a regex too */
    uint32_t node;
    uint8_t step;      /* enum route_step */
    uint8_t path_rank; /* regex, prefix, exact */
    bool is_protected;
};

struct rollout_routes {
    struct arena *arena; /* borrowed */
    struct route_match_step *items;
    size_t count, capacity;
    bool has_mixed_hosts; /* a Route's precedence differs between its hosts */
    bool failed;          /* out of memory */
};

void rollout_routes_add(struct rollout_routes *routes, const struct resource *route,
                        uint32_t node, enum route_step step, bool is_protected);
/* Writes the nodes of one step to `out`, in the order of that step. A node may repeat.
 * Returns their number, which is at most `routes->count`. */
size_t rollout_routes_list(struct rollout_routes *routes, enum route_step step,
                           uint32_t *out);
/* Adds an edge for each two matches that overlap. False: there are too many. */
bool rollout_routes_link(struct rollout_routes *routes, struct dependency_graph *graph);

#endif
