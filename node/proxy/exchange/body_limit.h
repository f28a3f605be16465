/* The limit on a request body (`bodyBytes`). For gRPC to an HTTP/2 upstream it applies to
 * each message, because a stream may carry any number of them. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_BODY_LIMIT_H
#define GW_NODE_PROXY_EXCHANGE_BODY_LIMIT_H

#include "node/proxy/exchange/exchange.h"

/* Whether the bytes received so far, and those that the framing announces, are within the
 * limit. `piece` is the latest part of the body, already in `body_size`; it may be empty.
 */
bool body_limit_admits(struct exchange *exchange, struct slice piece);

#endif
