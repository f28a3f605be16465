/* Formats the lines of the access log.
 *
 * A line has a maximum size, because a pipe accepts only that much in one write. Each
 * value from the client is truncated to its own limit. Fields that still do not fit are
 * omitted, but the end of the line never is. A line costs about a microsecond, most of it
 * for the request's part. */
#include "node/proxy/exchange/access_format.h"

#include "base/time.h"
#include "node/observe/access_log.h"
#include "node/observe/recent_errors.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/worker/redact.h"

#include <stdio.h>

#define REQUEST_MAX 3000u /* bytes of the request's part */
#define TARGET_MAX  1500u /* bytes of a value, before they are escaped */
#define VALUE_MAX   256u
#define TAIL_MAX    160u /* bytes of the numbers that end a line */

struct line {
    char *data;
    size_t size, capacity;
    bool is_json;
};

/* ---- values ---- */

static void put(struct line *line, struct slice s)
{
    if (s.size > line->capacity - line->size)
        return;
    if (s.size > 0)
        memcpy(line->data + line->size, s.data, s.size);
    line->size += s.size;
}

/* Writes part of a value. Bytes above 0x7f are escaped as Latin-1 code points, because a
 * line must be valid UTF-8 and a client's input need not be. */
static void put_escaped(struct line *line, struct slice s)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < s.size; i++) {
        unsigned char c = (unsigned char)s.data[i];
        if (line->capacity - line->size < 8)
            return;
        if (c == '"' || c == '\\') {
            line->data[line->size++] = '\\';
            line->data[line->size++] = (char)c;
        } else if (c >= ' ' && c < 0x7f) {
            line->data[line->size++] = (char)c;
        } else {
            memcpy(line->data + line->size, "\\u00", 4);
            line->data[line->size + 4] = digits[c >> 4];
            line->data[line->size + 5] = digits[c & 15];
            line->size += 6;
        }
    }
}

static void put_u64(struct line *line, uint64_t value)
{
    char text[20], *at = text + sizeof text;
    do {
        *--at = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    put(line, slice_of(at, (size_t)(text + sizeof text - at)));
}

static void put_key(struct line *line, struct slice key)
{
    if (line->is_json) {
        put(line, line->size == 0 ? SLICE("{\"") : SLICE(",\""));
        put(line, key);
        put(line, SLICE("\":"));
    } else {
        if (line->size > 0)
            put(line, SLICE(" "));
        put(line, key);
        put(line, SLICE("="));
    }
}

/* In JSON a value is always quoted. In text it is quoted if it is empty or contains a byte
 * that would end it. */
static void put_text(struct line *line, struct slice key, struct slice value,
                     size_t max_size)
{
    /* Needs space for the key and its punctuation; the value is truncated. */
    if (line->capacity - line->size < key.size + 16)
        return;
    put_key(line, key);
    bool is_quoted = line->is_json || value.size == 0;
    value = slice_sub(value, 0, max_size);
    for (size_t i = 0; i < value.size && !is_quoted; i++)
        is_quoted = value.data[i] <= ' ' || value.data[i] >= 0x7f || value.data[i] == '"' ||
                    value.data[i] == '\\' || value.data[i] == '=';
    if (is_quoted)
        put(line, SLICE("\""));
    line->capacity -= 1; /* for the quote */
    put_escaped(line, value);
    line->capacity += 1;
    if (is_quoted)
        put(line, SLICE("\""));
}

/* Omits the field if the value is empty. */
static void put_nonempty(struct line *line, struct slice key, struct slice value)
{
    if (value.size > 0)
        put_text(line, key, value, VALUE_MAX);
}

/* Returns false if the field does not fit. */
static bool put_number(struct line *line, struct slice key, uint64_t value)
{
    if (line->capacity - line->size < key.size + 24)
        return false;
    put_key(line, key);
    put_u64(line, value);
    return true;
}

/* Milliseconds with three decimals. */
static void put_ms(struct line *line, struct slice key, uint64_t us)
{
    char rest[4] = {'.', (char)('0' + us / 100 % 10), (char)('0' + us / 10 % 10),
                    (char)('0' + us % 10)};
    if (put_number(line, key, us / 1000))
        put(line, slice_of(rest, 4));
}

/* ---- the request's part ---- */

void access_routed(struct exchange *exchange)
{
    const struct plan *plan = exchange->plan;

    if (plan == NULL || plan->policy->log_sample == GW_ABSENT_SHARE)
        return;
    exchange->is_sampled =
        plan->policy->log_sample >= GW_SHARE_ALL ||
        rng_below(&exchange->worker->rng, GW_SHARE_ALL) < plan->policy->log_sample;
}

/* Makes the sampling decision, and returns whether the request may be logged. */
static bool is_wanted(struct exchange *exchange,
                      const struct runtime_config_settings *settings)
{
    struct worker *worker = exchange->worker;
    if (worker->access_log == NULL || !settings->access_log)
        return false;
    exchange->is_sampled =
        settings->access_log_sample >= GW_SHARE_ALL ||
        rng_below(&worker->rng, GW_SHARE_ALL) < settings->access_log_sample;
    return exchange->is_sampled || settings->access_log_errors > 0 ||
           settings->access_log_by_route;
}

void access_begin_raw(struct exchange *exchange, struct slice protocol,
                      struct slice server_name)
{
    const struct runtime_config_settings *settings =
        runtime_config_settings(exchange->worker_config->runtime);
    char memory[REQUEST_MAX];
    struct line line = {memory, 1, sizeof memory, settings->access_log_json};

    if (!is_wanted(exchange, settings))
        return;
    put_nonempty(&line, SLICE("client_ip"), client_info_ip(exchange->downstream->peer));
    put_text(&line, SLICE("protocol"), protocol, VALUE_MAX);
    put_nonempty(&line, SLICE("sni"), server_name);
    exchange->log_part = arena_copy(&exchange->arena, slice_of(memory + 1, line.size - 1));
}

void access_begin(struct exchange *exchange, const struct http_message *message)
{
    const struct runtime_config_settings *settings =
        runtime_config_settings(exchange->worker_config->runtime);
    char memory[REQUEST_MAX], value[TARGET_MAX];

    if (!is_wanted(exchange, settings))
        return;
    struct line line = {memory, 0, sizeof memory, settings->access_log_json};
    line.size = 1; /* so that a separator comes first */
    put_nonempty(&line, SLICE("client_ip"),
                 header_rewrite_client_ip(exchange->downstream, message));
    put_text(&line, SLICE("method"), message->method_name, VALUE_MAX);
    put_nonempty(&line, SLICE("host"), message->host);
    put_text(&line, SLICE("path"), redact_target(settings, message, value, sizeof value),
             TARGET_MAX);
    put_text(&line, SLICE("protocol"),
             exchange->downstream->type->protocol.size > 0
                 ? exchange->downstream->type->protocol
             : message->minor == 0 ? SLICE("HTTP/1.0")
                                   : SLICE("HTTP/1.1"),
             VALUE_MAX);
    if (client_info_is_secure(exchange->downstream->peer)) {
        const struct conn *conn = exchange->downstream->peer->conn;
        put_nonempty(&line, SLICE("tls_version"), slice_from(conn_tls_version(conn), 4));
        put_text(&line, SLICE("sni"), conn_tls_server_name(conn), VALUE_MAX);
    }
    put_nonempty(
        &line, SLICE("user_agent"),
        redact_header(settings, message, SLICE("user-agent"), value, sizeof value));
    for (uint32_t i = 0; i < settings->log_headers.count; i++) {
        char key[80] = "header_";
        struct slice name = settings->log_headers.items[i];
        size_t size = 7;
        for (size_t k = 0; k < name.size && size < sizeof key; k++)
            key[size++] = name.data[k] == '-' ? '_' : name.data[k];
        put_nonempty(&line, slice_of(key, size),
                     exchange->is_relayed_in
                         ? redact_relayed_header(message, name)
                         : redact_header(settings, message, name, value, sizeof value));
    }
    exchange->log_part = arena_copy(&exchange->arena, slice_of(memory + 1, line.size - 1));
}

/* ---- the line ---- */

static void begin_line(struct line *line, struct worker *worker,
                       const struct runtime_config *runtime, struct slice request_id)
{
    char time[TIME_TEXT_SIZE];
    time_format(worker_wall_ms(worker), time);
    put_text(line, SLICE("ts"), slice_from_string(time), VALUE_MAX);
    put_nonempty(line, SLICE("node"), runtime_config_node_name(runtime));
    put_nonempty(line, SLICE("region"), runtime_config_node_region(runtime));
    put_nonempty(line, SLICE("request_id"), request_id);
}

static void end_line(struct line *line, struct worker *worker)
{
    line->capacity += 2;
    put(line, line->is_json ? SLICE("}\n") : SLICE("\n"));
    if (access_log_put(worker->access_log, worker->number,
                       slice_of(line->data, line->size)))
        metric_add(worker->log_written, 1);
}

/* The cause of each retry, in order: "upstream_reset,503". */
static void put_failures(struct line *line, const struct exchange *exchange)
{
    char text[EXCHANGE_FAILURES * 24];
    size_t size = 0;

    for (unsigned i = 0; i < exchange->retries && i < EXCHANGE_FAILURES; i++) {
        unsigned failure = exchange->failures[i];
        if (i > 0)
            text[size++] = ',';
        int more = failure >= 100
                       ? snprintf(text + size, 24, "%u", failure)
                       : snprintf(text + size, 24, "%.*s",
                                  SLICE_ARG(reason_text((enum reason)failure)->word));
        size += (size_t)more;
    }
    put_nonempty(line, SLICE("attempt_reasons"), slice_of(text, size));
}

static void put_wait(struct line *line, const struct exchange *exchange)
{
    uint64_t waited_us = exchange->waited_us;

    if (exchange->waits_at != NULL)
        waited_us += time_monotonic_us() - exchange->waits_since_us;
    if (waited_us > 0)
        put_ms(line, SLICE("queue_ms"), waited_us);
}

static void put_target(struct line *line, const struct exchange *exchange)
{
    const struct target_service *service = exchange->service->target;
    put_nonempty(line, SLICE("service"),
                 exchange_is_relayed_out(exchange) ? exchange->relay_out_for->target->name
                                                   : service->name);
    if (exchange->attempt_us == 0)
        return;
    put_nonempty(line, SLICE("endpoint"),
                 service->endpoints[exchange->endpoint_index].name);
    put_nonempty(line, SLICE("endpoint_region"),
                 service->endpoints[exchange->endpoint_index].region);
    put_number(line, SLICE("attempts"), exchange->retries + 1u);
    put_failures(line, exchange);
    if (exchange->took_us > 0)
        put_ms(line, SLICE("upstream_ms"), exchange->took_us);
}

/* Writes everything except the line's terminator. If the line is JSON and the log is text,
 * the request's part is included as one string. */
static void put_exchange(struct line *line, const struct exchange *exchange)
{
    const struct runtime_config *runtime = exchange->worker_config->runtime;

    line->capacity -= TAIL_MAX;
    begin_line(line, exchange->worker, runtime, exchange->request_id);
    put_nonempty(line, SLICE("trace_id"), tracing_id(exchange));
    put_nonempty(line, SLICE("span_id"), tracing_span_id(exchange));
    if (line->is_json == runtime_config_settings(runtime)->access_log_json)
        put(line, exchange->log_part);
    else if (exchange->log_part.size > 0)
        put_text(line, SLICE("request"), slice_trim(exchange->log_part), TARGET_MAX);
    if (!exchange->is_raw)
        put_number(line, SLICE("status"), exchange->status);
    if (exchange->reason != REASON_NONE)
        put_nonempty(line, SLICE("reason"),
                     reason_text((enum reason)exchange->reason)->word);
    const bool is_tls_cause = exchange->tls_failure != NULL &&
                              exchange->reason != REASON_NONE &&
                              exchange->reason_detail.size == 0;
    put_nonempty(line, SLICE("reason_detail"),
                 is_tls_cause ? slice_from_string(exchange->tls_failure)
                              : exchange->reason_detail);
    if (exchange->verdict != 0)
        put_number(line, SLICE("verdict_index"), exchange->verdict);
    if (exchange->plan != NULL)
        put_nonempty(line, SLICE("route"), exchange->plan->route);
    if (exchange->service != NULL)
        put_target(line, exchange);
    put_wait(line, exchange);
    put_nonempty(line, SLICE("consumer"), exchange->consumer); /* may be client input */
    line->capacity += TAIL_MAX;
    put_ms(line, SLICE("duration_ms"), time_monotonic_us() - exchange->started_us);
    put_number(line, SLICE("bytes_in"), exchange->body_size);
    put_number(line, SLICE("bytes_out"), exchange->response_size);
    put_number(line, SLICE("config_revision"), exchange->worker_config->revision);
}

/* Stores the line among the recent errors. Removes its LF, or closes its object. */
static void store_recent_error(struct worker *worker, struct slice request_id,
                               struct line *line)
{
    if (line->data[line->size - 1] == '\n') {
        line->size--;
    } else {
        line->capacity += 2;
        put(line, SLICE("}"));
    }
    recent_errors_put(worker->recent_errors, request_id, slice_of(line->data, line->size));
}

static bool should_log(struct exchange *exchange)
{
    const struct runtime_config_settings *settings =
        runtime_config_settings(exchange->worker_config->runtime);
    bool has_failed = exchange->reason != REASON_NONE || exchange->status >= 500;

    return exchange->log_part.size > 0 &&
           (exchange->is_sampled ||
            (has_failed && rng_below(&exchange->worker->rng, GW_SHARE_ALL) <
                               settings->access_log_errors));
}

void access_end(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    bool is_json =
             runtime_config_settings(exchange->worker_config->runtime)->access_log_json,
         is_logged = should_log(exchange);
    char memory[ACCESS_LOG_LINE_MAX];
    struct line line = {memory, 0, sizeof memory - 2, is_json};

    if (is_logged) {
        put_exchange(&line, exchange);
        end_line(&line, worker);
    }
    if (worker->recent_errors == NULL || exchange->is_raw || exchange->status < 400)
        return;
    if (!is_logged || !is_json) {
        line = (struct line){memory, 0, sizeof memory - 2, true};
        put_exchange(&line, exchange);
    }
    store_recent_error(worker, exchange->request_id, &line);
}

void access_malformed(struct downstream *downstream, unsigned status, enum reason reason,
                      struct slice request_id)
{
    struct worker *worker = downstream->worker;
    const struct worker_config *worker_config = downstream->peer->listener->worker_config;
    const struct runtime_config_settings *settings =
        runtime_config_settings(worker_config->runtime);
    char memory[ACCESS_LOG_LINE_MAX];

    bool is_logged = worker->access_log != NULL && settings->access_log &&
                     rng_below(&worker->rng, GW_SHARE_ALL) < settings->access_log_errors;
    struct line line = {memory, 0, sizeof memory - 2,
                        settings->access_log_json || !is_logged};
    if (!is_logged && worker->recent_errors == NULL)
        return;
    begin_line(&line, worker, worker_config->runtime, request_id);
    put_nonempty(&line, SLICE("client_ip"), client_info_ip(downstream->peer));
    put_number(&line, SLICE("status"), status);
    put_nonempty(&line, SLICE("reason"), reason_text(reason)->word);
    put_number(&line, SLICE("config_revision"), worker_config->revision);
    if (is_logged)
        end_line(&line, worker);
    if (worker->recent_errors != NULL && line.is_json)
        store_recent_error(worker, request_id, &line);
}

void access_sweep(struct worker *worker)
{
    if (worker->access_log != NULL)
        metric_add(worker->log_lost,
                   access_log_take_lost(worker->access_log, worker->number));
}
