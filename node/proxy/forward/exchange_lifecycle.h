/* The events that advance and end an exchange. Unless stated otherwise, the exchange may be
 * over when one of these functions returns. The worker's thread only.
 *
 * exchange_begin.c routes the request and runs the filters. bulkhead_queue.c admits it.
 * attempt.c sends it to an endpoint, and retry.c and hedge.c repeat that. response.c and
 * body_stream.c relay the response, or local_reply.c generates one. exchange_time.c has the
 * timeouts, and exchange_lifecycle.c ends the exchange. */
#ifndef GW_NODE_PROXY_FORWARD_EXCHANGE_LIFECYCLE_H
#define GW_NODE_PROXY_FORWARD_EXCHANGE_LIFECYCLE_H

#include "node/proxy/exchange/exchange.h"

/* ---- from the client's side ---- */

/* The request headers have arrived. `message` is borrowed for the call. `*rest` is the
 * input after them, and is advanced past what is consumed. */
void exchange_begin(struct downstream *downstream, const struct http_message *message,
                    struct slice *rest);
/* Proxies a TCP connection to the plan's service. `protocol` and `server_name` are for the
 * access log. The connection too may be closed on return. */
void exchange_begin_raw(struct downstream *downstream, const struct plan *plan,
                        struct slice protocol, struct slice server_name);
/* Counts and logs a rejected TCP connection. Does not close it. */
void exchange_refuse_raw(struct downstream *downstream, enum reason reason,
                         struct slice protocol, struct slice server_name);
/* More of the request body. Advances *data past what is consumed. */
void exchange_body(struct exchange *exchange, struct slice *data);
/* The client's write queue is empty again. */
void exchange_drained(struct exchange *exchange);
/* The client has closed, and has no exchange on return. Does not call the client. */
void exchange_client_gone(struct exchange *exchange);

/* ---- from filters and the upstream's side ---- */

/* Continues a request that a filter paused. */
void exchange_resume(struct exchange *exchange);
/* Makes no more attempts. Sends an error response, or aborts a response that has begun. */
void exchange_fail(struct exchange *exchange, enum reason reason);
/* Its endpoint was removed, and the drain time is over. */
void exchange_cut(struct exchange *exchange);
/* The whole response has been passed to the client. Ends the attempt, if there is one, and
 * the exchange, once the rest of the request has been forwarded or discarded. */
void exchange_finish(struct exchange *exchange, bool is_queued);
/* Sets the timer for the current phase. The exchange goes on. */
void exchange_rearm(struct exchange *exchange);

/* Frees the exchanges that the worker keeps for reuse. */
void exchange_free_all(struct worker *worker);

#endif
