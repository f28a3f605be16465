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
    worker->tracing.untrusted_left = (uint32_t)worker_share(worker, TRACING_WISHES);
}

/* ---- incoming trace context ---- */

static const struct runtime_config_settings *settings_of(const struct exchange *exchange)
{
    return runtime_config_settings(exchange->serving->runtime);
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
        (!settings_of(exchange)->trace_honours && !exchange->is_guest) ||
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

static void begin_attribute(struct emit *emit, const char *key, const char *type)
{
    emit_object(emit);
    emit_key(emit, "key");
    emit_cstring(emit, key);
    emit_key(emit, "value");
    emit_object(emit);
    emit_key(emit, type);
}

static void end_attribute(struct emit *emit)
{
    emit_object_end(emit);
    emit_object_end(emit);
}

/* Omits the attribute if the value is empty. */
static void put(struct emit *emit, const char *key, struct slice value)
{
    if (value.size == 0)
        return;
    begin_attribute(emit, key, "stringValue");
    emit_string(emit, slice_sub(value, 0, VALUE_BYTES));
    end_attribute(emit);
}

static void put_number(struct emit *emit, const char *key, uint64_t value)
{
    begin_attribute(emit, key, "intValue");
    emit_u64_string(emit, value);
    end_attribute(emit);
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

static void put_server(struct emit *emit, const struct exchange *exchange,
                       struct slice host)
{
    size_t end = host.size;
    uint64_t port;

    while (end > 0 && host.data[end - 1] >= '0' && host.data[end - 1] <= '9')
        end--;
    bool has_port = end > 0 && end < host.size && host.data[end - 1] == ':' &&
                    slice_parse_u64(slice_from(host, end), &port);
    put(emit, "server.address", has_port ? slice_sub(host, 0, end - 1) : host);
    put_number(emit, "server.port",
               has_port ? port : exchange->downstream->peer->listener->port);
}

/* Formats the request's attributes into the arena. */
static void format_request(struct exchange *exchange, const struct http_message *message)
{
    const struct downstream *downstream = exchange->downstream;
    struct buffer *text = &exchange->worker->tracing.span;
    char query[VALUE_BYTES];
    struct emit emit;

    buffer_reset(text);
    emit_init(&emit, text, false);
    emit_array(&emit);
    put(&emit, "http.request.method", method_of(exchange));
    if (exchange->method == HTTP_METHOD_OTHER)
        put(&emit, "http.request.method_original", message->method_name);
    put(&emit, "url.scheme", header_rewrite_scheme(downstream, message));
    put(&emit, "url.path", message->path);
    put(&emit, "url.query",
        redact_query(settings_of(exchange), message->query, query, sizeof query));
    put_server(&emit, exchange, message->host);
    put(&emit, "client.address", header_rewrite_client_ip(downstream, message));
    put(&emit, "network.peer.address", peer_ip(downstream->peer));
    put_number(&emit, "network.peer.port", downstream->peer->port);
    put(&emit, "network.protocol.version", version_of(exchange));
    put(&emit, "user_agent.original", message_value(message, HTTP_HEADER_USER_AGENT));
    if (!text->failed) /* without the bracket: more follow at the end */
        exchange->trace->asked =
            arena_copy(&exchange->arena, slice_from(buffer_slice(text), 1));
}

/* ---- spans ---- */

static void put_id(struct emit *emit, const char *key, const char *id, size_t size)
{
    emit_key(emit, key);
    emit_string(emit, slice_of(id, size));
}

static void begin_span(struct emit *emit, struct exchange *exchange, const char *id,
                       const char *parent, enum span_kind kind, struct slice route)
{
    const struct trace *trace = exchange->trace;
    struct slice method =
        exchange->method == HTTP_METHOD_OTHER ? SLICE("HTTP") : method_of(exchange);
    char name[256];

    buffer_reset(&exchange->worker->tracing.span);
    emit_init(emit, &exchange->worker->tracing.span, false);
    emit_object(emit);
    put_id(emit, "traceId", trace->context.trace, TRACE_ID_SIZE);
    put_id(emit, "spanId", id, TRACE_SPAN_SIZE);
    if (parent != NULL)
        put_id(emit, "parentSpanId", parent, TRACE_SPAN_SIZE);
    if (trace->state.size > 0)
        emit_text(emit, "traceState", trace->state);
    int size = snprintf(name, sizeof name, route.size > 0 ? "%.*s %.*s" : "%.*s%.*s",
                        SLICE_ARG(method), SLICE_ARG(route));
    emit_text(emit, "name",
              slice_of(name, size < (int)sizeof name ? (size_t)size : sizeof name - 1));
    emit_key(emit, "kind");
    emit_u64(emit, kind);
}

static void put_times(struct emit *emit, const struct trace *trace, uint64_t begun_us)
{
    emit_key(emit, "startTimeUnixNano");
    emit_u64_string(emit, (begun_us + trace->wall_us) * 1000);
    emit_key(emit, "endTimeUnixNano");
    emit_u64_string(emit, (time_monotonic_us() + trace->wall_us) * 1000);
}

static void end_span(struct emit *emit, struct worker *worker, bool has_failed)
{
    emit_array_end(emit);
    if (has_failed) {
        emit_key(emit, "status");
        emit_object(emit);
        emit_key(emit, "code");
        emit_u64(emit, STATUS_ERROR);
        emit_object_end(emit);
    }
    emit_object_end(emit);
    buffer_append(&worker->tracing.span, ",\n", 2);
    if (worker->tracing.span.failed || !spans_put(worker->tracing.spans, worker->number,
                                                  buffer_slice(&worker->tracing.span)))
        metric_add(worker->tracing.dropped, 1);
}

static void put_failure(struct emit *emit, unsigned status, struct slice word)
{
    char text[16];

    if (word.size == 0)
        word = slice_of(text, (size_t)snprintf(text, sizeof text, "%u", status));
    put(emit, "error.type", word);
}

/* ---- an exchange ---- */

static void decide_sampling(struct exchange *exchange, const struct http_message *message,
                            uint32_t share)
{
    struct trace *trace = exchange->trace;

    if (!trace->is_settled)
        trace->is_sampled = trace_chance_is_within(trace->chance, share);
    trace->context.flags = trace->is_sampled ? TRACE_FLAG_SAMPLED : 0;
    if (trace->is_sampled && trace->asked.size == 0)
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
    trace->wall_us = core_wall_ms(worker) * 1000 - exchange->started_us;
    if (!continue_trace(exchange, trace, message)) {
        trace_id_write(rng_next(&worker->rng), trace->context.trace);
        trace_id_write(rng_next(&worker->rng), trace->context.trace + TRACE_SPAN_SIZE);
        trace->chance = trace_context_chance(&trace->context);
    } else if (!trace->is_settled) { /* an untrusted client also chose the ID */
        trace->chance = rng_next(&worker->rng) >> 8;
    }
    trace_id_write(rng_next(&worker->rng), trace->context.span);
    decide_sampling(exchange, message, settings->trace_sample);
}

void tracing_routed(struct exchange *exchange, const struct http_message *message)
{
    if (exchange->trace != NULL && exchange->plan != NULL &&
        exchange->plan->trace_sample != GW_ABSENT_SHARE)
        decide_sampling(exchange, message, exchange->plan->trace_sample);
}

void tracing_end(struct exchange *exchange)
{
    const struct trace *trace = exchange->trace;
    const struct plan *plan = exchange->plan;
    const struct slice none = {NULL, 0};
    struct emit emit;

    if (trace == NULL || !trace->is_sampled || trace->asked.size == 0)
        return;
    struct slice reason = reason_text((enum reason)exchange->reason)->word;
    bool has_failed = exchange->status >= 500 || exchange->status == 499;
    begin_span(&emit, exchange, trace->context.span,
               trace->has_parent ? trace->parent : NULL, SPAN_SERVER,
               plan == NULL ? none : plan->path_pattern);
    put_times(&emit, trace, exchange->started_us);
    emit_key(&emit, "attributes");
    emit_array(&emit);
    emit_raw(&emit, trace->asked);
    put_number(&emit, "http.response.status_code", exchange->status);
    if (has_failed || reason.size > 0)
        put_failure(&emit, exchange->status, reason);
    put(&emit, "gw.request_id", exchange->request_id);
    if (plan != NULL) {
        put(&emit, "http.route", plan->path_pattern);
        put(&emit, "gw.route", plan->route);
    }
    end_span(&emit, exchange->worker, has_failed);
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

void tracing_tell(struct exchange *exchange, const struct attempt_span *span)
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
static void put_url(struct emit *emit, const struct exchange *exchange,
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
    put(emit, "url.full",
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
    struct emit emit;

    if (span->id == 0 || exchange->trace == NULL)
        return;
    trace_id_write(span->id, id);
    begin_span(&emit, exchange, id, exchange->trace->context.span, SPAN_CLIENT, none);
    put_times(&emit, exchange->trace, end->begun_us);
    emit_key(&emit, "attributes");
    emit_array(&emit);
    put(&emit, "http.request.method", method_of(exchange));
    put_url(&emit, exchange, service, endpoint);
    put(&emit, "server.address", endpoint->host);
    if (endpoint->port != 0)
        put_number(&emit, "server.port", endpoint->port);
    if (end->status != 0)
        put_number(&emit, "http.response.status_code", end->status);
    if (span->number > 0)
        put_number(&emit, "http.request.resend_count", span->number);
    if (has_failed)
        put_failure(&emit, end->status, has_response ? none : outcome_word(end->outcome));
    put(&emit, "gw.service", service->name);
    put(&emit, "gw.endpoint", endpoint->name);
    put(&emit, "gw.region", endpoint->region);
    const uint32_t share = health_slot_share(service->health_state);
    if (!exchange_is_relayed_out(exchange))
        put(&emit, "gw.breaker",
            share == HEALTH_STATE_ALL ? SLICE("closed")
            : share == 0              ? SLICE("open")
                                      : SLICE("recovering"));
    end_span(&emit, exchange->worker, has_failed);
}
