/* What the access log says of a call (node/observe/access_log.h takes the lines).
 *
 * The request's part is written when its head is there, into the exchange's arena;
 * the rest when all is over. A line is JSON, or key=value. The worker's thread. */
#ifndef GW_NODE_PROXY_EXCHANGE_ACCESS_FORMAT_H
#define GW_NODE_PROXY_EXCHANGE_ACCESS_FORMAT_H

#include "node/proxy/exchange/exchange.h"

/* The head has come. Draws whether the call is to be logged, for what it is worth. */
void access_begin(struct exchange *exchange, const struct http_message *message);
/* The same of a connection that is not HTTP: "tcp" or "tls", and the name it asked for. */
void access_begin_raw(struct exchange *exchange, struct slice protocol,
                      struct slice server_name);
/* Its route is known: draws again if that has a sample of its own. */
void access_routed(struct exchange *exchange);
/* The call is over, and its status, reason and sizes stand. */
void access_end(struct exchange *exchange);
/* A head that could not be parsed. */
void access_malformed(struct downstream *downstream, unsigned status, enum reason reason,
                      struct slice request_id);
/* Counts what was lost; once a second. */
void access_sweep(struct worker *worker);

#endif
