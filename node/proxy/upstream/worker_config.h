/* A runtime config as one worker serves it. It links routes to the worker's live state;
 * service_cache.h does that for Services.
 *
 * It holds one reference of the runtime config. Each exchange and acceptor pins it with a
 * non-atomic count, and the last unpin frees it. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_WORKER_CONFIG_H
#define GW_NODE_PROXY_UPSTREAM_WORKER_CONFIG_H

#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/route_bulkheads.h"
#include "node/proxy/worker/worker_internal.h"

struct worker_config_service; /* service_cache.h */

struct worker_config {
    struct worker *worker;
    struct runtime_config *runtime; /* shares */
    uint64_t revision;
    unsigned pins;
    uint64_t generation;                 /* increases with each config of the worker */
    struct worker_config_service *relay; /* pins; of runtime_config_relay; NULL: none */
    struct route_bulkheads *bulkheads;   /* owned; NULL before the first use */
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
