/* What a request says of who sent it: ours to write, nobody else's.
 *
 * x-consumer, x-consumer-groups and the headers that Policies make of credentials are taken
 * off every request on every route, before anything looks at it; auth.h puts them on again
 * where somebody was asked who he is. So routes, limits, hashing and the upstream all see
 * the same. A request that brings none costs a look. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_IDENTITY_HEADERS_H
#define GW_NODE_PROXY_EXCHANGE_IDENTITY_HEADERS_H

#include "node/proxy/exchange/exchange.h"

/* Whether only the gateway may say it; '_' counts as '-'. */
bool identity_headers_is_ours(const struct exchange *exchange, struct slice name);
/* The message without what its sender may not say: itself, or a copy in the exchange's
 * arena. NULL: out of memory. */
const struct http_message *identity_headers_cleanse(struct exchange *exchange,
                                                    const struct http_message *message);
/* A copy in the arena with room for `more` headers and without those named; NULL: out of
 * memory, or too many headers. */
struct http_message *identity_headers_copy(struct exchange *exchange,
                                           const struct http_message *message,
                                           const struct slice *without,
                                           unsigned without_count, unsigned more);

#endif
