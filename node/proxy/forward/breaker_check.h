/* The circuit breaker check before each attempt. It costs one load while the Service is
 * healthy. A request that it does not admit goes to another region or to the route's
 * fallback, or is rejected with Retry-After. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_BREAKER_CHECK_H
#define GW_NODE_PROXY_FORWARD_BREAKER_CHECK_H

#include "node/proxy/exchange/exchange.h"

/* The slow path of breaker_check_allow(). */
bool breaker_check_decide(struct exchange *exchange);
/* Whether the next attempt may be made. If not, the exchange may be over. */
static inline bool breaker_check_allow(struct exchange *exchange)
{
    return exchange->is_admitted ||
           health_slot_is_unrestricted(exchange->service->target->health_state) ||
           breaker_check_decide(exchange);
}

#endif
