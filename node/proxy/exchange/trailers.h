/* Collects and filters the trailers of requests and responses. They are never merged into
 * the headers (RFC 9110 §6.5.1). The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_TRAILERS_H
#define GW_NODE_PROXY_EXCHANGE_TRAILERS_H

#include "node/proxy/exchange/exchange.h"

/* Appends a piece of the trailer lines from the decoder. False: out of memory. */
bool trailers_add(struct exchange *exchange, struct block **kept, struct slice piece);
/* Returns the end of a chunked body: the last chunk, the trailers that may be forwarded,
 * and the empty line. It is valid until *kept is released or appended to. */
struct slice trailers_end(struct exchange *exchange, struct block **kept, bool is_request);
/* The value of a field, before or after trailers_end; empty if it is absent. `kept` may be
 * NULL. */
struct slice trailers_value(const struct block *kept, struct slice name);

static inline bool trailers_client_is_h2(const struct exchange *exchange)
{
    return exchange->downstream->type->protocol.size > 0;
}

/* Whether response trailers are passed on. An HTTP/1.1 client must have sent "TE:
 * trailers"; every HTTP/2 client can read them. */
static inline bool trailers_reach_client(const struct exchange *exchange)
{
    return exchange->minor >= 1 &&
           (exchange->wants_trailers || trailers_client_is_h2(exchange));
}

#endif
