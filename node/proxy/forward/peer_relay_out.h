/* Relays a request through another gateway, because its service is unavailable from this
 * node's region but not from the other's, or because this node is overloaded.
 *
 * The other gateways form a service of their own (runtime_config_relay). So relaying is a
 * change of service, like a fallback, with the usual connections, retries and timeouts.
 * The outcome is not recorded for the service here: the other gateway records it for its
 * region. A relayed request is never relayed again. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_PEER_RELAY_OUT_H
#define GW_NODE_PROXY_FORWARD_PEER_RELAY_OUT_H

#include "node/proxy/exchange/exchange.h"

enum peer_relay_out {
    PEER_RELAY_OUT_NONE,   /* the service is down everywhere, or relaying is not allowed */
    PEER_RELAY_OUT_TAKEN,  /* the exchange may be over */
    PEER_RELAY_OUT_CLOSED, /* it is healthy elsewhere, but no gateway there is available */
};

/* Relays a request that its service cannot take in this region. */
enum peer_relay_out peer_relay_out_take(struct exchange *exchange);
/* Whether another node may take a request that this one would shed. Relaying costs nearly
 * as much as serving, so at most a tenth of the requests in flight are relayed, and the
 * rest are shed. */
bool peer_relay_out_has_capacity(const struct exchange *exchange);
/* Relays such a request, or sheds it if no gateway has capacity after all. */
void peer_relay_out_take_surplus(struct exchange *exchange);
/* Stops counting the request towards that tenth. */
void peer_relay_out_end(struct exchange *exchange);

/* The other gateway's response head has arrived. Returns true if it was a rejection and
 * the request was shed or went to the fallback; the exchange may then be over. */
bool peer_relay_out_read_response(struct exchange *exchange,
                                  const struct http_message *message);
/* Maps a failure to reach the other gateway to the reason that the client gets. */
enum reason peer_relay_out_reason(struct exchange *exchange, enum reason reason);
/* Cancels the relaying, and restores the head for a direct attempt. */
void peer_relay_out_leave(struct exchange *exchange);

#endif
