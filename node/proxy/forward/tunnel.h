/* Tunnels: upgraded HTTP connections and proxied TCP connections.
 *
 * The Upgrade protocols that a route allows go upstream, and a 101 that selects one of
 * them starts a tunnel. Until then the gateway holds back what the client sends after its
 * request. Without a 101 those bytes are parsed as the next request, so a fake upgrade
 * cannot smuggle one. Each direction has backpressure and can close by itself. The idle
 * timeout closes both. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_TUNNEL_H
#define GW_NODE_PROXY_FORWARD_TUNNEL_H

#include "node/proxy/exchange/exchange.h"

/* Returns the request's Upgrade protocols that the route allows, as a list in the arena;
 * empty if there are none. A request with a body cannot be upgraded. */
struct slice tunnel_wanted(struct exchange *exchange, const struct http_message *message);
/* Whether the 101 selects only protocols from that list. */
bool tunnel_accepts(const struct exchange *exchange, const struct http_message *message);
/* Starts the tunnel after a 101. `rest` is the data that followed the response head. */
void tunnel_begin(struct exchange *exchange, const struct http_message *message,
                  struct slice rest);

/* Starts the tunnel of a TCP connection, once its upstream is connected. Unlike an
 * upgraded connection it keeps its bulkhead slots, because the connection is the whole
 * request. */
void tunnel_begin_raw(struct exchange *exchange);

/* In PHASE_TUNNEL; the exchange may be over on return. */
void tunnel_from_client(struct exchange *exchange, struct slice *data);
void tunnel_from_upstream(struct exchange *exchange, struct slice data);
void tunnel_client_drained(struct exchange *exchange);
void tunnel_upstream_drained(struct exchange *exchange);
void tunnel_client_ended(struct exchange *exchange);
void tunnel_upstream_ended(struct exchange *exchange);
/* Closes the tunnel. The reason is the idle timeout, unless another is already set. */
void tunnel_expire(struct exchange *exchange);

#endif
