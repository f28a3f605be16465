/* The `inFlight` policy: limits the concurrent requests of one client on the node. A
 * request counts until its response has been sent, and a tunnel until it ends. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_FILTERS_IN_FLIGHT_H
#define GW_NODE_PROXY_FILTERS_IN_FLIGHT_H

#include "node/proxy/exchange/exchange.h"

/* Releases the request's slots early. Does nothing if it holds none. */
void in_flight_leave(struct exchange *exchange);

#endif
