/* A call that another gateway relays to this one, for a service that it names in
 * `gw-relay`. The header counts on connections of nodes of the cluster alone, which the
 * handshake has proven, and is taken off everybody else's requests.
 *
 * Routes and policies were the first gateway's business. Guests get a share of the room
 * that this node has left (node/balance/relay_capacity.h); a region that relays counts as
 * one client. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_PEER_RELAY_IN_H
#define GW_NODE_PROXY_FORWARD_PEER_RELAY_IN_H

#include "node/proxy/exchange/exchange.h"

struct client_cert;
struct runtime_config_relay;
/* Whether the certificate is that of a node which belongs to the cluster still: one that
 * was removed has its certificate yet. */
bool peer_relay_in_is_member(const struct client_cert *client_cert,
                             const struct runtime_config_relay *relay);
/* Finds its service, and whether there is room. REASON_NONE: it is the exchange's. */
enum reason peer_relay_in_admit(struct exchange *exchange,
                                const struct http_message *message);
/* The exchange is over. */
void peer_relay_in_leave(struct exchange *exchange);

#endif
