/* Calls of one caller that are under way, against the inFlight limits of the plan. A call
 * counts until its answer has gone, a tunnel until it ends. The worker's thread only; the
 * counts are the node's. */
#ifndef GW_NODE_PROXY_FILTERS_IN_FLIGHT_H
#define GW_NODE_PROXY_FILTERS_IN_FLIGHT_H

#include "node/proxy/exchange/exchange.h"

/* False: a limit is reached, and the call counts nowhere. */
bool in_flight_enter(struct exchange *exchange, const struct template_vars *vars);
void in_flight_leave(struct exchange *exchange);

#endif
