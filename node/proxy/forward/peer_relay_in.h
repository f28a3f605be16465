/* Admits requests that another gateway relays to this one, for the service named in
 * `gw-relay`. The header is honoured only on connections that the handshake has
 * authenticated as a node of the cluster. It is removed from all other requests.
 *
 * The first gateway has already applied routes and policies. Relayed requests get a share
 * of this node's spare capacity (node/balance/relay_capacity.h). If the sender does not
 * identify the client, its whole region counts as one client. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_PEER_RELAY_IN_H
#define GW_NODE_PROXY_FORWARD_PEER_RELAY_IN_H

#include "node/proxy/exchange/exchange.h"

struct client_cert;
struct runtime_config_relay;
/* Whether the certificate belongs to a current member of the cluster. A node that was
 * removed still has its certificate. */
bool peer_relay_in_is_member(const struct client_cert *client_cert,
                             const struct runtime_config_relay *relay);
/* Finds the request's service and checks for capacity. On REASON_NONE, exchange->service
 * is set. */
enum reason peer_relay_in_admit(struct exchange *exchange,
                                const struct http_message *message);
/* Stops counting the request as relayed. Does nothing if it is not counted. */
void peer_relay_in_leave(struct exchange *exchange);

#endif
