/* Bans, as a worker keeps them: who is shut out is refused before anything is done for him,
 * and who is refused by others is booked, for the next ban.
 *
 * Where nobody is banned that costs a look at a pointer. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_BAN_H
#define GW_NODE_PROXY_FILTERS_BAN_H

#include "node/proxy/exchange/exchange.h"

/* The call is routed, or was meant for no route. Notes who calls, where his failures count.
 */
bool ban_refuses(struct exchange *exchange, struct slice client_ip);
/* The same of a new connection, before its handshake; only if nobody on it can be allowed
 * by any route. */
bool ban_keeps_out(const struct acceptor *acceptor, int fd);
/* Whether the newest bans apply to an open request that has this plan. */
bool ban_covers_request(const struct exchange *exchange, const struct plan *plan,
                        struct slice client_ip);
/* Whether they apply to every request that an open connection could carry. */
bool ban_covers_connection(const struct peer *peer);
/* Of a call that is watched: its client is throttled, and its route is one that does that.
 * Sets exchange->retry_after_s. */
bool ban_throttles(struct exchange *exchange);
/* The exchange is over, and its status known. */
void ban_book(struct exchange *exchange);

/* Whether the request failed because of the gateway or of something that it depends on.
 * That counts against no client. */
bool ban_is_blameless(const struct exchange *exchange);

#endif
