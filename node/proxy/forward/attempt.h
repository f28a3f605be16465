/* Upstream attempts: choosing an endpoint and a connection, sending the request, and
 * recording the outcome. The exchange must have its upstream head written and its service
 * chosen. It may be over when any of these functions returns. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_ATTEMPT_H
#define GW_NODE_PROXY_FORWARD_ATTEMPT_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/io/send_vec.h"
#include "node/proxy/worker/worker_metrics.h"

void attempt_start(struct exchange *exchange);

/* The connect has finished; `is_connected` is false if it failed. */
void attempt_connected(struct exchange *exchange, struct upstream *upstream,
                       bool is_connected);

/* Fills `send_vec` with the head and the first run of the buffered body. */
void attempt_gather(struct exchange *exchange, struct send_vec *send_vec);

/* Records the outcome and releases the connection, to the pool if `keep` is set. */
void attempt_end(struct exchange *exchange, enum outcome outcome, bool keep);
/* Ends a failed attempt. Retries if that is allowed, and otherwise fails the exchange. */
void attempt_fail(struct exchange *exchange, enum outcome outcome);
/* The timeout of the attempt, or the wait before it, has expired. */
void attempt_due(struct exchange *exchange);
/* The response is complete. Returns the connection to the pool, or closes it. */
void attempt_done(struct exchange *exchange);
/* Cancels the current attempt, if any. This does not count against the endpoint. */
void attempt_cancel(struct exchange *exchange);
/* Ends the current attempt, if any, as a timeout. This can count against the endpoint. */
void attempt_time_out(struct exchange *exchange);

#endif
