/* A call goes by way of another gateway: because the service is out for this node's region
 * and not for the other's, or because this node has too much to do.
 *
 * The other gateways are a service of their own (runtime_config_relay), so a detour is a
 * change of service, as a fallback is: connections, retries and timeouts are those of any
 * attempt. What becomes of it says nothing about the service here: the other gateway books
 * it for its region. One hop: what came from a gateway goes no further. The worker's thread
 * only.
 */
#ifndef GW_NODE_PROXY_FORWARD_PEER_RELAY_OUT_H
#define GW_NODE_PROXY_FORWARD_PEER_RELAY_OUT_H

#include "node/proxy/exchange/exchange.h"

enum peer_relay_out {
    PEER_RELAY_OUT_NONE,   /* the service is out everywhere, or nothing is relayed */
    PEER_RELAY_OUT_TAKEN,  /* the exchange may be over */
    PEER_RELAY_OUT_CLOSED, /* it is well elsewhere, but no gateway there can be asked */
};

/* Instead of the service, which does not take the call. */
enum peer_relay_out peer_relay_out_take(struct exchange *exchange);
/* Whether another node may take a call that this one has too much to do for. To relay a
 * call costs a node nearly what it costs to serve it, so a tenth of all may go, and the
 * rest is shed. */
bool peer_relay_out_has_room(const struct exchange *exchange);
/* The first attempt of such a call; where there is no room after all it is shed. */
void peer_relay_out_take_surplus(struct exchange *exchange);
/* The exchange is over. */
void peer_relay_out_end(struct exchange *exchange);

/* The other gateway's answer has come. True: it was a refusal, and the exchange has gone on
 * otherwise; it may be over. */
bool peer_relay_out_answered(struct exchange *exchange, const struct http_message *message);
/* What its client is told where the way, and not the service, has failed. */
enum reason peer_relay_out_reason(struct exchange *exchange, enum reason reason);
/* The call goes elsewhere after all: its head is as before. */
void peer_relay_out_leave(struct exchange *exchange);

#endif
