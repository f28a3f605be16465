/* Endpoints that the newest configuration names no more, or that are drained: what is under
 * way there may finish for as long as `Service.drain` said, and is then cut, tunnels
 * included.
 *
 * The first are noticed when a snapshot is joined to the worker's endpoints, the others on
 * the board; both are looked after once a second. The worker's thread only. */
#ifndef GW_NODE_PROXY_ATTEMPT_ENDPOINT_DRAIN_H
#define GW_NODE_PROXY_ATTEMPT_ENDPOINT_DRAIN_H

#include "node/proxy/upstream/connection_pool.h"
#include "node/runtime_config/runtime_config.h"

/* The snapshot that is being joined names it. */
void endpoint_drain_named(struct endpoint *endpoint, const struct target_service *target);
/* It is joined: whom it did not name has until then. */
void endpoint_drain_others(struct worker *worker);
/* Cuts what has had its time. */
void endpoint_drain_sweep(struct worker *worker);

#endif
