/* Detects endpoints that accept requests and do not respond, long before a timeout does.
 *
 * A request is overdue when it has waited far longer than its class usually does
 * (node/balance/latency_table.h) and its endpoint has responded to nothing in that time.
 * Several overdue requests make the node divert traffic (node/balance/suspicion.h), and
 * idempotent ones are resent to another endpoint as hedges.
 *
 * The same rules apply in narrower scopes, the request's Route and its class, if that class
 * is known to be quick (node/balance/partial_hang.h). The worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_HANG_H
#define GW_NODE_PROXY_BALANCER_HANG_H

#include "http/message.h"

struct exchange;
struct worker_config_service;
struct suspicion;

/* Classifies the request, once its Service is known. */
void hang_read_request(struct exchange *exchange, const struct http_message *message);
/* The strongest suspicion that applies to the request at an endpoint: `endpoint` itself, or
 * that of the request's Route or class there. */
struct suspicion *hang_suspicion(const struct exchange *exchange,
                                 struct suspicion *endpoint);
/* Whether the request is a good trial: it can be resent, and its latency is known. */
bool hang_is_safe_trial(const struct exchange *exchange);
/* An attempt has become the exchange's current one. */
void hang_watch_attempt(struct exchange *exchange);
/* Call when `due_ms` has passed. Returns the index of the endpoint to which the request
 * must be resent, or BALANCE_NONE. */
uint32_t hang_check(struct exchange *exchange, uint64_t now_ms);
/* A resent request got its response first. Returns true if that confirms the hang of the
 * current attempt's endpoint. */
bool hang_resend_won(struct exchange *exchange, uint64_t took_ms);
/* The response headers of the current attempt have arrived. */
void hang_read_response(struct exchange *exchange, unsigned status);
/* The endpoint has responded to a request. */
void hang_note_response(const struct worker_config_service *service, uint32_t index);

#endif
