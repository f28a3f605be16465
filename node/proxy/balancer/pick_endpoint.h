/* Picks the endpoint for an attempt, a hedge or a subrequest, by passing the worker's
 * state to the algorithms of node/balance. The worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_PICK_ENDPOINT_H
#define GW_NODE_PROXY_BALANCER_PICK_ENDPOINT_H

#include "node/proxy/exchange/exchange.h"

/* Whether the endpoint has a connection that can serve the peer, or may open one. */
bool pick_endpoint_has_connection(const struct worker_config_service *service,
                                  uint32_t index, const struct client_info *peer);
/* Counts a request as in flight at the chosen endpoint. Returns false if another worker
 * has just taken its last slot. */
bool pick_endpoint_enter(const struct worker *worker,
                         const struct worker_config_service *service, uint32_t index);
/* Records the end of the current attempt in its endpoint's load, latency and failures. */
void pick_endpoint_record(const struct exchange *exchange, enum outcome outcome,
                          uint64_t at_us);
/* The same for a hedge or a subrequest that ends now, and counts it in the metrics.
 * `evidence` is `outcome` as filtered by evidence.h. `status` is 0 without a response. */
void pick_endpoint_leave(struct worker *worker, const struct worker_config_service *service,
                         uint32_t index, uint64_t began_us, enum outcome outcome,
                         enum outcome evidence, unsigned status);
/* Picks an untried endpoint for the next attempt; BALANCE_NONE: there is none. An endpoint
 * at its connection limit is skipped and marked as tried. */
uint32_t pick_endpoint_for_attempt(struct exchange *exchange, uint64_t now_us);
/* Whether an untried endpoint is up and accepts connections. */
bool pick_endpoint_is_left(const struct exchange *exchange);
/* Whether an endpoint that was tried has a name with further addresses. */
bool pick_endpoint_has_address_left(const struct exchange *exchange);
/* Whether an untried endpoint is left, including those that refuse connections or are
 * down. */
bool pick_endpoint_has_last_resort(const struct exchange *exchange);
/* Whether an untried endpoint is left that was ejected only for failed requests. */
bool pick_endpoint_has_ejected(const struct exchange *exchange);
/* Whether an endpoint is up, accepts connections and has not just reset a request. */
bool pick_endpoint_has_stable_endpoint(const struct worker_config_service *service,
                                       uint64_t now_ms);
/* As for an attempt, but only a healthy endpoint that can take the request at once. */
uint32_t pick_endpoint_for_hedge(struct exchange *exchange, uint64_t now_us);
/* As for a hedge, but no endpoint that has an overdue request. */
uint32_t pick_endpoint_for_resend(struct exchange *exchange, uint64_t now_us);
/* For the next attempt of a subrequest; BALANCE_NONE: no endpoint is left. */
uint32_t pick_endpoint_for_subrequest(struct worker *worker,
                                      const struct worker_config_service *service,
                                      const struct affinity *affinity,
                                      const uint32_t *tried, uint32_t tried_count,
                                      uint64_t now_us);

#endif
