/* The parts of the URL that the client used and that the upstream cannot see: the port, and
 * the path prefix that was stripped on the way. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_PUBLIC_URL_H
#define GW_NODE_PROXY_EXCHANGE_PUBLIC_URL_H

#include "node/proxy/exchange/exchange.h"

/* Returns the port that goes with `host` and `scheme`, which are the results of
 * header_rewrite_host and header_rewrite_scheme. */
uint16_t public_url_port(const struct downstream *downstream,
                         const struct http_message *message, bool is_trusted,
                         struct slice host, struct slice scheme);

/* Returns a trusted proxy's X-Forwarded-Prefix followed by `own`, without a final slash.
 * The result lives in the arena. Its data is NULL when out of memory. */
struct slice public_url_prefix(const struct downstream *downstream,
                               const struct http_message *message, struct slice own,
                               struct arena *arena);

/* For HTTP/1.0 without Host: returns a copy of the message, in the exchange's arena, whose
 * `host` is the address that the client connected to (RFC 9112 §3.3). `host_name` stays
 * empty, so only routes without hosts match. NULL: out of memory, or the socket is gone. */
const struct http_message *public_url_add_host(struct exchange *exchange,
                                               const struct http_message *message);

#endif
