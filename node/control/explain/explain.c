/* `gwctl explain`: routes a hypothetical request with the same search as real traffic,
 * and reports each step. It uses the configuration that this node serves, and needs no
 * quorum. */
#include "base/time.h"
#include "http/fields.h"
#include "http/uri.h"
#include "model/catalog/effective.h"
#include "model/formats/idn.h"
#include "model/formats/units.h"
#include "model/kinds/kind_listener.h"
#include "model/schema/schema_url.h"
#include "net/tls/tls_server.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/explain/explain_upstream.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/bans.h"
#include "node/control/traffic/service_state.h"
#include "node/runtime_config/dry_run_result.h"
#include "node/runtime_config/request_path.h"

#include <arpa/inet.h>
#include <stdio.h>

#define EXPLAIN_HEADERS 64

static const struct body_fields explain_header_form = {
    .fields = {{"name", BODY_FIELD_TEXT}, {"value", BODY_FIELD_TEXT}},
    .refusal = GW_MALFORMED};

static const struct body_fields explain_form = {
    .fields = {{"method", BODY_FIELD_TEXT, "The request method (default: GET)."},
               {"url", BODY_FIELD_TEXT, .is_required = true},
               {"headers", BODY_FIELD_LIST, .item = &explain_header_form},
               {"listener", BODY_FIELD_TEXT, "The Listener that receives the request."},
               {"from", BODY_FIELD_TEXT, "The client's IP address."},
               {"region", BODY_FIELD_TEXT, "It has no effect."}},
    .refusal = GW_MALFORMED};

/* The parsed body. All slices borrow from the request's arena. */
struct explain_input {
    struct http_message message;
    struct http_header headers[EXPLAIN_HEADERS];
    struct slice host, path, query;
    struct slice from;     /* the client's address; empty: not given */
    struct slice name;     /* the SNI name: the URL's host, unless it is an address */
    struct slice listener; /* by name; empty: the one that fits the URL best */
    uint16_t port;         /* of the URL, or its scheme's; 0: it has neither */
    bool is_secure;
};

/* RFC 6066 §3: SNI never carries an IP address. */
static bool is_address(const struct uri_host *host)
{
    char text[INET_ADDRSTRLEN];
    struct in_addr ip;

    if (host->is_ipv6 || host->host.size >= sizeof text)
        return host->is_ipv6;
    memcpy(text, host->host.data, host->host.size);
    text[host->host.size] = '\0';
    return inet_pton(AF_INET, text, &ip) == 1;
}

/* What a browser makes of a typed URL: an ASCII host name, and %20 for a space. */
static struct slice as_requested(struct arena *arena, struct slice url)
{
    const size_t mark = slice_find(url, SLICE("://"));
    const size_t start = mark == SIZE_MAX || url.data[0] == '/' ? 0 : mark + 3;
    size_t end = start;

    while (end < url.size && strchr(":/?#", url.data[end]) == NULL)
        end++;
    const struct slice host = idn_to_ascii(arena, slice_sub(url, start, end - start));
    struct slice rest = slice_from(url, end);
    if (slice_find_byte(rest, ' ') != SIZE_MAX)
        rest = schema_url_escape(arena, rest);
    return arena_printf(arena, "%.*s%.*s%.*s", (int)start, url.data, SLICE_ARG(host),
                        SLICE_ARG(rest));
}

static bool read_url(struct request *request, struct slice url,
                     struct explain_input *explain_input)
{
    struct uri uri;
    struct uri_host host = {0};
    char *host_out;

    if (!uri_split(as_requested(&request->arena, url), &uri) ||
        (uri.authority.size != 0 && !uri_host_split(uri.authority, &host))) {
        request_fail(request, GW_MALFORMED,
                     "invalid URL '%.*s': expected a URL such as http://shop.example/cart",
                     SLICE_ARG(url));
        return false;
    }
    explain_input->path = uri.path;
    explain_input->query = uri.query;
    explain_input->is_secure = slice_equal_nocase(uri.scheme, SLICE("https"));
    explain_input->port = host.port != 0 || uri.scheme.size == 0 ? host.port
                          : explain_input->is_secure             ? 443
                                                                 : 80;
    host_out = arena_alloc(&request->arena, host.host.size + 1);
    if (host_out == NULL) {
        request_fail(request, GW_NO_MEMORY, "explain");
        return false;
    }
    if (!is_address(&host))
        explain_input->name = uri_host_lower(host.host, host_out);
    /* A Host header overrides the URL's host. */
    const struct http_header *field =
        message_find(&explain_input->message, SLICE("host"), NULL);
    if (field != NULL && !uri_host_split(field->value, &host)) {
        request_fail(request, GW_MALFORMED, "invalid host '%.*s'", SLICE_ARG(field->value));
        return false;
    }
    host_out = arena_alloc(&request->arena, URI_HOST_MAX + 1);
    if (host_out == NULL) {
        request_fail(request, GW_NO_MEMORY, "explain");
        return false;
    }
    explain_input->host = uri_host_normalise(host.host, host_out);
    return true;
}

static bool read_input(struct request *request, struct explain_input *explain_input)
{
    const struct value *body = request_form(request, &explain_form);
    const struct value *headers = value_get(body, "headers");

    if (body == NULL)
        return false;
    struct slice method = value_text(body, "method");
    if (method.size == 0)
        method = SLICE("GET");
    if (!fields_is_token(method)) {
        request_fail(request, GW_MALFORMED,
                     "invalid method '%.*s': expected a method such as GET; the request "
                     "would be refused with 400 bad_request",
                     SLICE_ARG(method));
        return false;
    }
    message_init(&explain_input->message, explain_input->headers, EXPLAIN_HEADERS);
    explain_input->message.method = (uint8_t)http_method_of(method);
    explain_input->message.method_name = method;
    for (const struct value *item = headers == NULL ? NULL : headers->first; item != NULL;
         item = item->next) {
        if (body_fields_check(&explain_header_form, item, &request->err) != GW_OK) {
            error_wrap(&request->err, "headers");
            request_fail_error(request, &request->err);
            return false;
        }
        if (!message_add(&explain_input->message, value_text(item, "name"),
                         value_text(item, "value"))) {
            request_fail(request, GW_LIMIT, "a request may have at most %d headers",
                         EXPLAIN_HEADERS);
            return false;
        }
    }
    struct cidr client;
    explain_input->from = value_text(body, "from");
    if (explain_input->from.size == 0) {
        explain_input->from = SLICE("");
    } else if (!cidr_parse(explain_input->from, &client) ||
               slice_find_byte(explain_input->from, '/') != SIZE_MAX) {
        request_fail(request, GW_MALFORMED,
                     "invalid address '%.*s': expected an IP address such as 203.0.113.7",
                     SLICE_ARG(explain_input->from));
        return false;
    }
    explain_input->listener = value_text(body, "listener");
    return read_url(request, value_text(body, "url"), explain_input);
}

/* The service that a split's `when` chose, else the likeliest by weight. */
static const struct target_service *likely_service(const struct dry_run_result *observation)
{
    const struct plan *plan = observation->plan;
    const struct plan_split *best = NULL;

    if (plan == NULL || plan->action != PLAN_PROXY)
        return NULL;
    if (plan->only != NULL || observation->service != NULL)
        return runtime_config_service_of(
            observation->runtime, plan->only != NULL ? plan->only : observation->service);
    for (uint32_t i = 0; i < plan->options->split_count; i++)
        if (plan->options->splits[i].weight > (best == NULL ? 0 : best->weight))
            best = &plan->options->splits[i];
    return best == NULL ? NULL
                        : runtime_config_service_of(observation->runtime, best->service);
}

/* The eligible endpoints: those that are up and have a weight. */
static void emit_endpoint(struct json_writer *writer, struct request *request,
                          const struct target_service *service)
{
    const uint64_t now_ms = time_monotonic_ms();
    struct slice one = {0};
    struct buffer names;
    unsigned count = 0;

    buffer_init(&names, 65536);
    for (uint32_t i = 0; service != NULL && i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        if (endpoint_health_of(service, endpoint, now_ms) != ENDPOINT_UP)
            continue;
        buffer_printf(&names, "%s%.*s", count == 0 ? "" : ", ", SLICE_ARG(endpoint->name));
        one = endpoint->name;
        count++;
    }
    if (count == 0)
        json_write_null(writer);
    else
        json_write_string(
            writer, count == 1 ? one : arena_copy(&request->arena, buffer_slice(&names)));
    buffer_deinit(&names);
}

/* The service's endpoints that came from DNS, with their names. Absent if there are
 * none. */
static void emit_found(struct json_writer *writer, const struct target_service *service)
{
    bool has_any = false;

    for (uint32_t i = 0; service != NULL && i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        if (endpoint->dns.size == 0)
            continue;
        if (!has_any) {
            json_write_key(writer, "dns");
            json_write_array(writer);
        }
        has_any = true;
        json_write_object(writer);
        json_write_key(writer, "name");
        json_write_string(writer, endpoint->name);
        json_write_key(writer, "by");
        json_write_string(writer, endpoint->dns);
        json_write_object_end(writer);
    }
    if (has_any)
        json_write_array_end(writer);
}

static void add_policy(struct arena *arena, struct slice **names, size_t *count,
                       size_t *capacity, const struct effective_origin *origin)
{
    if (origin->resource == NULL || origin->resource->kind != KIND_POLICY)
        return;
    for (size_t i = 0; i < *count; i++) {
        if (slice_equal((*names)[i], origin->resource->name))
            return;
    }
    void *items = *names;
    struct slice *name = arena_grow(arena, &items, count, capacity, sizeof *name);
    *names = items;
    if (name != NULL)
        *name = origin->resource->name;
}

/* The names of the Policies that apply to this request. */
static void emit_policies(struct json_writer *writer, struct request *request,
                          const struct plan *plan, struct slice listener_name)
{
    const struct catalog *catalog = &request->control->visible->catalog;
    const struct resource *route =
        plan == NULL ? NULL : catalog_get(catalog, KIND_ROUTE, plan->route);
    const struct resource *listener = catalog_get(catalog, KIND_LISTENER, listener_name);
    bool is_listeners = listener != NULL && listener->listener->mode == LISTENER_TCP;
    struct slice *names = NULL;
    size_t count = 0, capacity = 0;
    struct effective effective;

    json_write_array(writer);
    if ((route != NULL || (plan != NULL && is_listeners)) &&
        effective_policy(&request->arena, catalog, listener, route, &effective)) {
        const struct effective_origin *const single[] = {
            &effective.timeout_origin,
            &effective.idle_origin,
            &effective.importance_origin,
            &effective.body_bytes_origin,
            &effective.response_header_timeout_origin,
            &effective.tcp_keep_alive_origin,
#define X(member, type) &effective.member##_origin,
            EFFECTIVE_SECTIONS(X)
#undef X
        };
        const struct effective_stack *const stacks[] = {
#define X(member, type) &effective.member,
            EFFECTIVE_STACKS(X)
#undef X
        };
        for (size_t i = 0; i < sizeof single / sizeof single[0]; i++)
            add_policy(&request->arena, &names, &count, &capacity, single[i]);
        for (size_t i = 0; i < sizeof stacks / sizeof stacks[0]; i++) {
            for (size_t j = 0; j < stacks[i]->count; j++)
                add_policy(&request->arena, &names, &count, &capacity,
                           &stacks[i]->items[j].origin);
        }
        for (size_t i = 0; i < count; i++)
            json_write_string(writer, names[i]);
    }
    json_write_array_end(writer);
}

/* Absent unless the Listener has any. */
static void emit_mandatory(struct json_writer *writer, const struct request *request,
                           struct slice listener_name)
{
    const struct resource *listener =
        catalog_get(&request->control->visible->catalog, KIND_LISTENER, listener_name);

    if (listener == NULL || listener->listener->mandatory_policies.count == 0)
        return;
    json_write_key(writer, "mandatoryPolicies");
    json_write_array(writer);
    for (size_t i = 0; i < listener->listener->mandatory_policies.count; i++)
        json_write_string(writer, listener->listener->mandatory_policies.items[i]);
    json_write_array_end(writer);
}

static void emit_timeout(struct json_writer *writer, const char *key, uint64_t timeout_ms)
{
    char text[UNIT_TEXT_SIZE];

    duration_print(timeout_ms, text);
    json_write_key(writer, key);
    json_write_cstring(writer, text);
}

/* The limits in force, defaults included; "0s" means none. A connection that is not HTTP is
 * a tunnel from the start. */
static void emit_timeouts(struct json_writer *writer, const struct plan *plan,
                          const struct target_service *service, bool is_http)
{
    json_write_key(writer, "timeouts");
    json_write_object(writer);
    emit_timeout(writer, "connectTimeout", service->connect_timeout_ms);
    if (is_http) {
        emit_timeout(writer, "responseHeaderTimeout",
                     plan->policy->progress.header_timeout_ms);
        emit_timeout(writer, "perTry", plan->policy->retry.per_try_ms);
        emit_timeout(writer, "timeout", plan->policy->timeout_ms);
        emit_timeout(writer, "idle", plan->policy->idle_ms);
    }
    emit_timeout(writer, "tunnelIdle", plan->policy->progress.tunnel_idle_ms);
    json_write_object_end(writer);
}

static struct slice action_of(const struct dry_run_result *observation)
{
    const struct plan *plan = observation->plan;

    if (observation->query->listener->mode != LISTENER_HTTP)
        return SLICE("relay of bytes");
    if (observation->is_preflight)
        return SLICE("answer to a preflight");
    if (plan->action == PLAN_PROXY)
        return SLICE("proxy");
    return arena_printf(observation->arena, "%s %u",
                        plan->action == PLAN_RESPOND ? "respond" : "redirect",
                        plan->options->response->status);
}

/* Why no request gets through the Listener on this node; empty: they do. */
static struct slice listener_problem(const struct control *control,
                                     const struct dry_run_result *observation,
                                     struct slice server_name)
{
    const struct runtime_config_listener *listener = observation->query->listener;

    if (listener->failure.size > 0)
        return SLICE("closed: the listener cannot be served");
    for (size_t i = 0; i < publish_state(control)->listener_count; i++) {
        const struct listener_entry *entry = &publish_state(control)->listeners[i];
        if (slice_equal(slice_from_string(entry->name), listener->name) &&
            entry->state == LISTENER_FAILED && entry->sockets == NULL)
            return arena_printf(observation->arena, "closed: the listener is not open: %s",
                                entry->why);
    }
    const struct slice certificate =
        listener->tls == NULL ? SLICE("")
                              : tls_server_invalid_certificate(listener->tls, server_name,
                                                               observation->wall_ms);
    if (certificate.size == 0)
        return SLICE("");
    return arena_printf(
        observation->arena,
        "closed: clients refuse certificate '%.*s', which has expired or is not valid yet",
        SLICE_ARG(certificate));
}

static struct prediction predict(const struct dry_run_result *observation,
                                 const struct target_service *service, uint32_t allowed)
{
    const struct plan *plan = observation->plan;
    const struct upstream_query query = {.runtime = observation->runtime,
                                         .plan = plan,
                                         .is_http = observation->query->listener->mode ==
                                                    LISTENER_HTTP,
                                         .arena = observation->arena};

    if (observation->reason.size > 0)
        return (struct prediction){observation->status, observation->reason,
                                   arena_printf(observation->arena, "%s%.*s",
                                                observation->by.size > 0 ? " by " : "",
                                                SLICE_ARG(observation->by))};
    if (plan == NULL && allowed != 0)
        return (struct prediction){405, SLICE("method_not_allowed"), SLICE("")};
    if (plan == NULL)
        return (struct prediction){404, SLICE("no_route"), SLICE("")};
    if (observation->is_preflight || plan->action != PLAN_PROXY)
        return (struct prediction){
            observation->is_preflight ? 0 : plan->options->response->status, SLICE(""),
            SLICE("")};
    return explain_upstream(&query, service);
}

static struct slice result_of(const struct dry_run_result *observation,
                              const struct prediction *prediction)
{
    const bool is_http = observation->query->listener->mode == LISTENER_HTTP;
    char how[16] = "closed:";

    if (observation->plan == NULL && !is_http && observation->reason.size == 0)
        return SLICE("no_route: alert unrecognized_name");
    if (prediction->reason.size == 0) {
        const struct slice action = action_of(observation);
        return arena_printf(observation->arena, "%.*s%.*s%.*s", SLICE_ARG(action),
                            SLICE_ARG(prediction->note),
                            SLICE_ARG(observation->conditions));
    }
    if (is_http)
        snprintf(how, sizeof how, "%u", prediction->status);
    return arena_printf(observation->arena, "%s %.*s%.*s%.*s", how,
                        SLICE_ARG(prediction->reason), SLICE_ARG(prediction->note),
                        SLICE_ARG(observation->conditions));
}

/* "status" and "reason" are absent unless the gateway itself sends an HTTP response. */
static void emit_result(struct json_writer *writer,
                        const struct dry_run_result *observation,
                        const struct prediction *prediction, struct slice problem)
{
    const bool responds = problem.size == 0 && prediction->status != 0 &&
                          observation->query->listener->mode == LISTENER_HTTP;

    json_write_key(writer, "result");
    json_write_string(writer,
                      problem.size > 0 ? problem : result_of(observation, prediction));
    if (!responds)
        return;
    json_write_key(writer, "status");
    json_write_u64(writer, prediction->status);
    json_write_text(writer, "reason", prediction->reason);
}

/* Ranks a listener: HTTP before TCP, then by scheme, then by port. The port comes last
 * because ports are often mapped in front of a node. */
static unsigned fit_of(const struct runtime_config_listener *listener,
                       const struct explain_input *explain_input)
{
    const char *colon = strrchr(listener->bind, ':');
    uint64_t port;
    bool has_port = colon != NULL && slice_parse_u64(slice_from_string(colon + 1), &port) &&
                    port == explain_input->port;

    return 4u * (listener->mode == LISTENER_HTTP) +
           2u * ((listener->tls != NULL) == explain_input->is_secure) + has_port;
}

static const struct runtime_config_listener *
pick_listener(const struct runtime_config *runtime,
              const struct explain_input *explain_input)
{
    const struct runtime_config_listener *best = NULL;

    if (explain_input->listener.size != 0)
        return runtime_config_listener_named(runtime, explain_input->listener);
    for (uint32_t i = 0; i < runtime_config_listener_count(runtime); i++) {
        const struct runtime_config_listener *listener =
            runtime_config_listener_at(runtime, i);
        if (best == NULL || fit_of(listener, explain_input) > fit_of(best, explain_input))
            best = listener;
    }
    return best;
}

/* Fails the request unless `result`, from request_path.h, is GW_OK. `plan` is NULL before
 * routing. */
static bool path_passes(struct request *request, enum result result, struct slice path,
                        const struct plan *plan)
{
    if (result == GW_NO_MEMORY)
        request_fail(request, result, "explain");
    else if (result == GW_LIMIT)
        request_fail(request, GW_MALFORMED,
                     "would be refused with 400 bad_request: the path can be read in too "
                     "many ways to check them all");
    else if (result != GW_OK && plan == NULL)
        request_fail(request, result,
                     "the path '%.*s' would be refused with 400 bad_request",
                     SLICE_ARG(path));
    else if (result != GW_OK)
        request_fail(request, result,
                     "would be refused with 400 bad_request: as some servers read '%%2F', "
                     "';', a backslash or an escape, the path leads to another route than "
                     "'%.*s'",
                     SLICE_ARG(plan->route));
    return result == GW_OK;
}

static void explain_post(struct request *request)
{
    struct runtime_config *runtime = publish_state(request->control)->current;
    struct explain_input *explain_input =
        arena_zalloc(&request->arena, sizeof *explain_input);
    struct explain_route *told = arena_zalloc(&request->arena, sizeof *told);
    struct json_writer writer;
    uint32_t allowed = 0;

    if (runtime == NULL) {
        request_fail(request, GW_NOT_FOUND, "this node serves no configuration yet");
        return;
    }
    if (explain_input == NULL || told == NULL) {
        request_fail(request, GW_NO_MEMORY, "explain");
        return;
    }
    if (!read_input(request, explain_input))
        return;
    const struct runtime_config_listener *listener = pick_listener(runtime, explain_input);
    if (listener == NULL) {
        request_fail(request, GW_NOT_FOUND, "this node has no such listener");
        return;
    }
    struct match_state state = {0};
    struct route_query query = {.listener = listener,
                                .state = &state,
                                .host = explain_input->host,
                                .query = explain_input->query,
                                .message = &explain_input->message};
    if (!path_passes(request,
                     request_path_parse(&query, explain_input->path, &request->arena),
                     explain_input->path, NULL))
        return;
    const bool is_http = listener->mode == LISTENER_HTTP;
    if (is_http)
        runtime_config_explain(runtime, &query, told);
    else
        runtime_config_explain_tcp(runtime, listener, explain_input->name, told);
    const struct plan *plan = told->plan;
    if (plan == NULL && is_http)
        runtime_config_plan(runtime, &query, &allowed);
    const enum result path_result =
        plan != NULL && is_http ? request_path_check(runtime, &query, plan, &request->arena)
                                : GW_OK;
    if (!match_state_has_failed(&state) &&
        !path_passes(request, path_result, explain_input->path, plan))
        return;

    struct dry_run_result observation = {.runtime = runtime,
                                         .query = &query,
                                         .plan = plan,
                                         .banned = ban_state(request->control)->current,
                                         .client_ip = explain_input->from,
                                         .wall_ms = time_wall_ms(),
                                         .arena = &request->arena,
                                         .by = SLICE(""),
                                         .conditions = SLICE("")};
    if (request->control->has_side)
        request->control->side.dry_run(&observation);
    plan = observation.plan;

    const struct target_service *service = likely_service(&observation);
    const struct prediction prediction = predict(&observation, service, allowed);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, runtime_config_revision(runtime));
    json_write_key(&writer, "listener");
    json_write_string(&writer, listener->name);
    json_write_key(&writer, "route");
    if (plan != NULL)
        json_write_string(&writer, plan->route);
    else
        json_write_null(&writer);
    json_write_key(&writer, "skipped");
    json_write_array(&writer);
    for (unsigned i = 0; i < told->skipped_count; i++) {
        json_write_object(&writer);
        json_write_key(&writer, "route");
        json_write_string(&writer, told->skipped[i].route);
        json_write_key(&writer, "why");
        json_write_cstring(&writer, told->skipped[i].why);
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    json_write_key(&writer, "policies");
    emit_policies(&writer, request, plan, listener->name);
    emit_mandatory(&writer, request, listener->name);
    json_write_key(&writer, "service");
    if (service != NULL)
        json_write_string(&writer, service->name);
    else
        json_write_null(&writer);
    json_write_key(&writer, "endpoint");
    emit_endpoint(&writer, request, service);
    emit_found(&writer, service);
    if (service != NULL)
        emit_timeouts(&writer, plan, service, is_http);
    emit_result(&writer, &observation, &prediction,
                listener_problem(request->control, &observation, explain_input->name));
    json_write_object_end(&writer);
    request->revision = runtime_config_revision(runtime);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- admin routes ---- */

/* clang-format off */
static FORM_TYPE(api_explain_request, "ExplainRequest", explain_form);

static TYPE(api_skipped_route, "SkippedRoute", NULL, STRING("route"), STRING("why"));

static TYPE(api_discovered_endpoint, "DiscoveredEndpoint", NULL,
     STRING("name"),
     STRING("by", HELP("The DNS name that resolved to it.")));

static TYPE(api_explanation, "Explanation", "How the node would handle the request.",
     STRING("revision"),
     STRING("listener"),
     STRING("route", NULLABLE),
     OBJECTS(api_skipped_route, "skipped"),
     STRING("policies", LIST),
     STRING("mandatoryPolicies", LIST, OPTIONAL),
     STRING("service", NULLABLE),
     STRING("endpoint", NULLABLE, HELP("The eligible endpoints, separated by commas.")),
     OBJECTS(api_discovered_endpoint, "dns", OPTIONAL),
     STRING("timeouts", MAP, OPTIONAL),
     STRING("result"),
     INTEGER("status", OPTIONAL, HELP("Present if the gateway itself would respond.")),
     STRING("reason", OPTIONAL, NULLABLE));

static const struct admin_route admin_routes[] = {
    {"POST", "v1/explain", LEAST_VIEWER, explain_post,
     "explain", "Explain how a request would be handled.",
     .is_safe = true, .is_read = true,
     .body = &api_explain_request, .responses = {{200, &api_explanation}}},
    {0},
};
/* clang-format on */

static struct control_module explain_module = {
    .name = "explain",
    .routes = admin_routes,
};
CONTROL_MODULE(explain_module);
