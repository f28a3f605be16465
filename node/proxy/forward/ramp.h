/* The concurrency bound of a Service or a route that is recovering.
 *
 * A request beyond the bound waits for a moment, and is then sent anyway. So the ramp
 * spreads the first burst and never refuses a request. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_RAMP_H
#define GW_NODE_PROXY_FORWARD_RAMP_H

#include "node/proxy/exchange/exchange.h"

/* Whether the request is subject to a ramp. It must then be counted in its Service's
 * bulkhead, even if that has no limit. */
bool ramp_applies(const struct exchange *exchange);
/* Call it if ramp_applies(). Returns true if the request has to wait. */
bool ramp_delays(struct exchange *exchange);
/* The timer of a request that waits has fired. */
void ramp_resume(struct exchange *exchange);

#endif
