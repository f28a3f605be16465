/* Follows breaker_check_decide() and attempt_start() of the proxy, on the same health
 * state. Those two take probes and draw random numbers, so they cannot be called here.
 * tests/e2e/status_test.sh compares the predictions with real requests. */
#include "node/control/explain/explain_upstream.h"

#include "base/time.h"
#include "net/tls/tls_upstream.h"
#include "node/control/traffic/service_state.h"

static struct prediction failure(unsigned status, const char *reason, const char *note)
{
    return (struct prediction){status, slice_from_string(reason), slice_from_string(note)};
}

static struct prediction proxied(struct slice note)
{
    return (struct prediction){0, SLICE(""), note};
}

/* ---- relaying ---- */

enum relay_outlook { RELAY_NOWHERE, RELAY_NO_GATEWAY, RELAY_POSSIBLE };

static enum relay_outlook relay_outlook(const struct runtime_config *runtime,
                                        const struct target_service *service,
                                        const struct health_slot *route)
{
    const struct runtime_config_relay *relay = runtime_config_relay(runtime);
    enum relay_outlook outlook = RELAY_NOWHERE;

    if (service->is_strictly_local)
        return RELAY_NOWHERE;
    for (uint32_t i = 0; relay != NULL && i < relay->service.endpoint_count; i++) {
        const unsigned region = relay->regions[i];
        if (region == RELAY_HERE ||
            !health_slot_is_well_in(service->health_state, region) ||
            (route != NULL && !health_slot_is_well_in(route, region)))
            continue;
        if (health_slot_share(relay->service.endpoints[i].health_state) > 0)
            return RELAY_POSSIBLE;
        outlook = RELAY_NO_GATEWAY;
    }
    return outlook;
}

/* Whether other regions may have endpoints that this node does not use. */
static bool has_endpoints_elsewhere(const struct target_service *service)
{
    uint32_t weighted = 0;

    for (uint32_t i = 0; i < service->endpoint_count; i++)
        weighted += service->endpoints[i].weight > 0;
    return weighted > service->balance_set.member_count;
}

static bool tries_down_endpoints(const struct target_service *service)
{
    return health_slot_is_panic(service->health_state) &&
           balance_is_down(&service->balance_set);
}

static bool has_candidate(const struct target_service *service)
{
    return balance_available(&service->balance_set) > 0 || tries_down_endpoints(service);
}

bool explain_upstream_is_relayed(const struct runtime_config *runtime,
                                 const struct target_service *service)
{
    const bool is_refused =
        health_slot_share(service->health_state) == 0
            ? health_slot_by(service->health_state) != HEALTH_STATE_BY_OPERATOR
            : !has_candidate(service);

    return is_refused && has_endpoints_elsewhere(service) &&
           relay_outlook(runtime, service, NULL) == RELAY_POSSIBLE;
}

/* ---- attempts ---- */

/* The most frequent symptom of the endpoints that may be tried. */
static enum symptom usual_symptom(const struct target_service *service, uint64_t now_ms)
{
    const struct balance_set *set = &service->balance_set;
    uint32_t counts[SYMPTOM_CHECK_REJECTED + 1] = {0};
    enum symptom usual = SYMPTOM_NONE;

    for (uint32_t i = 0; i < set->member_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[set->members[i].index];
        if (health_slot_state(endpoint->health_state) != HEALTH_STATE_DRAINING)
            counts[endpoint_symptom(service, endpoint, now_ms)]++;
    }
    /* A failed connect is retried, so an endpoint that accepts connections decides. */
    if (counts[SYMPTOM_CHECK_REJECTED] > 0)
        return SYMPTOM_CHECK_REJECTED;
    if (counts[SYMPTOM_TIMEOUT] > 0)
        return SYMPTOM_TIMEOUT;
    for (enum symptom each = SYMPTOM_CONNECT; each <= SYMPTOM_TLS; each++)
        if (counts[each] > 0 && counts[each] >= counts[usual])
            usual = each;
    return usual;
}

static struct prediction predict_attempts(const struct target_service *service)
{
    const uint64_t now_ms = time_monotonic_ms(), wall_ms = time_wall_ms();
    const struct service_state state = service_state_of(service, now_ms);
    const struct tls_upstream *tls = service->tls;
    const enum symptom symptom =
        state.health == SERVICE_ALL_DOWN ? usual_symptom(service, now_ms) : SYMPTOM_NONE;

    if (state.health == SERVICE_TLS_UNUSABLE)
        return failure(502, "upstream_tls",
                       ", because its TLS settings could not be loaded");
    if (tls != NULL &&
        validity_at(tls_upstream_ca_validity(tls), wall_ms) != VALIDITY_VALID)
        return failure(502, "upstream_tls", ", because its tls.ca is not valid now");
    if (state.health == SERVICE_ALL_DOWN && state.unresolved == state.down)
        return failure(502, "upstream_connect",
                       ", because the DNS lookups of the endpoints' names fail");
    if (symptom == SYMPTOM_CONNECT)
        return failure(502, "upstream_connect",
                       ", because no endpoint accepts connections");
    if (symptom == SYMPTOM_TLS)
        return failure(502, "upstream_tls",
                       ", because the handshake fails at all endpoints");
    if (symptom == SYMPTOM_TIMEOUT)
        return failure(504, "upstream_timeout",
                       ", if the endpoints are as slow as for their health checks");
    if (tls != NULL && validity_at(tls_upstream_validity(tls), wall_ms) != VALIDITY_VALID)
        return proxied(SLICE(", but the client certificate is not valid now: 502 if the "
                             "upstream verifies it"));
    if (state.health == SERVICE_ALL_DOWN)
        return proxied(SLICE(", to an unhealthy endpoint, because no endpoint is healthy"));
    return proxied(SLICE(""));
}

/* ---- admission ---- */

/* Returns false if the request does not reach an endpoint of `service` or another gateway,
 * so that a fallback may take it. */
static bool predict_service(const struct upstream_query *query,
                            const struct target_service *service,
                            struct prediction *ret_prediction)
{
    const struct health_slot *route = plan_route_health_state(query->plan, service);
    const struct health_slot *open =
        health_slot_share(service->health_state) == 0    ? service->health_state
        : route != NULL && health_slot_share(route) == 0 ? route
                                                         : NULL;

    if (health_slot_is_panic(service->health_state) && service->panic == PANIC_NONE) {
        *ret_prediction = failure(503, "panic_none", "");
        return false;
    }
    if (open == NULL && has_candidate(service)) {
        *ret_prediction = predict_attempts(service);
        return true;
    }
    if (open != NULL && health_slot_allows_extra_trials(open))
        *ret_prediction = failure(
            503, "breaker_open",
            open == route
                ? ", by the breaker of the route, unless it is let through as a trial"
                : ", unless it is let through as a trial");
    else if (open != NULL)
        *ret_prediction = failure(503, "breaker_open",
                                  open == route ? ", by the breaker of the route" : "");
    else
        *ret_prediction = failure(503, "no_endpoint", "");
    if (!query->is_http ||
        (open != NULL && health_slot_by(open) == HEALTH_STATE_BY_OPERATOR))
        return false;
    const enum relay_outlook outlook = relay_outlook(query->runtime, service, route);
    if (outlook == RELAY_NO_GATEWAY && open != NULL)
        *ret_prediction = failure(503, "region_path", "");
    if (outlook != RELAY_POSSIBLE)
        return false;
    /* With the same endpoints, the other gateway has none to use either. */
    if (open == NULL && !has_endpoints_elsewhere(service))
        return false;
    /* Its breaker is closed, but that may only mean that it had no traffic yet. */
    if (open != NULL && !has_endpoints_elsewhere(service)) {
        *ret_prediction = predict_attempts(service);
        if (ret_prediction->status != 0) {
            ret_prediction->note =
                SLICE(", unless the gateway that it is relayed to reaches the endpoints");
            return true;
        }
    }
    *ret_prediction = proxied(SLICE(", relayed through a gateway of another region"));
    return true;
}

struct prediction explain_upstream(const struct upstream_query *query,
                                   const struct target_service *service)
{
    const struct plan_fallback *fallback = query->plan->options->fallback;
    struct prediction prediction;

    if (service == NULL)
        return failure(503, "no_endpoint", ", because no split has weight");
    if (predict_service(query, service, &prediction) || fallback == NULL)
        return prediction;
    if (fallback->service == NULL) {
        if (query->is_http) {
            prediction.status = fallback->respond->status;
            prediction.note = SLICE(", the response of the route's fallback");
        }
        return prediction;
    }
    const struct target_service *other =
        runtime_config_service_of(query->runtime, fallback->service);
    if (service->is_strictly_local && !other->is_strictly_local)
        other = other->in_region;
    if (service->is_strictly_local && other->balance_set.member_count == 0)
        return prediction;
    const struct slice cause = prediction.reason;
    predict_service(query, other, &prediction);
    prediction.note = arena_printf(query->arena, ", at the fallback '%.*s' after %.*s%.*s",
                                   SLICE_ARG(fallback->service->name), SLICE_ARG(cause),
                                   SLICE_ARG(prediction.note));
    return prediction;
}
