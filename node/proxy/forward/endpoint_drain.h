/* Draining of endpoints that were removed from the configuration or marked as drained.
 * Their requests and tunnels may finish within `Service.drain`, and are then ended.
 *
 * Removed endpoints are found when the worker adopts a configuration, and drained ones in
 * the health state. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_ENDPOINT_DRAIN_H
#define GW_NODE_PROXY_FORWARD_ENDPOINT_DRAIN_H

struct worker;

/* Starts the drain time of the endpoints that the newest configuration does not name. */
void endpoint_drain_others(struct worker *worker);
/* Ends the requests whose drain time is over. Called once a second. */
void endpoint_drain_sweep(struct worker *worker);

#endif
