/* A runtime config as one worker serves it. It maps the config's indexes to the worker's
 * live state of the same endpoints, services and routes.
 *
 * It holds one reference of the runtime config. Each exchange and acceptor pins it with a
 * non-atomic count, and the last unpin frees it. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_WORKER_CONFIG_H
#define GW_NODE_PROXY_UPSTREAM_WORKER_CONFIG_H

#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/route_bulkheads.h"
#include "node/proxy/worker/worker_internal.h"

struct worker_config_service {
    const struct target_service *target; /* borrowed from the runtime config */
    struct service_live *live;
    struct endpoint **endpoints;  /* by index; an entry is NULL when out of memory */
    struct endpoint_live **lives; /* the same, for balance_pick */
    struct worker_config_service
        *in_region; /* of target->in_region; shares the rest; owned */
};

struct worker_config {
    struct worker *worker;
    struct runtime_config *runtime; /* shares */
    uint64_t revision;
    unsigned pins;
    struct worker_config_service *services; /* by number */
    uint32_t service_count;
    struct worker_config_service
        relay;                         /* of runtime_config_relay; without a target: none */
    struct route_bulkheads *bulkheads; /* owned; NULL before the first use */
};

/* Takes the reference of `runtime`, even on failure. The result is pinned once. Returns
 * NULL if out of memory. */
struct worker_config *worker_config_new(struct worker *worker,
                                        struct runtime_config *runtime);
static inline struct worker_config *worker_config_pin(struct worker_config *worker_config)
{
    worker_config->pins++;
    return worker_config;
}
/* The fallback or mirror `other`, for a request to `first`. It stays in the region if
 * `first` must. */
static inline struct worker_config_service *
worker_config_other(struct worker_config *worker_config, const struct target_service *first,
                    const struct service_handle *other)
{
    struct worker_config_service *service = &worker_config->services[other->number];

    return first->is_strictly_local && !service->target->is_strictly_local
               ? service->in_region
               : service;
}
/* Accepts NULL. */
void worker_config_unpin(struct worker_config *worker_config);
/* The bulkhead of the plan's route; the same over changes of the configuration. NULL: out
 * of memory. */
static inline struct bulkhead_state *
worker_config_bulkhead(struct worker_config *worker_config, const struct plan *plan)
{
    return route_bulkheads_get(worker_config->worker, &worker_config->bulkheads, plan);
}

static inline struct route_counts *worker_config_route(struct worker_config *worker_config,
                                                       const struct plan *plan)
{
    struct worker_metrics *counts = &worker_config->worker->counts;

    return plan == NULL ? counts->unmatched
                        : worker_metrics_cached_route(counts, plan->serial, &plan->route);
}

#endif
