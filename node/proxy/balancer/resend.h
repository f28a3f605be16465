/* The conditions for sending a request to a second endpoint while the first attempt is in
 * flight. They apply to hedges and to hung requests. The worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_RESEND_H
#define GW_NODE_PROXY_BALANCER_RESEND_H

#include "node/proxy/exchange/auth_pin.h"

static inline bool resend_may_go_elsewhere(const struct exchange *exchange)
{
    /* Another endpoint does not have the client's login, and would respond 401 first. */
    return !exchange_is_relayed_out(exchange) && exchange->upgrade.size == 0 &&
           !exchange->has_connection_auth &&
           auth_pin_endpoint(exchange, exchange->service) == BALANCE_NONE;
}

/* Both attempts can share the body if it is complete and buffered in one block. */
static inline bool resend_has_whole_body(const struct exchange *exchange)
{
    return exchange->body_done && exchange->held_is_all &&
           exchange->body_buffer.size <= exchange->plan->policy->retry.buffer_bytes &&
           exchange->body_buffer.first == exchange->body_buffer.last;
}

#endif
