/* Each metric cell is looked up once. Creating a series takes the registry's lock and
 * allocates, which happens only the first time that a route returns a status. */
#include "node/proxy/worker/worker_metrics.h"

#include "base/prefetch.h"

#include <stdio.h>
#include <stdlib.h>

static struct slice labels_of(struct buffer *labels)
{
    return buffer_slice(labels);
}

/* Where the cell at `index` is cached, of `count` cells. Out of memory, that is a place
 * that is always empty, so the caller looks the cell up and no count is lost. */
static struct metric_cell **rare_cell(struct rare_cells *rare, size_t index, size_t count)
{
    static _Thread_local struct metric_cell *uncached;

    if (rare->cells == NULL)
        rare->cells = calloc(count, sizeof(struct metric_cell *));
    if (rare->cells != NULL)
        return &rare->cells[index];
    uncached = NULL;
    return &uncached;
}

static struct route_counts *route_new(struct slice name)
{
    struct route_counts *route = calloc(1, sizeof *route + name.size + 1);
    if (route == NULL)
        return NULL;
    char *copy = (char *)(route + 1);
    if (name.size > 0)
        memcpy(copy, name.data, name.size);
    route->route = slice_of(copy, name.size);
    return route;
}

static void route_free(struct route_counts *route)
{
    if (route == NULL)
        return;
    free(route->reasons.cells);
    free(route->raw.cells);
    free(route->codes);
    free(route);
}

bool worker_metrics_init(struct worker_metrics *counts, struct metrics *metrics, int shard)
{
    *counts =
        (struct worker_metrics){.metrics = metrics, .shard = shard, .endpoint_label = true};
    table_init(&counts->routes);
    table_init(&counts->limits);
    counts->other = route_new(SLICE("_other"));
    counts->unmatched = route_new(SLICE("_none"));
    counts->route_slots = calloc(WORKER_METRICS_ROUTE_SLOTS, sizeof *counts->route_slots);
    if (counts->other != NULL && counts->unmatched != NULL && counts->route_slots != NULL)
        return true;
    worker_metrics_deinit(counts);
    return false;
}

void worker_metrics_deinit(struct worker_metrics *counts)
{
    size_t position = 0;
    struct table_slot *slot;
    while ((slot = table_next(&counts->routes, &position)) != NULL)
        route_free(slot->value);
    table_deinit(&counts->routes);
    free(counts->route_slots);
    counts->route_slots = NULL;
    position = 0;
    while ((slot = table_next(&counts->limits, &position)) != NULL) {
        free((void *)(uintptr_t)slot->key.data);
        free(slot->value);
    }
    table_deinit(&counts->limits);
    route_free(counts->other);
    route_free(counts->unmatched);
    counts->other = counts->unmatched = NULL;
}

void worker_metrics_endpoint_deinit(struct endpoint_counts *endpoint)
{
    free(endpoint->failures.cells);
}

void worker_metrics_service_deinit(struct service_counts *service)
{
    free(service->retries.cells);
    free(service->hedges.cells);
}

struct route_counts *worker_metrics_route(struct worker_metrics *counts, struct slice name)
{
    struct route_counts *route = table_get(&counts->routes, name);
    if (route != NULL)
        return route;
    if (counts->routes.count >= WORKER_METRICS_NAMES_MAX)
        return counts->other;
    route = route_new(name);
    if (route == NULL)
        return counts->other;
    if (!table_put(&counts->routes, route->route, route)) {
        route_free(route);
        return counts->other;
    }
    return route;
}

static struct metric_cell *code_cell(struct worker_metrics *counts,
                                     struct route_counts *route, enum http_method method,
                                     unsigned status)
{
    for (unsigned i = 0; i < route->code_count; i++)
        if (route->codes[i].status == status && route->codes[i].method == method)
            return route->codes[i].cell;

    struct buffer labels;
    char code[12];
    buffer_init(&labels, 0);
    metric_label(&labels, "route", route->route);
    metric_label(&labels, "method",
                 method == HTTP_METHOD_OTHER ? SLICE("_other") : http_method_name(method));
    snprintf(code, sizeof code, "%u", status);
    metric_label(&labels, "code", slice_from_string(code));
    struct metric_cell *cell =
        metrics_counter(counts->metrics, "gw_http_requests_total",
                        "HTTP requests completed, by route, method and status code.",
                        labels_of(&labels), counts->shard);
    buffer_deinit(&labels);
    if (route->code_count == route->code_capacity) {
        unsigned capacity = route->code_capacity == 0 ? 1 : route->code_capacity * 2;
        struct worker_metrics_code *codes = realloc(route->codes, capacity * sizeof *codes);
        if (codes == NULL)
            return cell;
        route->codes = codes;
        route->code_capacity = capacity;
    }
    route->codes[route->code_count++] =
        (struct worker_metrics_code){(uint16_t)status, (uint8_t)method, cell};
    return cell;
}

static struct metric_histogram *duration_histogram(struct worker_metrics *counts,
                                                   struct route_counts *route,
                                                   unsigned status)
{
    unsigned class = status < 600 ? status / 100 : 5; /* RFC 9110 §15 */
    if (route->durations[class] == NULL) {
        struct buffer labels;
        char text[4] = {(char)('0' + class), 'x', 'x', '\0'};
        buffer_init(&labels, 0);
        metric_label(&labels, "route", route->route);
        metric_label(&labels, "code_class", slice_from_string(text));
        route->durations[class] = metrics_histogram(
            counts->metrics, "gw_http_request_duration_seconds",
            "Time from the request headers to the last byte of the response.",
            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    return route->durations[class];
}

static void add_bytes(struct worker_metrics *counts, struct route_counts *route,
                      struct metric_cell **cell, const char *name, const char *help,
                      uint64_t bytes)
{
    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "route", route->route);
        *cell =
            metrics_counter(counts->metrics, name, help, labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, bytes);
}

void worker_metrics_expect(const struct route_counts *route)
{
    prefetch(route->last.cell, 1);
    prefetch(route->last_duration, sizeof *route->last_duration);
    prefetch(route->response_bytes, 1);
}

void worker_metrics_request(struct worker_metrics *counts, struct route_counts *route,
                            enum http_method method, unsigned status, uint64_t duration_us,
                            uint64_t request_bytes, uint64_t response_bytes)
{
    counts->responded++;
    counts->failed += status >= 500 || status == 0;
    if (route->last.cell == NULL || route->last.status != status ||
        route->last.method != method) {
        route->last = (struct worker_metrics_code){
            (uint16_t)status, (uint8_t)method, code_cell(counts, route, method, status)};
        route->last_duration = duration_histogram(counts, route, status);
    }
    metric_add(route->last.cell, 1);
    metric_observe_us(route->last_duration, duration_us);
    add_bytes(counts, route, &route->request_bytes, "gw_http_request_bytes_total",
              "Bytes of request bodies.", request_bytes);
    add_bytes(counts, route, &route->response_bytes, "gw_http_response_bytes_total",
              "Bytes of response bodies.", response_bytes);
}

void worker_metrics_reason(struct worker_metrics *counts, struct route_counts *route,
                           enum reason reason)
{
    struct metric_cell **cell = rare_cell(&route->reasons, reason, REASON_COUNT);

    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "route", route->route);
        metric_label(&labels, "reason", reason_text(reason)->word);
        *cell = metrics_counter(counts->metrics, "gw_http_errors_total",
                                "Error responses generated by the gateway, and aborted "
                                "requests, by reason code.",
                                labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, 1);
}

void worker_metrics_raw(struct worker_metrics *counts, struct route_counts *route,
                        enum reason reason)
{
    struct metric_cell **cell = rare_cell(&route->raw, reason, REASON_COUNT);

    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "route", route->route);
        metric_label(&labels, "result",
                     reason == REASON_NONE ? SLICE("ok") : reason_text(reason)->word);
        *cell = metrics_counter(counts->metrics, "gw_tcp_connections_total",
                                "Proxied TCP connections, by result: ok, or "
                                "the reason code of the rejection or abort.",
                                labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, 1);
}

void worker_metrics_tunnel(struct worker_metrics *counts, struct route_counts *route,
                           bool begins)
{
    if (route->tunnels_active == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "route", route->route);
        route->tunnels_active =
            metrics_gauge(counts->metrics, "gw_tunnels_active",
                          "Open upgraded connections, such as WebSockets.",
                          labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(route->tunnels_active, begins ? 1 : UINT64_MAX);
}

struct slice outcome_name(enum outcome outcome)
{
    static const char *const words[OUTCOME_COUNT] = {
        [OUTCOME_SUCCESS] = "success",     [OUTCOME_ERROR_STATUS] = "error_status",
        [OUTCOME_TIMEOUT] = "timeout",     [OUTCOME_CONNECT_FAILURE] = "connect_failure",
        [OUTCOME_RESET] = "reset",         [OUTCOME_INVALID] = "invalid",
        [OUTCOME_CANCELLED] = "cancelled", [OUTCOME_TLS_FAILURE] = "tls_failure"};
    return slice_from_string(words[outcome]);
}

void worker_metrics_attempt(struct worker_metrics *counts, struct endpoint_counts *endpoint,
                            struct slice service, struct slice name, struct slice region,
                            enum outcome outcome)
{
    struct metric_cell **cell =
        outcome == OUTCOME_SUCCESS ? &endpoint->successes
                                   : rare_cell(&endpoint->failures, outcome, OUTCOME_COUNT);

    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", service);
        if (counts->endpoint_label)
            metric_label(&labels, "endpoint", name);
        metric_label(&labels, "region", region);
        metric_label(&labels, "outcome", outcome_name(outcome));
        *cell =
            metrics_counter(counts->metrics, "gw_upstream_requests_total",
                            "Upstream attempts, by outcome. The endpoint label is absent "
                            "with endpointLabel: false.",
                            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, 1);
}

void worker_metrics_upstream_duration(struct worker_metrics *counts,
                                      struct service_counts *service, struct slice name,
                                      uint64_t duration_us)
{
    if (service->duration == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", name);
        service->duration = metrics_histogram(
            counts->metrics, "gw_upstream_request_duration_seconds",
            "Time from sending an upstream attempt to its response headers.",
            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_observe_us(service->duration, duration_us);
}

void worker_metrics_drain_cut(struct worker_metrics *counts, struct service_counts *service,
                              struct slice name)
{
    if (service->drain_cuts == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", name);
        service->drain_cuts = metrics_counter(counts->metrics, "gw_drain_cuts_total",
                                              "Requests aborted because the drain time of "
                                              "a removed or drained endpoint ran out.",
                                              labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(service->drain_cuts, 1);
}

void worker_metrics_hedge(struct worker_metrics *counts, struct service_counts *service,
                          struct slice name, enum hedge_result result)
{
    static const char *const words[HEDGE_RESULT_COUNT] = {
        [HEDGE_SENT] = "sent", [HEDGE_WON] = "won", [HEDGE_OVER_BUDGET] = "over_budget"};
    struct metric_cell **cell = rare_cell(&service->hedges, result, HEDGE_RESULT_COUNT);

    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", name);
        metric_label(&labels, "result", slice_from_string(words[result]));
        *cell =
            metrics_counter(counts->metrics, "gw_hedges_total",
                            "Hedged requests, by result: sent, won (the hedge responded "
                            "first) or over_budget.",
                            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, 1);
}

void worker_metrics_retry(struct worker_metrics *counts, struct service_counts *service,
                          struct slice name, enum retry_result result)
{
    static const char *const words[RETRY_RESULT_COUNT] = {[RETRY_SENT] = "sent",
                                                          [RETRY_OVER_BUDGET] =
                                                              "over_budget",
                                                          [RETRY_STALE] = "stale",
                                                          [RETRY_THROTTLED] = "throttled"};
    struct metric_cell **cell = rare_cell(&service->retries, result, RETRY_RESULT_COUNT);

    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", name);
        metric_label(&labels, "result", slice_from_string(words[result]));
        *cell = metrics_counter(counts->metrics, "gw_retries_total",
                                "Retries, by result: sent, over_budget, throttled or stale "
                                "(resent because a keep-alive connection had closed).",
                                labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, 1);
}

void worker_metrics_concurrency(struct worker_metrics *counts,
                                struct service_counts *service, struct slice name,
                                uint32_t limit)
{
    if (service->concurrency == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", name);
        service->concurrency =
            metrics_gauge(counts->metrics, "gw_concurrency_limit",
                          "Current limit on concurrent requests to a Service.",
                          labels_of(&labels), -1); /* one cell, set by every worker */
        buffer_deinit(&labels);
    }
    metric_set(service->concurrency, limit);
}

void worker_metrics_mirror_dropped(struct worker_metrics *counts,
                                   struct service_counts *service, struct slice name)
{
    if (service->mirrors_dropped == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "service", name);
        service->mirrors_dropped =
            metrics_counter(counts->metrics, "gw_mirrors_dropped_total",
                            "Mirrored requests not sent: too large, or no capacity, "
                            "endpoint or connection was available.",
                            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(service->mirrors_dropped, 1);
}

static struct limit_counts *limit_of(struct worker_metrics *counts, struct slice name)
{
    struct limit_counts *limit = table_get(&counts->limits, name);
    if (limit != NULL || counts->limits.count >= WORKER_METRICS_NAMES_MAX)
        return limit;
    limit = calloc(1, sizeof *limit);
    char *copy = slice_to_string(name);
    if (limit == NULL || copy == NULL ||
        !table_put(&counts->limits, slice_of(copy, name.size), limit)) {
        free(copy);
        free(limit);
        return NULL;
    }
    return limit;
}

void worker_metrics_limit(struct worker_metrics *counts, struct slice name,
                          enum limit_result result)
{
    static const char *const words[LIMIT_RESULT_COUNT] = {[LIMIT_ADMITTED] = "admitted",
                                                          [LIMIT_REFUSED] = "refused",
                                                          [LIMIT_WOULD_REFUSE] =
                                                              "would_refuse"};
    struct limit_counts *limit = limit_of(counts, name);
    if (limit == NULL)
        return;
    if (limit->results[result] == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "policy", name);
        metric_label(&labels, "result", slice_from_string(words[result]));
        limit->results[result] = metrics_counter(
            counts->metrics, "gw_rate_limit_decisions_total",
            "Rate limit decisions, by result: admitted, refused or would_refuse (dry run).",
            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(limit->results[result], 1);
}

void worker_metrics_refusal(struct worker_metrics *counts, struct slice policy,
                            enum refusal_result result)
{
    static const char *const words[REFUSAL_RESULT_COUNT] = {
        [REFUSAL_MISSING] = "missing",
        [REFUSAL_INVALID] = "invalid",
        [REFUSAL_FORBIDDEN] = "forbidden",
        [REFUSAL_WOULD_FORBID] = "would_forbid"};
    struct limit_counts *limit = limit_of(counts, policy);
    if (limit == NULL)
        return;
    if (limit->refusals[result] == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "policy", policy);
        metric_label(&labels, "result", slice_from_string(words[result]));
        limit->refusals[result] =
            metrics_counter(counts->metrics, "gw_auth_failures_total",
                            "Authentication and authorization failures, by result: "
                            "missing, invalid, forbidden or would_forbid (dry run).",
                            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(limit->refusals[result], 1);
}

void worker_metrics_limit_evicted(struct worker_metrics *counts, uint64_t count)
{
    if (counts->limits_evicted == NULL)
        counts->limits_evicted =
            metrics_counter(counts->metrics, "gw_rate_limit_evictions_total",
                            "Rate limit keys evicted early because the table was full.",
                            (struct slice){NULL, 0}, counts->shard);
    metric_add(counts->limits_evicted, count);
}

void worker_metrics_handshake(struct worker_metrics *counts, struct metric_cell **cells,
                              struct slice listener, enum handshake_result result)
{
    static const char *const words[WORKER_METRICS_HANDSHAKES] = {
        [HANDSHAKE_FULL] = "full",
        [HANDSHAKE_RESUMED] = "resumed",
        [HANDSHAKE_FAILED] = "failed"};
    if (cells[result] == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "listener", listener);
        metric_label(&labels, "result", slice_from_string(words[result]));
        cells[result] = metrics_counter(
            counts->metrics, "gw_tls_handshakes_total",
            "TLS handshakes with clients, by result: full, resumed or failed.",
            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(cells[result], 1);
}

/* Not cached: this happens only while a proxy in front is misconfigured. */
void worker_metrics_proxy_refused(struct worker_metrics *counts, struct slice listener)
{
    struct buffer labels;
    buffer_init(&labels, 0);
    metric_label(&labels, "listener", listener);
    metric_add(metrics_counter(counts->metrics, "gw_proxy_protocol_refused_total",
                               "Connections from trusted proxies rejected for lack of a "
                               "valid PROXY protocol header.",
                               labels_of(&labels), counts->shard),
               1);
    buffer_deinit(&labels);
}

void worker_metrics_hello_refused(struct worker_metrics *counts, struct metric_cell **cells,
                                  struct slice listener, enum hello_refusal why)
{
    static const char *const words[HELLO_REFUSAL_COUNT] = {[HELLO_NOT_TLS] = "not_tls",
                                                           [HELLO_MALFORMED] = "malformed",
                                                           [HELLO_TOO_LARGE] = "too_large",
                                                           [HELLO_UNKNOWN_NAME] =
                                                               "unknown_name"};
    if (cells[why] == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "listener", listener);
        metric_label(&labels, "why", slice_from_string(words[why]));
        cells[why] =
            metrics_counter(counts->metrics, "gw_tls_hellos_refused_total",
                            "TLS passthrough connections rejected at the ClientHello.",
                            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(cells[why], 1);
}

struct metric_cell *worker_metrics_connections(struct worker_metrics *counts,
                                               struct slice listener, struct slice protocol)
{
    struct buffer labels;
    buffer_init(&labels, 0);
    metric_label(&labels, "listener", listener);
    metric_label(&labels, "protocol", protocol);
    struct metric_cell *cell =
        metrics_gauge(counts->metrics, "gw_connections_active", "Open client connections.",
                      labels_of(&labels), counts->shard);
    buffer_deinit(&labels);
    return cell;
}

void worker_metrics_h2_excess(struct worker_metrics *counts, enum h2_excess excess)
{
    static const char *const words[H2_EXCESS_COUNT] = {[H2_EXCESS_RESETS] = "resets",
                                                       [H2_EXCESS_CONTROL] =
                                                           "control_frames",
                                                       [H2_EXCESS_HEAD] = "head"};
    if (counts->h2_excesses[excess] == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "of", slice_from_string(words[excess]));
        counts->h2_excesses[excess] =
            metrics_counter(counts->metrics, "gw_http2_excesses_total",
                            "HTTP/2 connections closed for exceeding a limit on resets, "
                            "control frames or header size.",
                            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(counts->h2_excesses[excess], 1);
}

struct metric_cell *worker_metrics_limited(struct worker_metrics *counts,
                                           struct slice listener, struct slice limit)
{
    struct buffer labels;
    buffer_init(&labels, 0);
    metric_label(&labels, "listener", listener);
    metric_label(&labels, "limit", limit);
    struct metric_cell *cell = metrics_counter(
        counts->metrics, "gw_connections_limited_total",
        "Connections rejected or closed by a Listener's limit or the node's memory limit.",
        labels_of(&labels), counts->shard);
    buffer_deinit(&labels);
    return cell;
}

void worker_metrics_relay(struct worker_metrics *counts, enum relay_count what)
{
    static const struct {
        const char *way, *why;
    } words[RELAY_COUNT] = {[RELAY_OUT] = {"out", "breaker"},
                            [RELAY_OUT_SURPLUS] = {"out", "surplus"},
                            [RELAY_IN] = {"in", "asked"},
                            [RELAY_OUT_NO_GATEWAY] = {"out", "no_gateway"},
                            [RELAY_OUT_UNREACHABLE] = {"out", "unreachable"},
                            [RELAY_IN_NO_CAPACITY] = {"in", "no_room"},
                            [RELAY_IN_UNKNOWN] = {"in", "unknown_service"}};
    if (counts->relays[what] == NULL) {
        bool is_refused = what >= RELAY_OUT_NO_GATEWAY;
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "way", slice_from_string(words[what].way));
        metric_label(&labels, "reason", slice_from_string(words[what].why));
        counts->relays[what] = metrics_counter(
            counts->metrics,
            is_refused ? "gw_relays_refused_total" : "gw_relayed_requests_total",
            is_refused ? "Requests that could not be relayed through another gateway."
                       : "Requests relayed to (out) or from (in) another gateway.",
            labels_of(&labels), counts->shard);
        buffer_deinit(&labels);
    }
    metric_add(counts->relays[what], 1);
}
