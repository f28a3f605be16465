/* The health of a Service as this node's proxy sees it: the verdicts in the health state,
 * and the symptoms of endpoints that are not ejected. `doctor`, `describe` and `explain`
 * all use it. Control thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_SERVICE_STATE_H
#define GW_NODE_CONTROL_TRAFFIC_SERVICE_STATE_H

#include "node/health_state/symptom.h"
#include "node/runtime_config/runtime_config.h"

enum endpoint_health {
    ENDPOINT_UP,
    ENDPOINT_DOWN,    /* ejected, or its checks or connections fail */
    ENDPOINT_DRAINED, /* by an operator, or its weight is 0 */
};

enum service_condition {
    SERVICE_HEALTHY,
    SERVICE_DEGRADED,     /* some endpoints are down */
    SERVICE_ALL_DOWN,     /* every endpoint that is not drained */
    SERVICE_ALL_DRAINED,  /* or of weight 0 */
    SERVICE_NONE_LOCAL,   /* locality excludes all endpoints for this node */
    SERVICE_UNRESOLVED,   /* its DNS names have no addresses */
    SERVICE_NO_ENDPOINTS, /* none are configured */
    SERVICE_TLS_UNUSABLE, /* its CA or client certificate could not be loaded */
};

struct service_state {
    enum service_condition health;
    uint32_t up, down, drained; /* of the endpoints that this node may use */
    uint32_t unresolved; /* of those that are down: DNS has no address for the name */
};

enum symptom endpoint_symptom(const struct target_service *service,
                              const struct target_endpoint *endpoint, uint64_t now_ms);
enum endpoint_health endpoint_health_of(const struct target_service *service,
                                        const struct target_endpoint *endpoint,
                                        uint64_t now_ms);
/* Why DNS has no address for the endpoint's host name. NULL: it has one, or needs none. */
const char *endpoint_dns_failure(const struct target_endpoint *endpoint);
/* "up", "down" or "draining", as in `gwctl health`. */
const char *endpoint_health_name(enum endpoint_health health);

struct service_state service_state_of(const struct target_service *service,
                                      uint64_t now_ms);
/* Why the Service cannot serve requests, as a sentence. NULL: it can. */
const char *service_state_problem(const struct service_state *state);
/* "healthy", "degraded" or "unavailable". */
const char *service_state_name(const struct service_state *state);

/* Whether clients depend on it. Mirrored requests do not count. */
static inline bool service_is_used(const struct target_service *service)
{
    return service->route_count > 0 || service->is_auth_service;
}

#endif
