/* The timeouts of an exchange (docs/guides/timeouts.md): the total deadline, the current
 * attempt, the next hedge, and a lack of progress. One timer serves them all;
 * exchange_rearm() in exchange_lifecycle.h sets it. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_EXCHANGE_TIME_H
#define GW_NODE_PROXY_FORWARD_EXCHANGE_TIME_H

#include "node/proxy/exchange/exchange.h"

/* The callback of `exchange->deadline`; it may end the exchange. */
void exchange_time_due(struct deadline *deadline, uint64_t now_ms);
/* Adds a pause of the worker to the gateway's own timeouts. A client's deadline stays. */
void exchange_time_postpone(struct deadline *deadline, uint64_t by_ms);

#endif
