/* Identity headers, which only the gateway may set.
 *
 * x-consumer, x-consumer-groups and the headers that Policies derive from credentials are
 * removed from every request on every route, before routing. Authentication adds them
 * again. So routes, limits, hashing and the upstream all see the same values. A request
 * without such headers is not copied. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_IDENTITY_HEADERS_H
#define GW_NODE_PROXY_EXCHANGE_IDENTITY_HEADERS_H

#include "node/proxy/exchange/exchange.h"

/* Whether only the gateway may set this header; '_' counts as '-'. */
bool identity_headers_is_ours(const struct exchange *exchange, struct slice name);
/* Returns the message without identity headers: the message itself, or a copy in the
 * exchange's arena. NULL: out of memory. */
const struct http_message *identity_headers_strip(struct exchange *exchange,
                                                  const struct http_message *message);
/* Returns a copy in the arena, without the named headers and with capacity for `more`.
 * NULL: out of memory, or too many headers. */
struct http_message *identity_headers_copy(struct exchange *exchange,
                                           const struct http_message *message,
                                           const struct slice *without,
                                           unsigned without_count, unsigned more);

#endif
