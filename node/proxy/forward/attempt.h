/* Attempts at upstreams: which endpoint, on which connection, what became of it,
 * and whether to try again. Called with an exchange that has its head written
 * and its service chosen. In any of these the exchange may end. */
#ifndef GW_NODE_PROXY_FORWARD_ATTEMPT_H
#define GW_NODE_PROXY_FORWARD_ATTEMPT_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/io/send_vec.h"
#include "node/proxy/worker/worker_metrics.h"

void attempt_start(struct exchange *exchange);

/* There is a connection, or there will be none. */
void attempt_connected(struct exchange *exchange, struct upstream *upstream, bool is_there);

/* All that there is of the request so far, to be sent. */
void attempt_gather(struct exchange *exchange, struct send_vec *send_vec);

/* Books what became of it and lets go of the connection. */
void attempt_end(struct exchange *exchange, enum outcome outcome, bool keep);
/* The attempt failed so: tries again if it may, else the exchange fails. */
void attempt_fail(struct exchange *exchange, enum outcome outcome);
/* The deadline of the try, or of the pause before it, has passed. */
void attempt_due(struct exchange *exchange);
/* The answer came whole: the connection goes back, or is closed. */
void attempt_done(struct exchange *exchange);
/* Gives up what is under way, if anything: no fault of the endpoint's. */
void attempt_cancel(struct exchange *exchange);
/* Gives up what is under way because it took too long: the endpoint's fault. */
void attempt_give_up(struct exchange *exchange);

#endif
