/* GET /v1/state/KIND/NAME[?node=NODE]: the live state of a resource on one node. `gwctl
 * describe` asks every node for it. It needs no quorum. Control thread. */
#include "base/time.h"
#include "model/kinds/kind_listener.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/discovery/jwks_fetch.h"
#include "node/control/events/webhook.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/service_state.h"
#include "raft/fsm/verdicts.h"

#include <stdio.h>

struct description {
    struct control *control;
    const struct runtime_config *runtime;
    const struct resource *resource;
    struct txn *txn;
    struct json_writer writer;
    uint64_t now_ms;
};

static void emit_word(struct json_writer *writer, const char *key, const char *text)
{
    json_write_text(writer, key, slice_from_string(text == NULL ? "" : text));
}

static void emit_count(struct json_writer *writer, const char *key, uint64_t count)
{
    json_write_key(writer, key);
    json_write_u64(writer, count);
}

static void emit_time(struct json_writer *writer, const char *key, uint64_t wall_ms)
{
    char text[TIME_TEXT_SIZE];

    time_format(wall_ms, text);
    emit_word(writer, key, text);
}

/* ---- Services and Routes ---- */

/* The state of a breaker on this node. `name` is its key without the region. */
static const char *breaker_state_of(const struct description *description,
                                    struct slice name, const struct health_slot *slot)
{
    struct breaker breaker = {0};
    char key[VERDICT_KEY_MAX + 16];
    struct record record;

    if (health_slot_by(slot) == HEALTH_STATE_BY_NODE &&
        health_slot_share(slot) < HEALTH_STATE_ALL)
        return breaker_state_name(health_slot_share(slot) == 0 ? BREAKER_OPEN
                                                               : BREAKER_RECOVERING);
    snprintf(key, sizeof key, "%.*s%.*s@%s", SLICE_ARG(BREAKER_PREFIX), SLICE_ARG(name),
             description->control->region);
    if (record_get(description->txn, slice_from_string(key), &record) == GW_OK)
        breaker_unpack(record.value, &breaker);
    /* An open breaker on the region's egress path blocks a Service whose own breaker is
     * closed, so the Service is shown as open. */
    if (breaker.state == BREAKER_CLOSED && health_slot_share(slot) == 0)
        breaker.state = BREAKER_OPEN;
    return breaker_state_name(breaker.state);
}

static const char *symptom_text(enum symptom symptom)
{
    static const char *const texts[] = {[SYMPTOM_CONNECT] = "connections fail",
                                        [SYMPTOM_TLS] = "TLS handshakes fail",
                                        [SYMPTOM_TIMEOUT] = "health checks time out",
                                        [SYMPTOM_CHECK_REJECTED] = "health checks fail"};

    return texts[symptom];
}

static void emit_endpoint(struct description *description,
                          const struct target_service *service,
                          const struct target_endpoint *endpoint)
{
    const enum endpoint_health health =
        endpoint_health_of(service, endpoint, description->now_ms);
    const char *dns_failure = endpoint_dns_failure(endpoint);
    struct json_writer *writer = &description->writer;
    char reason[96];

    json_write_object(writer);
    json_write_text(writer, "name", endpoint->name);
    json_write_text(writer, "address", slice_from(endpoint->key, service->name.size + 1));
    json_write_text(writer, "region", endpoint->region);
    emit_word(writer, "health", endpoint_health_name(health));
    emit_word(writer, "breaker",
              breaker_state_of(description, endpoint->key, endpoint->health_state));
    if (health != ENDPOINT_DOWN) {
        emit_word(writer, "reason", NULL);
    } else if (dns_failure != NULL) {
        snprintf(reason, sizeof reason, "DNS lookup fails: %s", dns_failure);
        emit_word(writer, "reason", reason);
    } else {
        emit_word(writer, "reason",
                  symptom_text(endpoint_symptom(service, endpoint, description->now_ms)));
    }
    json_write_object_end(writer);
}

static void emit_service_summary(struct description *description,
                                 const struct target_service *service)
{
    const struct service_state state = service_state_of(service, description->now_ms);
    struct json_writer *writer = &description->writer;

    emit_word(writer, "state", service_state_name(&state));
    emit_count(writer, "healthy", state.up);
    emit_word(writer, "breaker",
              breaker_state_of(description, service->name, service->health_state));
    emit_word(writer, "problem", service_state_problem(&state));
}

static void describe_service(struct description *description)
{
    const struct target_service *service =
        runtime_config_service(description->runtime, description->resource->name);
    struct json_writer *writer = &description->writer;

    if (service == NULL) {
        emit_word(writer, "state", "pending");
        return;
    }
    emit_service_summary(description, service);
    json_write_key(writer, "endpoints");
    json_write_array(writer);
    for (uint32_t i = 0; i < service->endpoint_count; i++)
        emit_endpoint(description, service, &service->endpoints[i]);
    json_write_array_end(writer);
}

static void emit_route_service(struct description *description, const struct plan *plan,
                               const struct service_handle *handle, const char *role)
{
    const struct target_service *service =
        runtime_config_service_of(description->runtime, handle);
    const struct health_slot *slot = plan_route_health_state(plan, service);
    struct json_writer *writer = &description->writer;
    char name[VERDICT_KEY_MAX];

    snprintf(name, sizeof name, "%.*s:%.*s", SLICE_ARG(service->name),
             SLICE_ARG(plan->route));
    json_write_object(writer);
    json_write_text(writer, "name", service->name);
    emit_word(writer, "role", role);
    /* The only Route of a Service has no breaker of its own. */
    emit_word(writer, "routeBreaker",
              slot == NULL ? NULL
                           : breaker_state_of(description, slice_from_string(name), slot));
    emit_service_summary(description, service);
    json_write_object_end(writer);
}

static void describe_route(struct description *description)
{
    const struct plan *plan =
        runtime_config_route_plan(description->runtime, description->resource->name);
    struct json_writer *writer = &description->writer;

    emit_word(writer, "state",
              plan == NULL                         ? "not-served"
              : plan->options->maintenance != NULL ? "maintenance"
                                                   : "served");
    json_write_key(writer, "services");
    json_write_array(writer);
    if (plan != NULL && plan->only != NULL)
        emit_route_service(description, plan, plan->only, "primary");
    for (uint32_t i = 0; plan != NULL && i < plan->options->split_count; i++)
        emit_route_service(description, plan, plan->options->splits[i].service, "primary");
    if (plan != NULL && plan->options->fallback != NULL &&
        plan->options->fallback->service != NULL)
        emit_route_service(description, plan, plan->options->fallback->service, "fallback");
    json_write_array_end(writer);
}

/* ---- Listeners and Certificates ---- */

static void describe_listener(struct description *description)
{
    const struct publish *publish = publish_state(description->control);
    struct json_writer *writer = &description->writer;

    for (size_t i = 0; i < publish->listener_count; i++) {
        const struct listener_entry *entry = &publish->listeners[i];
        if (!slice_equal(slice_from_string(entry->name), description->resource->name))
            continue;
        emit_word(writer, "state", entry->state == LISTENER_OPEN ? "open" : "failed");
        emit_word(writer, "bind", entry->bind);
        /* A Listener that could not move keeps its previous address. */
        emit_word(writer, "boundTo", entry->sockets != NULL ? entry->held : NULL);
        emit_word(writer, "error", entry->why);
        return;
    }
    emit_word(writer, "state", "not-served");
}

struct certificate_search {
    struct slice name;
    struct validity validity; /* until_ms 0: not found */
};

static void match_certificate(void *owner, struct slice name, struct validity validity)
{
    struct certificate_search *search = owner;

    if (slice_equal(name, search->name))
        search->validity = validity;
}

static struct validity validity_in_use(const struct runtime_config *runtime,
                                       struct slice name)
{
    struct certificate_search search = {.name = name};
    uint64_t until_ms;

    for (uint32_t i = 0; i < runtime_config_listener_count(runtime); i++) {
        const struct tls_server *tls = runtime_config_listener_at(runtime, i)->tls;
        if (tls != NULL)
            tls_server_each_validity(tls, match_certificate, &search);
    }
    for (uint32_t i = 0; i < runtime_config_service_count(runtime); i++) {
        const struct tls_upstream *tls = runtime_config_service_at(runtime, i)->tls;
        if (tls != NULL)
            match_certificate(&search, tls_upstream_certificate(tls, &until_ms),
                              tls_upstream_validity(tls));
    }
    return search.validity;
}

static void describe_certificate(struct description *description)
{
    const struct resource *resource = description->resource;
    struct validity validity = validity_in_use(description->runtime, resource->name);
    const bool is_used = validity.until_ms != 0;
    struct json_writer *writer = &description->writer;
    struct error ignored = ERROR_NONE;
    struct chain chain = {0};

    /* The chain of a node file or the internal CA is loaded only while it is in use. */
    if (!is_used &&
        chain_from_pem(resource->certificate->chain.value, &chain, &ignored) == GW_OK)
        validity = validity_of_chain(&chain);
    chain_deinit(&chain);
    emit_word(writer, "state",
              validity.until_ms == 0
                  ? "not-loaded"
                  : validity_state_name(validity_at(validity, time_wall_ms())));
    json_write_key(writer, "inUse");
    json_write_bool(writer, is_used);
    if (validity.until_ms == 0)
        return;
    emit_time(writer, "notBefore", validity.from_ms);
    emit_time(writer, "notAfter", validity.until_ms);
}

/* ---- other kinds ---- */

static void describe_jwks(struct description *description)
{
    jwks_fetch_emit_state(description->control->jwks_fetch, description->resource,
                          &description->writer);
}

static void describe_webhook(struct description *description)
{
    const struct webhook_state state =
        webhooks_state(description->control->webhooks, description->resource->name);
    struct json_writer *writer = &description->writer;

    emit_word(writer, "state",
              !control_is_leader(description->control) ? "standby"
              : state.failures_in_row > 0              ? "failing"
                                                       : "ok");
    emit_count(writer, "sent", state.sent);
    emit_count(writer, "failures", state.failures);
    emit_count(writer, "dropped", state.dropped);
    emit_word(writer, "lastError", state.last_error);
}

static void (*const describers[KIND_COUNT])(struct description *description) = {
    [KIND_SERVICE] = describe_service,   [KIND_ROUTE] = describe_route,
    [KIND_LISTENER] = describe_listener, [KIND_CERTIFICATE] = describe_certificate,
    [KIND_JWKS] = describe_jwks,         [KIND_WEBHOOK] = describe_webhook};

static void describe_here(struct request *request)
{
    struct control *control = request->control;
    const enum kind kind = kind_by_name(request->parts[2]);
    struct description description = {.control = control,
                                      .runtime = publish_state(control)->current,
                                      .now_ms = time_monotonic_ms()};

    if (kind != KIND_NONE && control->visible != NULL && description.runtime != NULL)
        description.resource =
            catalog_get(&control->visible->catalog, kind, request->parts[3]);
    if (description.resource == NULL) {
        request_fail(request, GW_NOT_FOUND, "node '%s' does not have '%.*s/%.*s'",
                     control->options.identity.name, SLICE_ARG(request->parts[2]),
                     SLICE_ARG(request->parts[3]));
        return;
    }
    const enum result result = env_begin_read(control->env, &description.txn);
    if (result != GW_OK) {
        request_fail(request, result, "read the breakers: %s", result_text(result));
        return;
    }
    request_begin_own(request, &description.writer);
    emit_word(&description.writer, "node", control->options.identity.name);
    emit_word(&description.writer, "region", control->region);
    if (describers[kind] != NULL)
        describers[kind](&description);
    json_write_object_end(&description.writer);
    txn_abort(description.txn);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void describe_get(struct request *request)
{
    request_at_node(request, describe_here);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_state_kind, "kind", .help = "A kind, such as route.");

static TYPE(api_endpoint_state, "EndpointState", NULL,
     STRING("name"),
     STRING("address"),
     STRING("region", NULLABLE),
     STRING("health"),
     STRING("breaker", NULLABLE),
     STRING("reason", NULLABLE));

static TYPE(api_route_service_state, "RouteServiceState", NULL,
     STRING("name"),
     STRING("role", HELP("primary or fallback.")),
     STRING("routeBreaker", NULLABLE),
     STRING("state"),
     INTEGER("healthy"),
     STRING("breaker", NULLABLE),
     STRING("problem", NULLABLE));

static TYPE(api_resource_state, "ResourceState",
     "The live state of a resource. The kind decides which keys are present.",
     INCLUDE(api_stamp),
     STRING("node"),
     STRING("region", NULLABLE),
     STRING("state", OPTIONAL, NULLABLE),
     INTEGER("healthy", OPTIONAL, HELP("Service.")),
     STRING("breaker", OPTIONAL, NULLABLE, HELP("Service.")),
     STRING("problem", OPTIONAL, NULLABLE, HELP("Service.")),
     OBJECTS(api_endpoint_state, "endpoints", OPTIONAL, HELP("Service.")),
     OBJECTS(api_route_service_state, "services", OPTIONAL, HELP("Route.")),
     STRING("bind", OPTIONAL, NULLABLE, HELP("Listener.")),
     STRING("boundTo", OPTIONAL, NULLABLE, HELP("Listener.")),
     STRING("error", OPTIONAL, NULLABLE, HELP("Listener.")),
     BOOLEAN("inUse", OPTIONAL, HELP("Certificate.")),
     TIME("notBefore", OPTIONAL, HELP("Certificate.")),
     TIME("notAfter", OPTIONAL, HELP("Certificate.")),
     STRING("issuer", OPTIONAL, NULLABLE, HELP("Jwks.")),
     INTEGER("fetchedMs", OPTIONAL, NULLABLE, HELP("Jwks.")),
     TIME("fetchedAt", OPTIONAL, NULLABLE, HELP("Jwks.")),
     STRING("why", OPTIONAL, NULLABLE, HELP("Jwks.")),
     STRING("keys", LIST, OPTIONAL, HELP("Jwks.")),
     INTEGER("sent", OPTIONAL, HELP("Webhook.")),
     INTEGER("failures", OPTIONAL, HELP("Webhook.")),
     INTEGER("dropped", OPTIONAL, HELP("Webhook.")),
     STRING("lastError", OPTIONAL, NULLABLE, HELP("Webhook.")));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/state/*/*", LEAST_VIEWER, describe_get,
     "getResourceState", "Get the live state of a resource.",
     .path_parameter = &param_state_kind,
     QUERY(&param_node),
     .responses = {{200, &api_resource_state}}},
    {0},
};
/* clang-format on */

static struct control_module describe_module = {
    .name = "describe",
    .routes = admin_routes,
};
CONTROL_MODULE(describe_module);
