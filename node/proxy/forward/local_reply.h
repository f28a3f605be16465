/* Responses that the gateway generates itself: problem documents, and those of routes with
 * `respond` or `redirect`. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_LOCAL_REPLY_H
#define GW_NODE_PROXY_FORWARD_LOCAL_REPLY_H

#include "node/proxy/exchange/exchange.h"

/* Sends a problem document and ends the exchange. `allowed` has the method bits for a
 * 405. */
void local_reply_problem(struct exchange *exchange, enum reason reason, uint32_t allowed);
/* Responds to an OPTIONS request that is not forwarded, with 204 and Allow. Ends the
 * exchange. */
void local_reply_options(struct exchange *exchange, uint32_t allowed);
/* Responds to a head that could not be parsed, and so has no exchange. Then ends the
 * connection. */
void local_reply_malformed(struct downstream *downstream, unsigned status,
                           enum reason reason);
/* Sends the response of exchange->reply, or else of the plan, and ends the exchange. If
 * `vars` is NULL, it uses exchange->reply_values. */
void local_reply_plan(struct exchange *exchange, const struct template_vars *vars);
/* Writes a 503 to a bare descriptor (best effort) and closes it, for a connection over a
 * limit. A connection that is not plain HTTP is only closed. */
void local_reply_overloaded(struct worker *worker, int fd, bool is_plain_http);
/* Ends a gRPC response that has begun with DEADLINE_EXCEEDED or RESOURCE_EXHAUSTED in its
 * trailers; a reset would be reported as INTERNAL. The attempt must have ended. False: that
 * does not apply or failed, and the exchange is still to be aborted. */
bool local_reply_grpc_trailers(struct exchange *exchange, enum reason reason);

#endif
