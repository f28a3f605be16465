/* The route bulkheads that the requests of one worker config have used. A bulkhead belongs
 * to a route's name, so it keeps its state over changes of the configuration. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_ROUTE_BULKHEADS_H
#define GW_NODE_PROXY_UPSTREAM_ROUTE_BULKHEADS_H

struct bulkhead_state;
struct plan;
struct route_bulkheads;
struct worker;

/* Returns the bulkhead of the plan's route, valid until *bulkheads is freed. Creates
 * *bulkheads if it is NULL. Returns NULL if out of memory. */
struct bulkhead_state *route_bulkheads_get(struct worker *worker,
                                           struct route_bulkheads **bulkheads,
                                           const struct plan *plan);
void route_bulkheads_free(struct worker *worker, struct route_bulkheads *bulkheads);

#endif
