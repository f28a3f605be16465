/* Detects NTLM and Negotiate in an exchange. They pin its upstream connection to the client
 * (upstream/pin.h). The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_AUTH_PIN_H
#define GW_NODE_PROXY_EXCHANGE_AUTH_PIN_H

#include "node/proxy/exchange/exchange.h"

/* Notes whether the request, as written for the upstream, has such credentials. */
void auth_pin_read_request(struct exchange *exchange, const struct http_message *message);
/* Pins the connection of the current attempt if the response has such a challenge. */
void auth_pin_read_response(struct exchange *exchange, const struct http_message *message);
/* The index of the service's endpoint at which the request's client has a pinned
 * connection, idle or busy; BALANCE_NONE: there is none. */
uint32_t auth_pin_endpoint(const struct exchange *exchange,
                           const struct worker_config_service *service);

#endif
