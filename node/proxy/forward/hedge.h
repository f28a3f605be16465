/* Hedged requests: further attempts at other endpoints while the first one waits for its
 * response. The first final response head wins. The other attempts are cancelled, which
 * does not count against their endpoints.
 *
 * An exchange makes up to `max` hedges, each `after` the start of the previous attempt.
 * The method must be one of `retry`, the whole body must be buffered, and the service must
 * have budget left. If the current attempt fails, the oldest hedge replaces it. A hedge's
 * 1xx responses are dropped, and its failure does not affect the exchange. The exchange
 * owns its hedges. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_HEDGE_H
#define GW_NODE_PROXY_FORWARD_HEDGE_H

#include "node/proxy/exchange/exchange.h"

/* Schedules the first hedge. Called when an attempt begins. */
void hedge_arm(struct exchange *exchange);
/* Whether the current attempt is still waiting and the next hedge is due. */
bool hedge_is_due(const struct exchange *exchange, uint64_t now_ms);
/* Sends a hedge if possible. Never ends the exchange. */
void hedge_start(struct exchange *exchange);
/* Sends a request that is stuck at a hung endpoint to another one, without policy or
 * budget (hang.h). Never ends the exchange. */
void hedge_resend(struct exchange *exchange, uint32_t index);
/* After attempt_end(), makes the oldest hedge the current attempt. False: there is none. */
bool hedge_take_over(struct exchange *exchange);
/* Cancels all hedges. */
void hedge_cancel(struct exchange *exchange);
void hedge_free_all(struct worker *worker);

#endif
