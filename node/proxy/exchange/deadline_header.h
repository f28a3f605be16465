/* Deadline propagation. A header gives the upstream the time that the gateway will wait
 * for an attempt, so that it can abandon work whose result would be discarded. The header
 * is `gw-timeout-ms`, in whole milliseconds from now. For gRPC it is `grpc-timeout`, which
 * carries the client's own deadline.
 *
 * It is the last header and is rewritten for each attempt, because a retry has less time.
 * `gw-timeout-ms` in a request is honoured only from a trusted proxy. The gateway adds no
 * header if there is no timeout, for an upgrade, or if a policy sets or removes it. The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_DEADLINE_HEADER_H
#define GW_NODE_PROXY_EXCHANGE_DEADLINE_HEADER_H

#include "node/proxy/exchange/exchange.h"

/* Sets the exchange's deadline and its idle and header timeouts, from the plan and the
 * request. */
void deadline_header_begin(struct exchange *exchange, const struct http_message *message);
/* Copies the upstream head, with space for the deadline header. False: out of memory. */
bool deadline_header_keep_head(struct exchange *exchange, struct slice head);
/* Replaces that head with a copy that has one more line, "name: value\r\n". False: out of
 * memory, and the head is unchanged. */
bool deadline_header_add(struct exchange *exchange, struct slice line);
/* Writes the deadline header and the end of the head for the attempt that begins now. */
void deadline_header_write(struct exchange *exchange);

#endif
