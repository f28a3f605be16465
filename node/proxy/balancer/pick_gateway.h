/* Picks the gateway through which a request is relayed (forward/peer_relay_out.h). The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_PICK_GATEWAY_H
#define GW_NODE_PROXY_BALANCER_PICK_GATEWAY_H

#include "node/proxy/exchange/exchange.h"

/* A gateway takes requests that this node would shed only while it is at most half busy. */
#define PICK_GATEWAY_SURPLUS_SPARE (HEALTH_STATE_ALL / 2)

/* The index of an untried gateway that can reach `service`, or BALANCE_NONE. */
uint32_t pick_gateway(const struct exchange *exchange, const struct target_service *service,
                      uint64_t now_us);
/* Whether the request's Service and route are healthy in another region that it may use. */
bool pick_gateway_is_healthy_elsewhere(const struct exchange *exchange);

#endif
