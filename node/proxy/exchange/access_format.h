/* Formats the access log entry of a request. node/observe/access_log.h writes the lines.
 *
 * The request's part is formatted into the exchange's arena when the head arrives, and the
 * rest when the exchange ends. A line is JSON or key=value. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_ACCESS_FORMAT_H
#define GW_NODE_PROXY_EXCHANGE_ACCESS_FORMAT_H

#include "node/proxy/exchange/exchange.h"

/* Called when the request head has arrived. Makes a provisional sampling decision. */
void access_begin(struct exchange *exchange, const struct http_message *message);
/* The same for a connection that is not HTTP. `protocol` is "tcp" or "tls", and
 * `server_name` is the SNI. */
void access_begin_raw(struct exchange *exchange, struct slice protocol,
                      struct slice server_name);
/* Called after routing. Samples again if the route has its own sample rate. */
void access_routed(struct exchange *exchange);
/* Called when the exchange is over and its status, reason and sizes are final. */
void access_end(struct exchange *exchange);
/* Logs a request whose head could not be parsed. */
void access_malformed(struct downstream *downstream, unsigned status, enum reason reason,
                      struct slice request_id);
/* Counts the lines that were lost. Called once a second. */
void access_sweep(struct worker *worker);

#endif
