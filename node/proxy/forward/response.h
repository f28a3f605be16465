/* Relays the response of the current attempt to the client. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_RESPONSE_H
#define GW_NODE_PROXY_FORWARD_RESPONSE_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/upstream.h"

/* The callbacks for an attempt's upstream, whose `user` is the exchange. */
extern const struct upstream_events response_events;

/* The upstream ended before the response was complete, or its end delimits the response.
 * The exchange may be over on return. */
void response_ended(struct exchange *exchange, enum upstream_end end);

#endif
