/* A second attempt elsewhere, while the first waits for its answer: the first head of a
 * final answer wins, the others are given up, which is no fault of their endpoints'.
 *
 * Up to `max` times per exchange, each `after` the attempt before began, for the methods of
 * `retry`, with all of the body at hand, while the service's budget lasts. If the first
 * attempt fails meanwhile, the next takes its place. What that says before its answer (1xx)
 * is dropped; if it fails, nothing has happened. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_HEDGE_H
#define GW_NODE_PROXY_FORWARD_HEDGE_H

#include "node/proxy/exchange/exchange.h"

/* An attempt begins: when there may be another one. */
void hedge_arm(struct exchange *exchange);
/* The first attempt waits, and it is time. */
bool hedge_is_due(const struct exchange *exchange, uint64_t now_ms);
/* The exchange goes on in any case. */
void hedge_start(struct exchange *exchange);
/* Sends a request that is stuck at a hung endpoint to another one, without policy or
 * budget (hang.h). The exchange goes on in any case. */
void hedge_resend(struct exchange *exchange, uint32_t index);
/* After attempt_end: the next attempt becomes the exchange's. False: there is none. */
bool hedge_take_over(struct exchange *exchange);
/* Gives up all further attempts. */
void hedge_cancel(struct exchange *exchange);
void hedge_free_all(struct worker *worker);

#endif
