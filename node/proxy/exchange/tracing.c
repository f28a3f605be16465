/* Writes trace spans. A span is written in one piece when it ends, but the request's
 * attributes are formatted earlier, while its head is in the read buffer. Both happen only
 * for sampled requests, so a cost of two microseconds per span is acceptable. */
#include "node/proxy/exchange/tracing.h"

#include "base/json_write.h"
#include "base/time.h"
#include "http/uri.h"
#include "net/socket/address.h"
#include "node/observe/spans.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/worker/redact.h"
#include "node/runtime_config/endpoint_name.h"

#define SPAN_BYTES  (16u << 10)
#define VALUE_BYTES 1024u
#define HEAD_MARK   "\r\ntraceparent: "

enum span_kind { SPAN_SERVER = 2, SPAN_CLIENT = 3 };
#define STATUS_ERROR 2u

/* ---- worker state ---- */

void tracing_start(struct worker *worker, struct metrics *metrics)
{
    struct buffer labels;

    buffer_init(&worker->tracing.span, SPAN_BYTES);
    buffer_init(&labels, 0);
    metric_label(&labels, "result", SLICE("dropped"));
    worker->tracing.dropped =
        metrics_counter(metrics, "gw_trace_spans_total",
                        "Trace spans, by result: sent, refused by the collector, or "
                        "dropped because a buffer was full.",
                        buffer_slice(&labels), (int)worker->number);
    buffer_deinit(&labels);
    tracing_sweep(worker);
}

void tracing_stop(struct worker *worker)
{
    buffer_deinit(&worker->tracing.span);
}

void tracing_sweep(struct worker *worker)
{
    worker->tracing.untrusted_left =
        (uint32_t)worker_share(worker, TRACING_UNTRUSTED_PER_SECOND);
}

/* ---- incoming trace context ---- */

static const struct runtime_config_settings *settings_of(const struct exchange *exchange)
{
    return runtime_config_settings(exchange->worker_config->runtime);
}

/* Joins the tracestate lines into one list (W3C Trace Context §3.3.1.1). An invalid list
 * is dropped entirely. */
static struct slice read_state(struct exchange *exchange,
                               const struct http_message *message)
{
    const struct http_header *first = message_header(message, HTTP_HEADER_TRACESTATE);
    const struct http_header *line = first;
    const struct slice none = {NULL, 0};
    size_t size = 0;

    for (; line != NULL; line = message_find(message, SLICE("tracestate"), line))
        size += line->value.size + 1;
    char *text = size == 0 ? NULL : arena_alloc(&exchange->arena, size), *at = text;
    if (text == NULL)
        return none;
    for (line = first; line != NULL;
         line = message_find(message, SLICE("tracestate"), line)) {
        if (at > text)
            *at++ = ',';
        if (line->value.size > 0)
            memcpy(at, line->value.data, line->value.size);
        at += line->value.size;
    }
    struct slice state = slice_of(text, (size_t)(at - text));
    return trace_state_is_valid(state) ? state : none;
}

/* Any client may supply a trace ID. Sampling has a cost, so the sampled flag of untrusted
 * clients is honoured only at a limited rate. */
static bool may_force_sampling(struct exchange *exchange)
{
    if (header_rewrite_is_trusted(exchange->downstream))
        return true;
    if (exchange->worker->tracing.untrusted_left == 0)
        return false;
    exchange->worker->tracing.untrusted_left--;
    return true;
}

static bool continue_trace(struct exchange *exchange, struct trace *trace,
                           const struct http_message *message)
{
    const struct http_header *header = message_header(message, HTTP_HEADER_TRACEPARENT);

    if (header == NULL || message_find(message, SLICE("traceparent"), header) != NULL ||
        (!settings_of(exchange)->trace_honours && !exchange->is_relayed_in) ||
        !trace_context_parse(header->value, &trace->context))
        return false;
    memcpy(trace->parent, trace->context.span, sizeof trace->parent);
    trace->has_parent = true;
    trace->state = read_state(exchange, message);
    trace->is_sampled = (trace->context.flags & TRACE_FLAG_SAMPLED) != 0;
    trace->is_settled = !trace->is_sampled || may_force_sampling(exchange);
    return true;
}

/* ---- attributes ---- */

static void begin_attribute(struct json_writer *writer, const char *key, const char *type)
{
    json_write_object(writer);
    json_write_key(writer, "key");
    json_write_cstring(writer, key);
    json_write_key(writer, "value");
    json_write_object(writer);
    json_write_key(writer, type);
}

static void end_attribute(struct json_writer *writer)
{
    json_write_object_end(writer);
    json_write_object_end(writer);
}

/* Omits the attribute if the value is empty. */
static void put(struct json_writer *writer, const char *key, struct slice value)
{
    if (value.size == 0)
        return;
    begin_attribute(writer, key, "stringValue");
    json_write_string(writer, slice_sub(value, 0, VALUE_BYTES));
    end_attribute(writer);
}

static void put_number(struct json_writer *writer, const char *key, uint64_t value)
{
    begin_attribute(writer, key, "intValue");
    json_write_u64_string(writer, value);
    end_attribute(writer);
}

/* Unknown methods share one name, because a client could otherwise create any number. */
static struct slice method_of(const struct exchange *exchange)
{
    return exchange->method == HTTP_METHOD_OTHER
               ? SLICE("_OTHER")
               : http_method_name((enum http_method)exchange->method);
}

static struct slice version_of(const struct exchange *exchange)
{
    return exchange->downstream->type->protocol.size > 0 ? SLICE("2")
           : exchange->minor == 0                        ? SLICE("1.0")
                                                         : SLICE("1.1");
}

static void put_server(struct json_writer *writer, const struct exchange *exchange,
                       struct slice host)
{
    size_t end = host.size;
    uint64_t port;

    while (end > 0 && host.data[end - 1] >= '0' && host.data[end - 1] <= '9')
        end--;
    bool has_port = end > 0 && end < host.size && host.data[end - 1] == ':' &&
                    slice_parse_u64(slice_from(host, end), &port);
    put(writer, "server.address", has_port ? slice_sub(host, 0, end - 1) : host);
    put_number(writer, "server.port",
               has_port ? port : exchange->downstream->peer->listener->port);
}

/* Formats the request's attributes into the arena. */
static void format_request(struct exchange *exchange, const struct http_message *message)
{
    const struct downstream *downstream = exchange->downstream;
    struct buffer *text = &exchange->worker->tracing.span;
    char query[VALUE_BYTES];
    struct json_writer writer;

    buffer_reset(text);
    json_writer_init(&writer, text, false);
    json_write_array(&writer);
    put(&writer, "http.request.method", method_of(exchange));
    if (exchange->method == HTTP_METHOD_OTHER)
        put(&writer, "http.request.method_original", message->method_name);
    put(&writer, "url.scheme", header_rewrite_scheme(downstream, message));
    put(&writer, "url.path", message->path);
    put(&writer, "url.query",
        redact_query(settings_of(exchange), message->query, query, sizeof query));
    put_server(&writer, exchange, message->host);
    put(&writer, "client.address", header_rewrite_client_ip(downstream, message));
    put(&writer, "network.peer.address", client_info_ip(downstream->peer));
    put_number(&writer, "network.peer.port", downstream->peer->port);
    put(&writer, "network.protocol.version", version_of(exchange));
    put(&writer, "user_agent.original", message_value(message, HTTP_HEADER_USER_AGENT));
    if (!text->failed) /* without the bracket: more follow at the end */
        exchange->trace->request_attributes =
            arena_copy(&exchange->arena, slice_from(buffer_slice(text), 1));
}

/* ---- spans ---- */

static void put_id(struct json_writer *writer, const char *key, const char *id, size_t size)
{
    json_write_key(writer, key);
    json_write_string(writer, slice_of(id, size));
}

static void begin_span(struct json_writer *writer, struct exchange *exchange,
                       const char *id, const char *parent, enum span_kind kind,
                       struct slice route)
{
    const struct trace *trace = exchange->trace;
    struct slice method =
        exchange->method == HTTP_METHOD_OTHER ? SLICE("HTTP") : method_of(exchange);
    char name[256];

    buffer_reset(&exchange->worker->tracing.span);
    json_writer_init(writer, &exchange->worker->tracing.span, false);
    json_write_object(writer);
    put_id(writer, "traceId", trace->context.trace, TRACE_ID_SIZE);
    put_id(writer, "spanId", id, TRACE_SPAN_SIZE);
    if (parent != NULL)
        put_id(writer, "parentSpanId", parent, TRACE_SPAN_SIZE);
    if (trace->state.size > 0)
        json_write_text(writer, "traceState", trace->state);
    int size = snprintf(name, sizeof name, route.size > 0 ? "%.*s %.*s" : "%.*s%.*s",
                        SLICE_ARG(method), SLICE_ARG(route));
    json_write_text(
        writer, "name",
        slice_of(name, size < (int)sizeof name ? (size_t)size : sizeof name - 1));
    json_write_key(writer, "kind");
    json_write_u64(writer, kind);
}

static void put_times(struct json_writer *writer, const struct trace *trace,
                      uint64_t begun_us)
{
    json_write_key(writer, "startTimeUnixNano");
    json_write_u64_string(writer, (begun_us + trace->wall_us) * 1000);
    json_write_key(writer, "endTimeUnixNano");
    json_write_u64_string(writer, (time_monotonic_us() + trace->wall_us) * 1000);
}

static void end_span(struct json_writer *writer, struct worker *worker, bool has_failed)
{
    json_write_array_end(writer);
    if (has_failed) {
        json_write_key(writer, "status");
        json_write_object(writer);
        json_write_key(writer, "code");
        json_write_u64(writer, STATUS_ERROR);
        json_write_object_end(writer);
    }
    json_write_object_end(writer);
    buffer_append(&worker->tracing.span, ",\n", 2);
    if (worker->tracing.span.failed || !spans_put(worker->tracing.spans, worker->number,
                                                  buffer_slice(&worker->tracing.span)))
        metric_add(worker->tracing.dropped, 1);
}

static void put_failure(struct json_writer *writer, unsigned status, struct slice word)
{
    char text[16];

    if (word.size == 0)
        word = slice_of(text, (size_t)snprintf(text, sizeof text, "%u", status));
    put(writer, "error.type", word);
}

/* ---- an exchange ---- */

static void decide_sampling(struct exchange *exchange, const struct http_message *message,
                            uint32_t share)
{
    struct trace *trace = exchange->trace;

    if (!trace->is_settled)
        trace->is_sampled = trace_randomness_is_within(trace->randomness, share);
    trace->context.flags = trace->is_sampled ? TRACE_FLAG_SAMPLED : 0;
    if (trace->is_sampled && trace->request_attributes.size == 0)
        format_request(exchange, message);
}

void tracing_begin(struct exchange *exchange, const struct http_message *message)
{
    const struct runtime_config_settings *settings = settings_of(exchange);
    struct worker *worker = exchange->worker;

    if (!settings->traces || worker->tracing.spans == NULL)
        return;
    struct trace *trace = arena_zalloc(&exchange->arena, sizeof *trace);
    if (trace == NULL)
        return;
    exchange->trace = trace;
    trace->wall_us = worker_wall_ms(worker) * 1000 - exchange->started_us;
    if (!continue_trace(exchange, trace, message)) {
        trace_id_write(rng_next(&worker->rng), trace->context.trace);
        trace_id_write(rng_next(&worker->rng), trace->context.trace + TRACE_SPAN_SIZE);
        trace->randomness = trace_context_randomness(&trace->context);
    } else if (!trace->is_settled) { /* an untrusted client also chose the ID */
        trace->randomness = rng_next(&worker->rng) >> 8;
    }
    trace_id_write(rng_next(&worker->rng), trace->context.span);
    decide_sampling(exchange, message, settings->trace_sample);
}

void tracing_routed(struct exchange *exchange, const struct http_message *message)
{
    if (exchange->trace != NULL && exchange->plan != NULL &&
        exchange->plan->policy->trace_sample != GW_ABSENT_SHARE)
        decide_sampling(exchange, message, exchange->plan->policy->trace_sample);
}

void tracing_end(struct exchange *exchange)
{
    const struct trace *trace = exchange->trace;
    const struct plan *plan = exchange->plan;
    char buffer[VALUE_BYTES];
    struct json_writer writer;

    if (trace == NULL || !trace->is_sampled || trace->request_attributes.size == 0)
        return;
    struct slice reason = reason_text((enum reason)exchange->reason)->word;
    bool has_failed = exchange->status >= 500 || exchange->status == 499;
    const struct slice pattern =
        plan == NULL ? SLICE("") : plan_path_pattern(plan, buffer, sizeof buffer);
    begin_span(&writer, exchange, trace->context.span,
               trace->has_parent ? trace->parent : NULL, SPAN_SERVER, pattern);
    put_times(&writer, trace, exchange->started_us);
    json_write_key(&writer, "attributes");
    json_write_array(&writer);
    json_write_raw(&writer, trace->request_attributes);
    put_number(&writer, "http.response.status_code", exchange->status);
    if (has_failed || reason.size > 0)
        put_failure(&writer, exchange->status, reason);
    put(&writer, "gw.request_id", exchange->request_id);
    if (plan != NULL) {
        put(&writer, "http.route", pattern);
        put(&writer, "gw.route", plan->route);
    }
    end_span(&writer, exchange->worker, has_failed);
}

/* ---- an attempt ---- */

struct attempt_span tracing_attempt(struct exchange *exchange)
{
    struct trace *trace = exchange->trace;

    if (trace == NULL || !trace->is_sampled)
        return (struct attempt_span){0};
    return (struct attempt_span){.id = rng_next(&exchange->worker->rng) | 1,
                                 .number = trace->attempts++};
}

void tracing_write_parent(struct exchange *exchange, const struct attempt_span *span)
{
    /* A policy may set or remove the header. */
    if (span->id == 0 || header_rewrite_is_changed(exchange, SLICE("traceparent"), true))
        return;
    /* A value cannot contain a line break, so a match is always the header. */
    size_t at = slice_find(exchange->head, SLICE(HEAD_MARK));
    if (at != SIZE_MAX)
        trace_id_write(span->id, (char *)(uintptr_t)exchange->head.data + at +
                                     sizeof HEAD_MARK - 1 + TRACE_PARENT_SPAN_AT);
}

/* Writes the attempt's URL without the query, which may contain secrets. */
static void put_url(struct json_writer *writer, const struct exchange *exchange,
                    const struct target_service *service,
                    const struct target_endpoint *endpoint)
{
    struct slice target = exchange->head;
    char url[VALUE_BYTES], authority[ENDPOINT_NAME_AUTHORITY_SIZE];

    target = slice_from(target, slice_find_byte(target, ' ') + 1);
    target = slice_sub(target, 0, slice_find_byte(target, ' '));
    target = slice_sub(target, 0, slice_find_byte(target, '?'));
    int size =
        snprintf(url, sizeof url, "%s://%s%.*s", service->tls != NULL ? "https" : "http",
                 endpoint_name_authority(endpoint, endpoint->port, authority).data,
                 SLICE_ARG(target));
    put(writer, "url.full",
        slice_of(url, size < (int)sizeof url ? (size_t)size : sizeof url - 1));
}

void tracing_attempt_end(struct exchange *exchange, const struct attempt_span *span,
                         const struct attempt_end *end)
{
    const struct target_service *service = exchange->service->target;
    const struct target_endpoint *endpoint = &service->endpoints[end->endpoint_index];
    const struct slice none = {NULL, 0};
    bool has_response =
        end->outcome == OUTCOME_SUCCESS || end->outcome == OUTCOME_ERROR_STATUS;
    bool has_failed = !has_response || end->status >= 400;
    char id[TRACE_SPAN_SIZE];
    struct json_writer writer;

    if (span->id == 0 || exchange->trace == NULL)
        return;
    trace_id_write(span->id, id);
    begin_span(&writer, exchange, id, exchange->trace->context.span, SPAN_CLIENT, none);
    put_times(&writer, exchange->trace, end->begun_us);
    json_write_key(&writer, "attributes");
    json_write_array(&writer);
    put(&writer, "http.request.method", method_of(exchange));
    put_url(&writer, exchange, service, endpoint);
    put(&writer, "server.address", endpoint->host);
    if (endpoint->port != 0)
        put_number(&writer, "server.port", endpoint->port);
    if (end->status != 0)
        put_number(&writer, "http.response.status_code", end->status);
    if (span->number > 0)
        put_number(&writer, "http.request.resend_count", span->number);
    if (has_failed)
        put_failure(&writer, end->status, has_response ? none : outcome_name(end->outcome));
    put(&writer, "gw.service", service->name);
    put(&writer, "gw.endpoint", endpoint->name);
    put(&writer, "gw.region", endpoint->region);
    const uint32_t share = health_slot_share(service->health_state);
    if (!exchange_is_relayed_out(exchange))
        put(&writer, "gw.breaker",
            share == HEALTH_STATE_ALL ? SLICE("closed")
            : share == 0              ? SLICE("open")
                                      : SLICE("recovering"));
    end_span(&writer, exchange->worker, has_failed);
}
