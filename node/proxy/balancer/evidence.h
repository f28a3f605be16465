/* Decides whether the end of an attempt says anything about the upstream.
 *
 * Breakers, trials, the balancer and the adaptive limit see an attempt only through this
 * module. Metrics, traces, retries and the response to the client use the real outcome.
 * These are not evidence:
 *   - the client's deadline, and the upstream's reaction to it;
 *   - a client that aborts, uploads slowly or reads slowly;
 *   - a request that was not sent, or was sent with most of its timeout already spent;
 *   - the gateway's own lack of descriptors, ports or memory;
 *   - a kept-alive connection that the upstream closed, GOAWAY and REFUSED_STREAM;
 *   - time in which the gateway was paused (stall_detect.h).
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_EVIDENCE_H
#define GW_NODE_PROXY_BALANCER_EVIDENCE_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/worker/worker_metrics.h"

/* What is known of any attempt, including hedges and subrequests. */
struct evidence_attempt {
    const struct upstream *upstream; /* NULL: there is no connection */
    uint64_t began_ms;
    bool was_reused;
    bool is_unprocessed; /* the upstream reported that it did not process the request */
};

/* Each of these returns `outcome` if it is evidence, and otherwise OUTCOME_CANCELLED. */

/* For the exchange's current attempt, before its connection is closed. */
enum outcome evidence_outcome(const struct exchange *exchange, enum outcome outcome);
/* For a failed hedge of the exchange. */
enum outcome evidence_hedge_outcome(const struct exchange *exchange,
                                    const struct evidence_attempt *attempt,
                                    enum outcome outcome);
/* For a failed attempt that does not depend on a client. */
enum outcome evidence_failure(const struct worker *worker,
                              const struct evidence_attempt *attempt, enum outcome outcome);

/* Evaluates the response head of the current attempt, once `took_us` is set. Sets the
 * exchange's `is_response_evidence` and `is_latency_sample`. */
void evidence_read_response(struct exchange *exchange, const struct http_message *message);

/* How long the current attempt has waited for the upstream alone: without pauses and the
 * client's upload. 0 if the request has not been sent or the client is still sending. */
uint64_t evidence_waited_ms(const struct exchange *exchange);

/* Whether an attempt that began at `began_ms` has less time than the route gives it,
 * because of the client's deadline or because most of the timeout was spent earlier. */
bool evidence_is_deadline_short(const struct exchange *exchange, uint64_t began_ms);

#endif
