/* Answers that the gateway makes itself: problems with their reason, and what
 * routes say by `respond` and `redirect`. */
#ifndef GW_NODE_PROXY_FORWARD_LOCAL_REPLY_H
#define GW_NODE_PROXY_FORWARD_LOCAL_REPLY_H

#include "node/proxy/exchange/exchange.h"

/* A problem document; `allowed`: bits of methods, for 405. Ends the exchange. */
void local_reply_problem(struct exchange *exchange, enum reason reason, uint32_t allowed);
/* To OPTIONS that goes no further: 204 with the methods. Ends the exchange. */
void local_reply_options(struct exchange *exchange, uint32_t allowed);
/* For a head that could not be parsed: there is no exchange. Sends and ends the
 * connection. */
void local_reply_malformed(struct downstream *downstream, unsigned status,
                           enum reason reason);
/* The plan's own answer, or that of exchange->reply; `vars` NULL: with the values made
 * before. Ends the exchange. */
void local_reply_plan(struct exchange *exchange, const struct template_vars *vars);
/* The same problem over a bare descriptor, for a connection over a limit: best effort. What
 * is not plain HTTP is closed without a word. */
void local_reply_overloaded(struct worker *worker, int fd, bool is_plain_http);
/* Ends a gRPC response that has begun with DEADLINE_EXCEEDED or RESOURCE_EXHAUSTED in its
 * trailers; a reset would be reported as INTERNAL. The attempt must have ended. False: that
 * does not apply or failed, and the exchange is still to be aborted. */
bool local_reply_grpc_trailers(struct exchange *exchange, enum reason reason);

#endif
