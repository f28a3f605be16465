/* A call that another gateway relays to this one, for a service that it names in
 * `gw-relay`. The header counts on connections of nodes of the cluster alone, which the
 * handshake has proven, and is taken off everybody else's requests.
 *
 * Routes and policies were the first gateway's business. Guests get a share of the room
 * that this node has left (node/balance/spare.h); a region that relays counts as one
 * client. The worker's thread only. */
#ifndef GW_NODE_PROXY_ATTEMPT_GUEST_H
#define GW_NODE_PROXY_ATTEMPT_GUEST_H

#include "node/proxy/exchange/exchange.h"

static inline bool guest_is(const struct caller *caller)
{
    return caller->peer->acceptor->config->is_relay;
}
struct badge;
struct snapshot_relay;
/* Whether the certificate is that of a node which belongs to the cluster still: one that
 * was removed has its certificate yet. */
bool guest_is_member(const struct badge *badge, const struct snapshot_relay *relay);
/* Finds its service, and whether there is room. REASON_NONE: it is the exchange's. */
enum reason guest_admit(struct exchange *exchange, const struct http_message *message);
/* The exchange is over. */
void guest_leave(struct exchange *exchange);

#endif
