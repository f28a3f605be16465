#include "node/control/traffic/service_state.h"

#include "net/dns/dns_failures.h"
#include "net/tls/tls_upstream.h"

/* A failed check counts for this many intervals. After that another node has taken over
 * the checks, or they were turned off. */
#define CHECK_INTERVALS 3u

enum symptom endpoint_symptom(const struct target_service *service,
                              const struct target_endpoint *endpoint, uint64_t now_ms)
{
    const struct target_health_settings *watch = service->watch;
    struct symptom_rules rules = {
        .failed_checks = watch->fall,
        .is_tls_unchecked = service->tls != NULL && watch->type == HEALTH_TCP,
        .check_ms = (uint64_t)CHECK_INTERVALS * watch->interval_ms + watch->timeout_ms};

    /* While a breaker is open, one node sends probes instead of the regular checks. */
    if (health_slot_state(endpoint->health_state) == HEALTH_STATE_DOWN ||
        health_slot_share(service->health_state) == 0)
        rules.check_ms = UINT64_MAX;
    if (health_slot_state(endpoint->health_state) == HEALTH_STATE_DOWN)
        rules.failed_checks = 1;
    return symptom_of(endpoint->health_state, &rules, now_ms);
}

enum endpoint_health endpoint_health_of(const struct target_service *service,
                                        const struct target_endpoint *endpoint,
                                        uint64_t now_ms)
{
    const enum health_status state = health_slot_state(endpoint->health_state);

    if (endpoint->weight == 0 || state == HEALTH_STATE_DRAINING)
        return ENDPOINT_DRAINED;
    if (state == HEALTH_STATE_DOWN)
        return ENDPOINT_DOWN;
    const enum symptom symptom = endpoint_symptom(service, endpoint, now_ms);
    /* An operator who forces an endpoint up overrules its checks. */
    if (symptom == SYMPTOM_CHECK_REJECTED &&
        health_slot_by(endpoint->health_state) == HEALTH_STATE_BY_OPERATOR)
        return ENDPOINT_UP;
    return symptom == SYMPTOM_NONE ? ENDPOINT_UP : ENDPOINT_DOWN;
}

const char *endpoint_dns_failure(const struct target_endpoint *endpoint)
{
    const enum dns_status result = dns_failures_get(endpoint->host);

    return result == DNS_OK ? NULL : dns_status_text(result);
}

const char *endpoint_health_name(enum endpoint_health health)
{
    static const char *const names[] = {
        [ENDPOINT_UP] = "up", [ENDPOINT_DOWN] = "down", [ENDPOINT_DRAINED] = "draining"};

    return names[health];
}

static enum service_condition health_without_members(const struct target_service *service)
{
    for (uint32_t i = 0; i < service->endpoint_count; i++)
        if (service->endpoints[i].weight > 0)
            return SERVICE_NONE_LOCAL;
    if (service->endpoint_count > 0)
        return SERVICE_ALL_DRAINED;
    return service->name_count > 0 ? SERVICE_UNRESOLVED : SERVICE_NO_ENDPOINTS;
}

struct service_state service_state_of(const struct target_service *service, uint64_t now_ms)
{
    const struct balance_set *set = &service->balance_set;
    struct service_state state = {0};

    for (uint32_t i = 0; i < set->member_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[set->members[i].index];
        const enum endpoint_health health = endpoint_health_of(service, endpoint, now_ms);
        state.unresolved +=
            health == ENDPOINT_DOWN && endpoint_dns_failure(endpoint) != NULL;
        state.up += health == ENDPOINT_UP;
        state.down += health == ENDPOINT_DOWN;
        state.drained += health == ENDPOINT_DRAINED;
    }
    if (set->member_count == 0)
        state.health = health_without_members(service);
    else if (service->tls != NULL && tls_upstream_failure(service->tls) != NULL)
        state.health = SERVICE_TLS_UNUSABLE;
    else if (state.up > 0)
        state.health = state.down > 0 ? SERVICE_DEGRADED : SERVICE_HEALTHY;
    else
        state.health = state.down > 0 ? SERVICE_ALL_DOWN : SERVICE_ALL_DRAINED;
    return state;
}

const char *service_state_problem(const struct service_state *state)
{
    static const char *const problems[] = {
        [SERVICE_ALL_DOWN] = "no healthy endpoint: all endpoints are down",
        [SERVICE_ALL_DRAINED] =
            "no healthy endpoint: all endpoints are drained or have weight 0",
        [SERVICE_NONE_LOCAL] =
            "no healthy endpoint: its locality setting excludes all endpoints",
        [SERVICE_UNRESOLVED] = "no healthy endpoint: its DNS names resolve to no address",
        [SERVICE_NO_ENDPOINTS] = "no healthy endpoint: it has no endpoints",
        [SERVICE_TLS_UNUSABLE] = "its TLS settings could not be loaded"};

    if (state->health == SERVICE_ALL_DOWN && state->unresolved == state->down)
        return "no healthy endpoint: the DNS lookups of its endpoints' names fail";
    if (state->health == SERVICE_ALL_DOWN && state->unresolved > 0)
        return "no healthy endpoint: all endpoints are down, some because DNS lookups fail";
    if (state->health == SERVICE_ALL_DOWN && state->drained > 0)
        return "no healthy endpoint: all endpoints are down or drained";
    return problems[state->health];
}

const char *service_state_name(const struct service_state *state)
{
    if (state->health == SERVICE_HEALTHY)
        return "healthy";
    return state->health == SERVICE_DEGRADED ? "degraded" : "unavailable";
}
