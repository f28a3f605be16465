/* The rest of a request body after an early response (PHASE_UPLOAD).
 *
 * The body is forwarded for as long as the upstream reads it, and discarded otherwise. Both
 * go through the request's own framing parser, so the next request on the connection starts
 * exactly where the body ends. Unless noted, the exchange may be over when a function
 * returns. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_UPLOAD_H
#define GW_NODE_PROXY_FORWARD_UPLOAD_H

#include "node/proxy/exchange/exchange.h"

/* After a status of 300 or more, an upstream that reads nothing for this long gets no more
 * of the body. The same holds for an HTTP/2 client that sends nothing. */
#define UPLOAD_REJECTED_IDLE_MS 2000u

/* Whether the upstream is still owed a part of the request. Changes nothing. */
bool upload_is_unfinished(const struct exchange *exchange);
/* Call when the whole response has been passed to the client. False: there is nothing to
 * wait for, nothing was changed, and the caller ends the exchange. */
bool upload_begin(struct exchange *exchange);

/* Takes what it can of the body from *data. */
void upload_body(struct exchange *exchange, struct slice *data);
void upload_upstream_drained(struct exchange *exchange, bool is_broken);
void upload_upstream_ended(struct exchange *exchange);
/* The response has left the client's queue. */
void upload_client_drained(struct exchange *exchange);
/* The longest time without progress, and what to do when it has passed. */
uint32_t upload_idle_ms(const struct exchange *exchange);
void upload_stalled(struct exchange *exchange);
/* Gives up the body. The response is still delivered, then an HTTP/1 connection closes. */
void upload_abort(struct exchange *exchange, enum reason reason);

/* The client is gone. If its whole body has arrived, the exchange is detached from it and
 * finishes forwarding. Does not touch the client. */
void upload_client_gone(struct exchange *exchange);
/* Ends the detached exchanges of a worker that stops. */
void upload_close_all(struct worker *worker);

#endif
