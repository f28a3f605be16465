/* Sends requests to ejected endpoints while all endpoints in use fail.
 *
 * An endpoint is ejected because others do better. Once they do not, a request has nothing
 * to lose at an ejected endpoint, which may have recovered. The worker's thread only. */
#ifndef GW_NODE_PROXY_BALANCER_EJECTED_H
#define GW_NODE_PROXY_BALANCER_EJECTED_H

#include "node/balance/balance.h"
#include "node/runtime_config/runtime_config.h"

/* Returns the index of the endpoint to use instead of `picked`, or `picked` itself. */
uint32_t ejected_replace(const struct balance_request *request,
                         const struct target_service *target, uint32_t picked);
/* For a retry that has failed at every endpoint in use: an untried ejected endpoint that
 * neither refuses connections nor hangs, or BALANCE_NONE. */
uint32_t ejected_pick(const struct balance_request *request);

#endif
