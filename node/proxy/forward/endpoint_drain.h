/* Draining of endpoints that were removed from the configuration or marked as drained.
 * Their requests and tunnels may finish within `Service.drain`, and are then ended.
 *
 * The service cache marks the removed endpoints, and the health state the drained ones.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_ENDPOINT_DRAIN_H
#define GW_NODE_PROXY_FORWARD_ENDPOINT_DRAIN_H

struct worker;

/* Ends the requests whose drain time is over. Called once a second. */
void endpoint_drain_sweep(struct worker *worker);

#endif
