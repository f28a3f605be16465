/* A route's fallback, for when its service cannot take a request: another service, or a
 * fixed response. A request falls back at most once. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_FALLBACK_H
#define GW_NODE_PROXY_FORWARD_FALLBACK_H

#include "node/proxy/exchange/exchange.h"

/* Expands the templates of the fallback response, while the request head is in the read
 * buffer. False: out of memory. */
bool fallback_prepare(struct exchange *exchange, const struct template_vars *vars);
/* Moves the request to another service. Call bulkhead_queue_enter() next. */
void fallback_change(struct exchange *exchange, struct worker_config_service *service);
/* Returns true if the fallback took over; the exchange may then be over. */
bool fallback_take(struct exchange *exchange, enum reason reason);

#endif
