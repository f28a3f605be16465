/* Bulkheads on the request path. A request passes its route's bulkhead, then its service's,
 * and holds both slots until it ends. A request that finds no slot waits in a queue, but
 * never so long that the response would miss its deadline.
 *
 * A service may also have a concurrency limit, fixed or adapted to its latency. The lower
 * limit applies. Up to its maximum, the adaptive limit does not delay a request for the
 * sake of less important ones.
 *
 * A service has no bulkhead by default. One with a queue but no `inFlight` counts only
 * requests that wait for response headers, and does not count long-lived streams at all.
 * Near the node's own limits, service_headroom.h bounds a service that has no `inFlight`.
 * Clients share all limits as fair_share.h describes.
 *
 * All limits hold for the node. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_BULKHEAD_QUEUE_H
#define GW_NODE_PROXY_FORWARD_BULKHEAD_QUEUE_H

#include "node/proxy/forward/fair_share.h"
#include "node/proxy/upstream/bulkhead_state.h"

struct exchange;
struct worker_config_service;
struct worker;

/* Starts the first attempt, now or once a slot is free. The exchange may end. */
void bulkhead_queue_enter(struct exchange *exchange);
/* The timer of a queued exchange has fired. The exchange may end. */
void bulkhead_queue_due(struct exchange *exchange);
/* Removes a rejected request from its queue, so that it gets no slot while its response
 * waits for the client. */
void bulkhead_queue_cancel_wait(struct exchange *exchange);
/* The exchange is over: releases its slots, or leaves the queue. Requests that get these
 * slots continue in bulkhead_queue_run(), not in this function. */
void bulkhead_queue_leave(struct exchange *exchange);
/* Releases only the service's slot, for example when the request changes service. */
void bulkhead_queue_leave_service(struct exchange *exchange);
/* The response is being relayed and is not complete: releases the slot of a default
 * bulkhead. */
void bulkhead_queue_response_streams(struct exchange *exchange);
/* Takes a slot of the service without waiting, for a request that has no exchange. Returns
 * false if none is free. Release the result with bulkhead_queue_release(); it is NULL if
 * there is no limit. */
bool bulkhead_queue_try(struct worker *worker, const struct worker_config_service *service,
                        struct bulkhead_state **ret_bulkhead);
void bulkhead_queue_release(struct worker *worker, struct bulkhead_state *bulkhead);
/* How many requests to the service may be in flight on the node; 0: unlimited. */
uint32_t bulkhead_queue_limit(const struct worker_config_service *service);
/* Records the latency of a request to the service, or the time until it timed out. */
void bulkhead_queue_record_latency(struct exchange *exchange, uint64_t took_us,
                                   uint64_t now_us);
/* Reports that the route's limit (index 0) or the service's (1) was reached. */
void bulkhead_queue_report_slot(const struct exchange *exchange, unsigned index);
/* Whether the exchange must leave the endpoints' free slots to another client. */
bool bulkhead_queue_yields_endpoint(struct exchange *exchange);
/* The exchange has got a connection within the endpoints' limits. */
void bulkhead_queue_has_endpoint(struct exchange *exchange);
/* All endpoints are at their limits. If another client holds most of their slots, waits
 * for a preemption and then calls attempt_start() with the first `tried_count` entries of
 * `tried`. Returns false if the request does not wait. */
bool bulkhead_queue_wait_endpoint(struct exchange *exchange, uint32_t tried_count);
/* Resumes the requests that got a slot. Called once per loop iteration. */
void bulkhead_queue_run(struct worker *worker);

#endif
