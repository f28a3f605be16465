/* GET /v1/breakers/KEY: one breaker in detail, with its rules, its probe, what this node
 * does about it and what would change its state. */
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/traffic/breaker_list.h"
#include "node/control/traffic/breaker_rules.h"
#include "node/control/traffic/traffic_api_types.h"
#include "raft/fsm/verdicts.h"
#include "resilience/breaker/egress_breaker.h"
#include "resilience/breaker/vote_tally.h"

#include <stdio.h>

static void emit_rules(struct listing *listing, const struct breaker_rules *rules)
{
    struct json_writer *writer = &listing->writer;

    json_write_key(writer, "rules");
    json_write_object(writer);
    json_write_key(writer, "enabled");
    json_write_bool(writer, rules->is_enabled);
    json_write_key(writer, "windowMs");
    json_write_u64(writer, rules->window_ms);
    json_write_key(writer, "minRequests");
    json_write_u64(writer, rules->min_requests);
    json_write_key(writer, "failurePercent");
    json_write_u64(writer, rules->ratio / 100);
    json_write_key(writer, "consecutive");
    json_write_u64(writer, rules->consecutive);
    json_write_key(writer, "probes");
    json_write_u64(writer, rules->probes);
    json_write_key(writer, "configRevision");
    json_write_u64_string(writer, rules->revision);
    json_write_object_end(writer);
}

/* "SERVICE" or "SERVICE:ROUTE". The parts of a key are adjacent in it. */
static struct slice name_of(const struct verdict_key *parts)
{
    return slice_of(parts->service.data,
                    parts->service.size +
                        (parts->route.size > 0 ? 1 + parts->route.size : 0));
}

static bool is_egress_broken(struct listing *listing, struct slice region)
{
    struct breaker breaker;

    breaker_list_read_breaker(listing, EGRESS_BREAKER_NAME, SLICE(""), region, &breaker);
    return breaker_is_out(&breaker);
}

/* Emits a sentence that describes what would change the state. */
static void emit_outlook(struct listing *listing, const struct verdict_key *parts,
                         const struct breaker *breaker)
{
    const struct breaker_rules *rules = &breaker->rules;
    const bool is_path = egress_breaker_is_key(parts->service);
    char text[256];

    switch (breaker->state) {
    case BREAKER_CLOSED:
        if (is_path) {
            snprintf(
                text, sizeof text,
                "opens when two nodes, and more than half of those with traffic, find more "
                "than %u %% of the services, and at least %u, unavailable within %u s",
                rules->ratio / 100, rules->min_requests, rules->window_ms / 1000);
            break;
        }
        if (is_egress_broken(listing, parts->region)) {
            snprintf(text, sizeof text,
                     "the region's egress path is broken: nodes that cannot reach the "
                     "service send it no requests until the path recovers; next: gwctl "
                     "explain breaker _path@%.*s",
                     SLICE_ARG(parts->region));
            break;
        }
        if (parts->endpoint.size > 0) {
            snprintf(text, sizeof text,
                     "is ejected when two nodes, and more than half of those with traffic, "
                     "cannot connect to it, see its checks fail, or see it fail requests "
                     "that other endpoints serve");
            break;
        }
        snprintf(text, sizeof text,
                 "opens when two nodes, and more than half of those with traffic, see %u "
                 "%% of at least %u requests fail within %u s, or %u in a row; errors from "
                 "a single client do not open it",
                 rules->ratio / 100, rules->min_requests, rules->window_ms / 1000,
                 rules->trip.has_default_run ? rules->min_requests : rules->consecutive);
        break;
    case BREAKER_OPEN:
        snprintf(
            text, sizeof text,
            "a probe may be sent from nextAt on, with the next request or health check");
        break;
    case BREAKER_HALF_OPEN:
        snprintf(text, sizeof text, "%u of %u probes in a row have succeeded",
                 breaker->successes, rules->probes);
        break;
    case BREAKER_RECOVERING:
        snprintf(text, sizeof text,
                 "lets %u %% through; the next step comes after %u s and %u requests",
                 breaker_share(breaker) / 100, rules->step_ms / 1000, rules->step_requests);
        break;
    default:
        if (breaker_is_drained(breaker)) {
            snprintf(text, sizeof text,
                     "an operator drains it until nextAt: it gets no new requests, and "
                     "requests in flight are aborted after the service's drain time; to "
                     "end it: gwctl health set SERVICE/NAME auto");
            break;
        }
        snprintf(text, sizeof text,
                 "an operator holds it until nextAt; to end it: gwctl "
                 "breakers reset");
    }
    json_write_key(&listing->writer, "outlook");
    json_write_cstring(&listing->writer, text);
}

/* Whether the endpoint counts for the panic of `region`, which need not be this node's. */
static bool counts_for_panic(const struct target_service *service, uint32_t index,
                             struct slice region, bool has_own)
{
    const struct target_endpoint *endpoint = &service->endpoints[index];

    if (!has_own || (service->home_count == service->balance_set.member_count &&
                     !service->is_strictly_local))
        return endpoint->is_home;
    return endpoint->weight > 0 &&
           (endpoint->region.size == 0 || slice_equal(endpoint->region, region));
}

/* A panic follows from the verdicts on endpoints, which are its evidence. */
static void emit_panic(struct listing *listing, const struct target_service *service,
                       struct slice region)
{
    static const char *const modes[] = {
        [PANIC_SPILL] = "spill", [PANIC_ALL] = "all", [PANIC_NONE] = "none"};
    struct json_writer *writer = &listing->writer;
    struct breaker breaker;
    uint32_t out = 0, count = 0;
    bool has_own = false;

    for (uint32_t i = 0; i < service->endpoint_count; i++)
        has_own |= counts_for_panic(service, i, region, true);
    json_write_key(writer, "panic");
    json_write_object(writer);
    json_write_key(writer, "out");
    json_write_array(writer);
    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        if (!counts_for_panic(service, i, region, has_own))
            continue;
        count++;
        breaker_list_read_breaker(listing, service->name,
                                  slice_from(endpoint->key, service->name.size + 1), region,
                                  &breaker);
        if (!breaker_is_out(&breaker))
            continue;
        out++;
        json_write_object(writer);
        json_write_key(writer, "endpoint");
        json_write_string(writer, endpoint->name);
        breaker_list_emit_verdict(listing, &breaker, false);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
    json_write_key(writer, "endpoints");
    json_write_u64(writer, count);
    json_write_key(writer, "belowPercent");
    json_write_u64(writer, service->watch->panic_below / 100);
    json_write_key(writer, "mode");
    json_write_cstring(writer, modes[service->panic]);
    json_write_key(writer, "active");
    json_write_bool(writer, tally_panic(out, count, service->watch->panic_below));
    json_write_object_end(writer);
}

/* Lists the regions in which it is open, to distinguish an upstream failure from a network
 * failure in one region. */
static void emit_everywhere(struct listing *listing, const struct verdict_key *parts)
{
    struct json_writer *writer = &listing->writer;
    unsigned open = 0, observing = 0;
    struct breaker breaker;

    json_write_key(writer, "openIn");
    json_write_array(writer);
    for (uint32_t i = 0; i < listing->region_count; i++) {
        observing += nodes_count_in(&listing->nodes, listing->regions[i], false) > 0;
        breaker_list_read_breaker(listing, name_of(parts), parts->endpoint,
                                  listing->regions[i], &breaker);
        if (!breaker_is_out(&breaker))
            continue;
        open++;
        json_write_string(writer, listing->regions[i]);
    }
    json_write_array_end(writer);
    json_write_key(writer, "everywhere");
    json_write_bool(writer, tally_everywhere(open, observing));
}

/* Returns the health slot that workers read for it, or NULL if this node has none. */
static const struct health_slot *slot_of(const struct target_service *service,
                                         const struct verdict_key *parts)
{
    if (service == NULL || parts->endpoint.size == 0)
        return service == NULL ? NULL : service->health_state;
    const struct target_endpoint *endpoint =
        runtime_config_endpoint(service, parts->endpoint);
    return endpoint == NULL ? NULL : endpoint->health_state;
}

/* Emits this node's local state, which may be stricter than the verdict and is not in the
 * log. It is the only evidence when one node alone sees failures, or has no quorum. */
static void emit_local(struct listing *listing, const struct health_slot *slot)
{
    static const char *const words[HEALTH_STATE_BY_COUNT] = {
        [HEALTH_STATE_BY_CLUSTER] = "cluster",
        [HEALTH_STATE_BY_NODE] = "node",
        [HEALTH_STATE_BY_OPERATOR] = "operator"};
    struct json_writer *writer = &listing->writer;

    json_write_key(writer, "local");
    if (slot == NULL || !listing->is_here) {
        json_write_null(writer);
        return;
    }
    json_write_object(writer);
    breaker_list_emit_node(listing, "node",
                           listing->request->control->options.identity.node_id);
    json_write_key(writer, "passPercent");
    json_write_u64(writer, health_slot_share(slot) / 100);
    json_write_key(writer, "by");
    json_write_cstring(writer, words[health_slot_by(slot)]);
    json_write_object_end(writer);
}

static bool has_region(const struct listing *listing, struct slice name)
{
    for (uint32_t i = 0; i < listing->region_count; i++)
        if (slice_equal(listing->regions[i], name))
            return true;
    return listing->is_here; /* a witness has no runtime config */
}

void breaker_explain(struct listing *listing)
{
    struct json_writer *writer = &listing->writer;
    struct verdict_key parts;
    struct breaker breaker;

    if (!verdict_key_parse(listing->key, &parts) ||
        (!egress_breaker_is_key(parts.service) &&
         catalog_get(&listing->catalog_version->catalog, KIND_SERVICE, parts.service) ==
             NULL)) {
        error_set(&listing->err, GW_NOT_FOUND,
                  "there is no service for '%.*s'; next: gwctl breakers",
                  SLICE_ARG(listing->key));
        return;
    }
    breaker_list_read_breaker(listing, name_of(&parts), parts.endpoint, parts.region,
                              &breaker);
    const struct target_service *service =
        listing->runtime == NULL ? NULL
                                 : runtime_config_service(listing->runtime, parts.service);
    const struct health_slot *slot =
        parts.route.size > 0
            ? runtime_config_route_health_state(listing->runtime, service, parts.route)
            : slot_of(service, &parts);
    if (breaker.index == 0 && parts.route.size > 0 && slot == NULL) {
        error_set(&listing->err, GW_NOT_FOUND,
                  "route '%.*s' has no breaker of its own for service '%.*s': it does not "
                  "use the service, or is its only route; next: gwctl explain breaker %.*s",
                  SLICE_ARG(parts.route), SLICE_ARG(parts.service),
                  SLICE_ARG(parts.service));
        return;
    }
    if (breaker.index == 0 && !has_region(listing, parts.region)) {
        error_set(&listing->err, GW_NOT_FOUND,
                  "there is no region '%.*s'; next: gwctl region list",
                  SLICE_ARG(parts.region));
        return;
    }
    /* An unknown address in another region is accepted: DNS results differ by region. */
    if (breaker.index == 0 && service != NULL && parts.endpoint.size > 0 && slot == NULL &&
        (listing->is_here || slice_find_byte(parts.endpoint, ':') == SIZE_MAX)) {
        error_set(&listing->err, GW_NOT_FOUND,
                  "there is no endpoint '%.*s/%.*s'; next: gwctl health",
                  SLICE_ARG(parts.service), SLICE_ARG(parts.endpoint));
        return;
    }
    if (breaker.index == 0)
        breaker_rules_of(&listing->catalog_version->catalog, parts.service, &breaker.rules);
    json_write_key(writer, "service");
    json_write_string(writer, parts.service);
    json_write_key(writer, "endpoint");
    if (parts.endpoint.size > 0)
        json_write_string(writer, parts.endpoint);
    else
        json_write_null(writer);
    if (parts.route.size > 0) {
        json_write_key(writer, "route");
        json_write_string(writer, parts.route);
    }
    json_write_key(writer, "region");
    json_write_string(writer, parts.region);
    if (parts.endpoint.size > 0) {
        json_write_key(writer, "health");
        json_write_cstring(writer, breaker_list_endpoint_state(&breaker));
    }
    breaker_list_emit_verdict(listing, &breaker, egress_breaker_is_key(parts.service));
    json_write_key(writer, "doublings");
    json_write_u64(writer, breaker.level);
    json_write_key(writer, "probe");
    if (breaker.lease.epoch != 0 && !breaker.lease.is_void) {
        json_write_object(writer);
        breaker_list_emit_node(listing, "node", breaker.lease.node);
        json_write_key(writer, "epoch");
        json_write_u64_string(writer, breaker.lease.epoch);
        breaker_list_emit_moment(listing, "until", breaker.lease.until_ms);
        json_write_object_end(writer);
    } else {
        json_write_null(writer);
    }
    json_write_key(writer, "pathSuspects");
    json_write_array(writer);
    for (size_t i = 0; i < breaker.suspect_count; i++) {
        json_write_object(writer);
        breaker_list_emit_node(listing, "node", breaker.suspects[i].node);
        breaker_list_emit_moment(listing, "until", breaker.suspects[i].until_ms);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
    emit_local(listing, slot);
    emit_everywhere(listing, &parts);
    if (service != NULL && verdict_key_is_service(&parts))
        emit_panic(listing, service, parts.region);
    emit_rules(listing, &breaker.rules);
    emit_outlook(listing, &parts, &breaker);
}

/* Converts "SERVICE[/ENDPOINT][@REGION]" to a key. An endpoint may be given by name. The
 * region defaults to this node's. */
static struct slice key_of(struct request *request)
{
    const struct control *control = request->control;
    struct slice rest = request->parts[2], target, service, address;
    char *text = arena_alloc(&request->arena, VERDICT_KEY_MAX);

    slice_next(&rest, '@', &target);
    struct slice region = rest.size > 0 ? rest : slice_from_string(control->region);
    struct slice endpoint = target;
    slice_next(&endpoint, '/', &service);
    address = endpoint.size > 0 ? breaker_address(control, service, endpoint) : endpoint;
    return text == NULL ? SLICE("")
                        : verdict_key_make(service, address.size > 0 ? address : endpoint,
                                           region, text);
}

static void breakers_get(struct request *request)
{
    struct slice key = key_of(request);

    if (key.size == 0)
        request_fail(request, GW_NOT_FOUND, "invalid breaker name '%.*s'",
                     SLICE_ARG(request->parts[2]));
    else
        breaker_list_start(request, key);
}

/* ---- admin routes ---- */

/* clang-format off */
static NULLABLE_TYPE(api_probe, "BreakerProbe", "The lease of the node that probes.",
     STRING("node"),
     STRING("epoch"),
     TIME("until", NULLABLE));

static TYPE(api_suspect, "PathSuspect", "A node that may have a network problem of its own.",
     STRING("node"),
     TIME("until", NULLABLE));

static NULLABLE_TYPE(api_local, "LocalBreaker",
     "The share of requests that this node lets through.",
     STRING("node"),
     INTEGER("passPercent"),
     STRING("by"));

static TYPE(api_ejected, "EjectedEndpoint", NULL, STRING("endpoint"), INCLUDE(api_verdict));

static TYPE(api_panic, "PanicStatus", NULL,
     OBJECTS(api_ejected, "out"),
     INTEGER("endpoints"),
     INTEGER("belowPercent"),
     STRING("mode"),
     BOOLEAN("active"));

static TYPE(api_breaker_rules, "BreakerRules", NULL,
     BOOLEAN("enabled"),
     INTEGER("windowMs"),
     INTEGER("minRequests"),
     INTEGER("failurePercent"),
     INTEGER("consecutive"),
     INTEGER("probes"),
     STRING("configRevision"));

static TYPE(api_breaker_detail, "BreakerDetail", "One breaker, with its rules and evidence.",
     INCLUDE(api_stamp),
     INCLUDE(api_breaker),
     STRING("endpoint", NULLABLE),
     STRING("health", OPTIONAL),
     INTEGER("doublings", HELP("How often the open time has doubled.")),
     OBJECT(api_probe, "probe"),
     OBJECTS(api_suspect, "pathSuspects"),
     OBJECT(api_local, "local"),
     STRING("openIn", LIST, HELP("The regions in which it is open.")),
     BOOLEAN("everywhere"),
     OBJECT(api_panic, "panic", OPTIONAL),
     OBJECT(api_breaker_rules, "rules"),
     STRING("outlook", HELP("What would change the state.")));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/breakers/*", LEAST_VIEWER, breakers_get,
     "getBreaker", "Explain one circuit breaker.",
     .path_parameter = &param_breaker,
     .responses = {{200, &api_breaker_detail}}},
    {0},
};
/* clang-format on */

static struct control_module breaker_explain_module = {
    .name = "breaker_explain",
    .routes = admin_routes,
};
CONTROL_MODULE(breaker_explain_module);
