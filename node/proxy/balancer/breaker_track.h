/* Passive health checks: records the outcomes of attempts for the circuit breakers and for
 * outlier ejection, and picks the requests that test an ejected endpoint.
 *
 * Each attempt is recorded once, hedges included. Mirrored requests are not recorded: no
 * client waits for them, and their target is often under test. The worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_BREAKER_TRACK_H
#define GW_NODE_PROXY_BALANCER_BREAKER_TRACK_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/worker/worker_metrics.h"

/* Identifies the client by its network, /24 or /56, until it is authenticated. */
void breaker_track_begin(struct exchange *exchange, struct slice client_ip);
/* Parses `client_ip`. If it is not an address, returns that of the connection. */
void breaker_track_address(const struct exchange *exchange, struct slice client_ip,
                           uint8_t ret_ip[16], bool *ret_is_ip6);

/* The request as the health state sees it. */
static inline struct health_request breaker_track_request(const struct exchange *exchange)
{
    return (struct health_request){exchange->client, worker_now_ms(exchange->worker),
                                   &exchange->worker->rng};
}

/* A hash that similar requests share: see latency_class(). */
uint64_t breaker_track_class_of(const struct exchange *exchange,
                                const struct http_message *message);

/* The breaker slot of the request's route and current Service, or NULL without one. */
static inline struct health_slot *breaker_track_route(const struct exchange *exchange)
{
    return exchange->is_relayed_in
               ? exchange->relayed_route
               : plan_route_health_state(exchange->plan, exchange->service->target);
}

/* Whether the request is a trial of its Service or route. */
static inline bool breaker_track_is_trial(const struct exchange *exchange)
{
    return (exchange->trial | exchange->route_trial) != 0 ||
           exchange->extra_trial.breaker != NULL;
}

/* Classifies the request for extra trials, unless its Service is healthy. */
void breaker_track_read_request(struct exchange *exchange,
                                const struct http_message *message);

/* The slow path of breaker_track_trial(). */
uint32_t breaker_track_find_trial(struct exchange *exchange);
/* The index of an endpoint that this request is to test, or BALANCE_NONE. */
static inline uint32_t breaker_track_trial(struct exchange *exchange)
{
    return health_slot_has_trials(exchange->service->target->health_state)
               ? breaker_track_find_trial(exchange)
               : BALANCE_NONE;
}

/* The response headers have arrived, or a TCP connection has been made (status 0). */
void breaker_track_responded(struct exchange *exchange, unsigned status);
/* The current attempt is over. */
void breaker_track_ended(struct exchange *exchange, enum outcome outcome);
/* A hedge at the endpoint `index` is over. */
void breaker_track_hedge_ended(struct exchange *exchange, uint32_t index,
                               enum outcome outcome);
/* The exchange is over, or goes to another Service. */
void breaker_track_leave(struct exchange *exchange);

#endif
