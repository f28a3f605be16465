/* What health has to do with a call: whether it may go on to its service, and what became
 * of it, for health to judge by.
 *
 * The board is asked before each attempt, and costs one load while all is well. Who is
 * refused goes to the route's fallback, or is told when to come back. Each attempt is
 * booked once, hedges too; copies for a mirror are not: nobody waits for them, and what is
 * mirrored to is often under test. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_BREAKER_CHECK_H
#define GW_NODE_PROXY_FORWARD_BREAKER_CHECK_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/worker/worker_metrics.h"

/* Notes who calls: a network of addresses, /24 or /56, until there are credentials. */
void breaker_check_begin(struct exchange *exchange, struct slice client_ip);

/* The address itself; what is none is the peer's. */
void breaker_check_address(const struct exchange *exchange, struct slice client_ip,
                           uint8_t ret_ip[16], bool *ret_is_ip6);

/* A hash that similar requests share: see latency_class(). */
uint64_t breaker_check_class_of(const struct exchange *exchange,
                                const struct http_message *message);

/* The breaker slot of the request's route and current Service, or NULL without one. */
static inline struct health_slot *breaker_check_route(const struct exchange *exchange)
{
    return exchange->is_guest
               ? exchange->guest_route
               : plan_route_health_state(exchange->plan, exchange->service->target);
}

/* Whether the request is a trial of its Service or route. */
static inline bool breaker_check_is_trial(const struct exchange *exchange)
{
    return (exchange->trial | exchange->route_trial) != 0 ||
           exchange->extra_trial.breaker != NULL;
}

/* Classifies the request for extra trials, unless all is well with its Service. */
void breaker_check_read_request(struct exchange *exchange,
                                const struct http_message *message);

bool breaker_check_decide(struct exchange *exchange);
/* Whether the next attempt may be made. False: refused, and the exchange may be over. */
static inline bool breaker_check_ask(struct exchange *exchange)
{
    return exchange->is_admitted ||
           health_slot_is_calm(exchange->service->target->health_state) ||
           breaker_check_decide(exchange);
}

uint32_t breaker_check_find_trial(struct exchange *exchange);
/* The index of an endpoint that is to be tried again, with this call; BALANCE_NONE: none.
 */
static inline uint32_t breaker_check_trial(struct exchange *exchange)
{
    return health_slot_has_trials(exchange->service->target->health_state)
               ? breaker_check_find_trial(exchange)
               : BALANCE_NONE;
}

/* The head of an answer has come, or a connection of bytes has been made (status 0). */
void breaker_check_answered(struct exchange *exchange, unsigned status);
/* The attempt is over. */
void breaker_check_ended(struct exchange *exchange, enum outcome outcome);
/* The same of the second attempt, which ended beside the exchange's own. */
void breaker_check_hedge_ended(struct exchange *exchange, uint32_t index,
                               enum outcome outcome);
/* The exchange is over, or goes to another service. */
void breaker_check_leave(struct exchange *exchange);

#endif
