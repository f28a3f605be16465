/* Bans on a worker. Its filters reject a banned client before any other work, and count
 * error responses towards the next ban. The functions here check connections and open
 * requests. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_BAN_H
#define GW_NODE_PROXY_FILTERS_BAN_H

#include "node/proxy/exchange/exchange.h"

/* Whether a new connection is closed before its handshake: its client is banned, and no
 * route exempts it. */
bool ban_rejects_accept(const struct worker_listener *listener, int fd);
/* Whether the newest bans apply to an open request that has this plan. */
bool ban_covers_request(const struct exchange *exchange, const struct plan *plan,
                        struct slice client_ip);
/* Whether they apply to every request that an open connection could carry. */
bool ban_covers_connection(const struct client_info *peer);

#endif
