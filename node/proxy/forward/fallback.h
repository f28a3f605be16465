/* What a route does when its service has no endpoint left to use: another service,
 * once, or an answer of its own. */
#ifndef GW_NODE_PROXY_FORWARD_FALLBACK_H
#define GW_NODE_PROXY_FORWARD_FALLBACK_H

#include "node/proxy/exchange/exchange.h"

/* While the request's bytes are there: makes the values of the answer's headers. False:
 * out of memory. */
bool fallback_prepare(struct exchange *exchange, const struct template_vars *vars);
/* Another service takes the call from here on; bulkhead_queue_enter is next. */
void fallback_change(struct exchange *exchange, struct worker_config_service *service);
/* True: the fallback took over; the exchange may be over. */
bool fallback_take(struct exchange *exchange, enum reason reason);

#endif
