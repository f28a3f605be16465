/* Each check opens a connection of its own and closes it as soon as the result is known: a
 * kept connection would not show whether the endpoint accepts new ones.
 *
 * An HTTP check is decided by the status, so the body is not read and a redirect is not
 * followed. By default the connection is closed normally rather than reset, which some
 * servers log as an error. The price is a port in TIME_WAIT for a minute after each check.
 */
#include "node/health/check.h"

#include "base/hash.h"
#include "base/pack.h"
#include "base/time.h"
#include "http/proxy_protocol_header.h"
#include "model/formats/units.h"
#include "net/http/http_exchange.h"
#include "net/stream/stream.h"
#include "net/tls/tls_upstream.h"
#include "node/health/grpc_health.h"
#include "node/health/tcp_check.h"
#include "node/runtime_config/endpoint_name.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define PLAIN_TARGETS 4096
/* The timeout runs in ticks. A late tick shows that this process was paused. */
#define TICK_MS 100
#define LATE_MS 50

/* Hashes of the separate health ports that are tried without the PROXY header first. A
 * collision only costs a check a second connection. */
static _Atomic uint64_t plain_targets[PLAIN_TARGETS];

struct check {
    struct loop *loop;
    struct runtime_config *runtime; /* owned reference */
    const struct target_service *service;
    const struct target_endpoint *endpoint;
    check_done_fn done;
    void *owner;
    struct wheel_timer timer;
    uint64_t begun_ms, tick_ms; /* when the timer is due */
    uint64_t paused_ms;
    uint32_t connect_ms;
    char target[ADDRESS_HOST_SIZE + 8];           /* "host:port" or "unix:/PATH" */
    char authority[ENDPOINT_NAME_AUTHORITY_SIZE]; /* the configured name, and the port */
    struct stream *stream;
    int fd; /* instead of the stream, see tcp_check.h; -1: none */
    struct http_exchange exchange;
    enum symptom *symptom; /* borrowed; NULL: it is recorded for the endpoint */
    bool has_connected, has_tried_h2c, resets;
    bool omits_header;          /* the PROXY header */
    struct error first_failure; /* before `omits_header` was switched */
    struct error early_failure; /* found inside check_start, and reported by the timer */
};

static enum result connect_to_endpoint(struct check *check, struct error *err);

/* ---- the result ---- */

static void close_stream(struct check *check)
{
    if (check->resets)
        stream_close_with_reset(check->stream);
    else
        stream_close(check->stream, NULL);
}

void check_cancel(struct check *check)
{
    if (check == NULL)
        return;
    loop_stop_timer(check->loop, &check->timer);
    close_stream(check);
    tcp_check_close(check->fd, check->resets);
    http_exchange_deinit(&check->exchange);
    runtime_config_unref(check->runtime);
    free(check);
}

static enum result check_status(const struct target_health_settings *watch, unsigned status,
                                struct error *err)
{
    for (uint32_t i = 0; i < watch->expect_count; i++)
        if (status_matches(watch->expect[i], status))
            return GW_OK;
    return error_set(err, GW_FAILED, "unexpected HTTP status %u", status);
}

static bool has_separate_port(const struct check *check)
{
    const uint16_t port = check->service->watch->port;

    return port != 0 && port != check->endpoint->port;
}

static bool only_connects(const struct target_health_settings *watch)
{
    return watch->type == HEALTH_TCP || watch->type == HEALTH_NONE;
}

/* A separate health port may require the PROXY header or reject it, so both are tried. */
static bool is_header_optional(const struct check *check)
{
    return check->service->proxy_protocol_version != 0 && has_separate_port(check) &&
           !only_connects(check->service->watch);
}

static uint64_t target_hash(const struct check *check)
{
    return hash_stable(slice_from_string(check->target));
}

static void remember_header(const struct check *check, bool omits_header)
{
    const uint64_t hash = target_hash(check);

    if (omits_header || plain_targets[hash % PLAIN_TARGETS] == hash)
        plain_targets[hash % PLAIN_TARGETS] = omits_header ? hash : 0;
}

/* Whether the server may have failed to parse what it was sent. */
static bool is_misunderstood(const struct check *check)
{
    const unsigned status = check->exchange.response.status;

    return status == 0 || status == 400 || status == 405 || status == 501 || status == 505;
}

static enum result reconnect(struct check *check, struct error *err)
{
    close_stream(check);
    check->stream = NULL;
    http_exchange_deinit(&check->exchange);
    check->exchange = (struct http_exchange){0};
    return connect_to_endpoint(check, err);
}

/* How a request to the endpoint would fail. A check of a separate port does not show
 * that. */
static enum symptom symptom_of_check(const struct check *check, const struct error *err)
{
    if (err->code == GW_OK)
        return SYMPTOM_NONE;
    if (has_separate_port(check))
        return SYMPTOM_CHECK_REJECTED;
    if (check->has_connected)
        return err->code == GW_TIMEOUT ? SYMPTOM_TIMEOUT : SYMPTOM_CHECK_REJECTED;
    if (err->code == GW_UNREACHABLE || err->code == GW_TIMEOUT || err->code == GW_NOT_FOUND)
        return SYMPTOM_CONNECT;
    if (check->service->tls != NULL)
        return SYMPTOM_TLS;
    return check->service->check_tls != NULL ? SYMPTOM_CHECK_REJECTED : SYMPTOM_CONNECT;
}

static void note_pause(struct check *check)
{
    const uint64_t now_ms = time_monotonic_ms();

    if (now_ms > check->tick_ms + LATE_MS) {
        const uint64_t pause_ms = now_ms - check->tick_ms;
        /* The kernel connects a polled socket however busy this thread is. Only one long
         * pause, which may be that of the whole machine, casts doubt on its timeout. */
        if (check->fd < 0)
            check->paused_ms += pause_ms;
        else if (pause_ms > check->paused_ms)
            check->paused_ms = pause_ms;
        check->tick_ms = now_ms;
    }
}

static bool is_connecting(const struct check *check)
{
    return check->stream == NULL || stream_is_connecting(check->stream);
}

static uint32_t timeout_of(const struct check *check)
{
    const uint32_t timeout_ms = check->service->watch->timeout_ms;

    return check->connect_ms != 0 && check->connect_ms < timeout_ms && is_connecting(check)
               ? check->connect_ms
               : timeout_ms;
}

static enum check_result result_of(struct check *check, const struct error *err)
{
    if (err->code == GW_OK)
        return CHECK_RESULT_PASSED;
    note_pause(check);
    if (err->code == GW_NO_MEMORY ||
        (check->stream != NULL && stream_lacked_resources(check->stream)) ||
        (err->code == GW_TIMEOUT && check->paused_ms > timeout_of(check) / 4))
        return CHECK_RESULT_VOID;
    if (is_connecting(check))
        return has_separate_port(check) ? CHECK_RESULT_FAILED : CHECK_RESULT_UNREACHABLE;
    return err->code == GW_TIMEOUT ? CHECK_RESULT_SLOW : CHECK_RESULT_FAILED;
}

static void report(struct check *check, struct error err)
{
    const check_done_fn done = check->done;
    void *owner = check->owner;
    const enum check_result result = result_of(check, &err);

    if (check->symptom != NULL)
        *check->symptom = symptom_of_check(check, &err);
    else if (check->endpoint->health_state != NULL && result != CHECK_RESULT_VOID)
        symptom_record_check(check->endpoint->health_state, symptom_of_check(check, &err),
                             time_monotonic_ms());
    check_cancel(check);
    done(owner, result, err.text);
}

/* `failure` NULL: everything that the check waits for has arrived. */
static struct error evaluate(const struct check *check, const struct error *failure)
{
    const struct target_health_settings *watch = check->service->watch;
    const struct http_response *response = &check->exchange.response;
    struct error err = ERROR_NONE;

    if (watch->type != HEALTH_GRPC && response->status != 0)
        check_status(watch, response->status, &err);
    else if (failure != NULL)
        err = *failure;
    else if (watch->type == HEALTH_GRPC)
        grpc_health_check_response(response, &err);
    return err;
}

static void finish(struct check *check, const struct error *failure)
{
    struct error err = evaluate(check, failure);

    if (!is_header_optional(check)) {
        report(check, err);
    } else if (err.code == GW_OK || !is_misunderstood(check)) {
        remember_header(check, check->omits_header);
        report(check, err);
    } else if (check->first_failure.code != GW_OK) {
        report(check, check->first_failure);
    } else {
        check->first_failure = err;
        check->omits_header = !check->omits_header;
        check->has_tried_h2c = false;
        if (reconnect(check, &err) != GW_OK)
            report(check, check->first_failure);
    }
}

/* Returns false if the time is up. */
static bool start_tick(struct check *check)
{
    const uint64_t now_ms = time_monotonic_ms();
    const uint64_t end_ms = check->begun_ms + timeout_of(check);

    if (now_ms >= end_ms)
        return false;
    /* A polled socket is looked at after 1, 3, 7, 15 ms and so on. */
    const uint64_t age_ms = now_ms - check->begun_ms;
    const uint64_t step_ms = check->fd >= 0 && age_ms < TICK_MS ? age_ms + 1 : TICK_MS;
    check->tick_ms = now_ms + step_ms < end_ms ? now_ms + step_ms : end_ms;
    loop_start_timer(check->loop, &check->timer, check->tick_ms - now_ms);
    return true;
}

/* GW_NO_MEMORY makes the check void: the failure is this node's. */
static void set_connect_error(struct error *err, int error)
{
    const bool is_local = error == EMFILE || error == ENFILE || error == EADDRNOTAVAIL ||
                          error == EADDRINUSE || error == ENOBUFS || error == ENOMEM;

    error_set(err, is_local ? GW_NO_MEMORY : GW_UNREACHABLE, "connect: %s",
              uv_strerror(-error));
}

static void on_tick(struct wheel_timer *timer, uint64_t now_ms)
{
    struct check *check = container_of(timer, struct check, timer);
    struct error err = check->early_failure;

    (void)now_ms;
    note_pause(check);
    const int error = check->fd >= 0 ? tcp_check_poll(check->fd) : EINPROGRESS;
    if (error != EINPROGRESS) {
        if (error != 0)
            set_connect_error(&err, error);
        report(check, err);
        return;
    }
    if (err.code == GW_OK && start_tick(check))
        return;
    if (err.code == GW_OK)
        error_set(&err, GW_TIMEOUT, "timed out %s",
                  check->stream != NULL && stream_is_open(check->stream)
                      ? "waiting for the response"
                      : "while connecting");
    if (is_header_optional(check))
        remember_header(check, !check->omits_header);
    report(check, evaluate(check, &err));
}

/* An HTTP/2 service often has an HTTP/1.1 server on its separate health port, and without
 * TLS there is no ALPN to tell. */
static bool may_fall_back_to_http1(const struct check *check)
{
    const struct target_health_settings *watch = check->service->watch;

    return watch->type == HEALTH_HTTP && has_separate_port(check) &&
           check->exchange.h2 != NULL && check->exchange.response.status == 0;
}

static void fail(struct check *check, const struct error *failure)
{
    struct error err = *failure;

    if (may_fall_back_to_http1(check)) {
        check->has_tried_h2c = true;
        if (reconnect(check, &err) == GW_OK)
            return;
    }
    finish(check, &err);
}

/* ---- the request ---- */

/* NULL: the check does not use TLS. */
static struct tls_upstream *tls_of(const struct target_service *service)
{
    if (service->watch->type == HEALTH_HTTP || only_connects(service->watch))
        return NULL;
    return service->tls != NULL ? service->tls : service->check_tls;
}

static struct slice host_header(const struct check *check, bool is_https)
{
    const struct slice default_port = is_https ? SLICE(":443") : SLICE(":80");
    struct slice host = slice_from_string(check->authority);

    if (check->service->watch->host.size > 0)
        return check->service->watch->host;
    if (slice_ends_with(host, default_port))
        host.size -= default_port.size;
    return host;
}

static bool uses_h2(const struct check *check, bool is_https)
{
    if (check->service->watch->type == HEALTH_GRPC)
        return true;
    if (is_https)
        return slice_equal(stream_protocol(check->stream), SLICE("h2"));
    return check->service->protocol == SERVICE_H2 && !check->has_tried_h2c;
}

static enum result send_request(struct check *check, struct error *err)
{
    const struct target_health_settings *watch = check->service->watch;
    const bool is_https = tls_of(check->service) != NULL;
    struct http_request request = {
        .method = watch->method,
        .is_https = is_https,
        .host = host_header(check, is_https),
        .path = watch->path,
        .headers = SLICE("user-agent: " HTTP_USER_AGENT "-health\r\naccept: */*\r\n")};
    struct buffer body;

    buffer_init(&body, 0);
    if (watch->type == HEALTH_GRPC)
        grpc_health_request(slice_from(watch->path, 1), &body, &request);
    const enum result result =
        body.failed
            ? error_set(err, GW_NO_MEMORY, "out of memory")
            : http_exchange_init(&check->exchange, &request, uses_h2(check, is_https), err);
    buffer_deinit(&body);
    if (result == GW_OK)
        http_exchange_flush(&check->exchange, check->stream);
    return result;
}

/* ---- the connection ---- */

/* A fault point: the network to the endpoint drops everything, so no check connects. */
static bool is_hole(const struct check *check)
{
    return check->endpoint->health_state != NULL &&
           health_slot_is_hole(check->endpoint->health_state, time_monotonic_ms());
}

static void on_open(struct stream *stream, void *owner)
{
    struct check *check = owner;
    struct error err;

    if (is_hole(check)) {
        stream_set_events(stream, &(struct stream_events){0}, NULL); /* until the timeout */
        return;
    }
    check->has_connected = true;
    if (only_connects(check->service->watch))
        finish(check, NULL);
    else if (send_request(check, &err) != GW_OK)
        finish(check, &err);
}

static void on_data(struct stream *stream, struct slice data, void *owner)
{
    struct check *check = owner;
    struct error err;
    const enum result result = http_exchange_feed(&check->exchange, data, &err);
    const bool has_status = check->exchange.response.status != 0;

    http_exchange_flush(&check->exchange, stream);
    if (result == GW_OK || (has_status && check->service->watch->type != HEALTH_GRPC))
        finish(check, NULL);
    else if (result != GW_AGAIN)
        fail(check, &err);
}

static void on_end(struct stream *stream, void *owner)
{
    struct error err;

    (void)stream;
    error_set(&err, GW_CLOSED, "the connection closed before a response");
    fail(owner, &err);
}

static void on_error(struct stream *stream, const struct error *err, void *owner)
{
    (void)stream;
    fail(owner, err);
}

static enum result connect_to_endpoint(struct check *check, struct error *err)
{
    static const struct stream_events events = {
        .on_open = on_open, .on_data = on_data, .on_end = on_end, .on_error = on_error};
    const struct target_service *service = check->service;
    struct stream_options options = {
        .dial = tls_of(service),
        .upstream_tls_host = endpoint_name_of_server(check->endpoint),
        .upstream_needs_h2 = service->watch->type == HEALTH_GRPC,
        .open_timeout_ms = service->watch->timeout_ms,
        .reads_after_write_error = true};
    char header[PROXY_PROTOCOL_HEADER_V1_MAX + 1];

    /* The PROXY header says that the connection is the gateway's own. */
    if (service->proxy_protocol_version != 0 && !only_connects(service->watch) &&
        !check->omits_header)
        options.preamble = slice_of(
            header,
            proxy_protocol_header_write(
                &(struct proxy_protocol_header){.has_source = false},
                (enum proxy_protocol_header_versions)service->proxy_protocol_version,
                header));
    return stream_connect(check->loop->uv, slice_from_string(check->target), &options,
                          &events, check, &check->stream, err);
}

/* A node that has run out of descriptors must not blame the endpoint. An eventfd is much
 * cheaper to create than a socket. */
static bool has_free_descriptor(void)
{
    const int fd = eventfd(0, EFD_CLOEXEC);

    if (fd < 0)
        return errno != EMFILE && errno != ENFILE;
    close(fd);
    return true;
}

/* This and the next return false if the process has no descriptor for the check. Other
 * failures are left in `early_failure`. */
static bool open_socket(struct check *check, const struct address *address)
{
    const int fd = tcp_check_open(address);

    if (fd >= 0)
        check->fd = fd;
    else
        set_connect_error(&check->early_failure, -fd);
    return fd != -EMFILE && fd != -ENFILE;
}

static bool open_stream(struct check *check, uint16_t port)
{
    struct error err;

    if (!has_free_descriptor())
        return false;
    address_join(check->endpoint->host, port, check->target, sizeof check->target);
    endpoint_name_authority(check->endpoint, port, check->authority);
    check->omits_header =
        is_header_optional(check) &&
        plain_targets[target_hash(check) % PLAIN_TARGETS] == target_hash(check);
    if (connect_to_endpoint(check, &err) != GW_OK)
        check->early_failure = err;
    return true;
}

void check_limit_connect(struct check *check, uint32_t connect_ms)
{
    check->connect_ms = connect_ms;
}

void check_redirect_symptom(struct check *check, enum symptom *ret_symptom)
{
    check->symptom = ret_symptom;
}

void check_close_with_reset(struct check *check)
{
    check->resets = true;
}

struct check *check_start(struct loop *loop, struct runtime_config *runtime,
                          const struct target_service *service,
                          const struct target_endpoint *endpoint, check_done_fn done,
                          void *owner)
{
    const struct target_health_settings *watch = service->watch;
    struct check *check = calloc(1, sizeof *check);
    struct address address;

    if (check == NULL)
        return NULL;
    check->loop = loop;
    check->fd = -1;
    check->runtime = runtime_config_ref(runtime);
    check->service = service;
    check->endpoint = endpoint;
    check->done = done;
    check->owner = owner;
    check->timer.fire = on_tick;
    const uint16_t port = watch->port != 0 ? watch->port : endpoint->port;
    const bool is_polled = only_connects(watch) && !is_hole(check) &&
                           endpoint->host.size > 0 &&
                           endpoint->host.size < ADDRESS_HOST_SIZE &&
                           address_from_ip(endpoint->host, port, &address);
    check->begun_ms = check->tick_ms = time_monotonic_ms();
    if (!(is_polled ? open_socket(check, &address) : open_stream(check, port))) {
        check_cancel(check);
        return NULL;
    }
    if (check->early_failure.code != GW_OK || !start_tick(check))
        loop_start_timer(loop, &check->timer, 0);
    return check;
}

/* ---- comparing checks ---- */

bool check_is_plain_connect(const struct target_service *service,
                            const struct target_endpoint *endpoint)
{
    const struct target_health_settings *watch = service->watch;

    return only_connects(watch) && (watch->port == 0 || watch->port == endpoint->port);
}

bool check_uses_tls(const struct target_service *service)
{
    return tls_of(service) != NULL;
}

/* It must cover every setting that this file reads. */
void check_identity(const struct target_service *service,
                    const struct target_endpoint *endpoint, struct buffer *out)
{
    const struct target_health_settings *watch = service->watch;
    const uint16_t port = watch->port != 0 ? watch->port : endpoint->port;

    pack_text(out, endpoint->host);
    pack_u64(out, port);
    pack_u64(out, port != endpoint->port);
    pack_u64(out, watch->type);
    pack_u64(out, watch->interval_ms);
    pack_u64(out, watch->is_interval_set);
    pack_u64(out, watch->timeout_ms);
    pack_u64(out, service->tls != NULL); /* these two decide the symptom */
    pack_u64(out, service->check_tls != NULL);
    if (only_connects(watch))
        return;
    pack_u64(out, check_uses_tls(service) ? tls_upstream_key(tls_of(service)) : 0);
    pack_u64(out, service->protocol);
    pack_u64(out, service->proxy_protocol_version);
    pack_text(out, endpoint_name_of_server(endpoint));
    pack_text(out, watch->host);
    pack_text(out, watch->method);
    pack_text(out, watch->path);
    for (uint32_t i = 0; i < watch->expect_count; i++)
        pack_u64(out, watch->expect[i]);
}
