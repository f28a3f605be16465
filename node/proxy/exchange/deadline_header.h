/* How long the gateway waits for an attempt, told to the upstream, so that it need not go
 * on with what nobody waits for any more: `gw-timeout-ms`, whole milliseconds from now, or
 * the `grpc-timeout` of a call by gRPC, which is its caller's own.
 *
 * It is the last header, and written anew for each attempt: a retry has less time. A
 * trusted proxy in front may say the same of itself; from anybody else it counts for
 * nothing. Routes that wait for ever, upgrades, and policies that set or remove the header
 * have none of ours. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_DEADLINE_HEADER_H
#define GW_NODE_PROXY_EXCHANGE_DEADLINE_HEADER_H

#include "node/proxy/exchange/exchange.h"

/* Sets the exchange's deadline and its limits on silence, from the plan and the request. */
void deadline_header_begin(struct exchange *exchange, const struct http_message *message);
/* Copies the head that goes upstream, its end still open. False: out of memory. */
bool deadline_header_keep_head(struct exchange *exchange, struct slice head);
/* One more line, "name: value" and the end of the line, in a copy of that head. False: out
 * of memory, and it is as it was. */
bool deadline_header_add(struct exchange *exchange, struct slice line);
/* Ends the head for the attempt that begins now. */
void deadline_header_tell(struct exchange *exchange);

#endif
