/* Limits hold for the node, whichever workers the connections are on. Two real workers
 * share the ledger of a node configured for 16. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"
#include "node/proxy/filters/compress.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/worker/worker_internal.h"

#include <zlib.h>

#define MANY 300u

static struct origin origin;
static struct gateway gateways[2];
static int silent_fd; /* an endpoint that never reads a request */
static int fds[MANY];
static unsigned fd_count;
static char more_endpoints[64];

static void start(uint16_t port, const char *listener, const char *service,
                  const char *route)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", %s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}%s], %s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one, %s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: critical}\n"
             "spec: {match: {path: {exact: /critical}}, service: one, "
             "importance: critical}\n",
             listener, (unsigned)port, more_endpoints, service, route);
    gateway_workers = 16;
    gateway_shared_counters = shared_counters_new();
    gateway_start(&gateways[0], yaml);
    gateway_start(&gateways[1], yaml);
}

static void stop(void)
{
    while (fd_count > 0)
        close(fds[--fd_count]);
    gateway_stop(&gateways[0]);
    gateway_stop(&gateways[1]);
    assert_int_equal(gateway_shared_counters->sockets, 0);
    assert_int_equal(gateway_shared_counters->buffer_bytes, 0);
    shared_counters_free(gateway_shared_counters);
    gateway_descriptors = gateway_memory_bytes = 0;
    gateway_patch = NULL;
    more_endpoints[0] = '\0';
}

/* Also drops the connections that are left in its backlog. */
static uint16_t reopen_silent(void)
{
    struct error err = ERROR_NONE;

    if (silent_fd >= 0)
        close(silent_fd);
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &silent_fd, &err), GW_OK);
    listen(silent_fd, 2 * MANY);
    return port_of(silent_fd);
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    silent_fd = -1;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    if (silent_fd >= 0)
        close(silent_fd);
    return 0;
}

static uint64_t in_flight(unsigned worker)
{
    struct worker_load load;

    worker_load(gateways[worker].worker, &load);
    return load.in_flight;
}

/* Sends requests that stay in flight or queued, each on its own connection. */
static void hold(unsigned worker, unsigned count, const char *request)
{
    const uint64_t before = in_flight(worker);

    for (unsigned i = 0; i < count; i++) {
        fds[fd_count] = dial(gateways[worker].port);
        write_text(fds[fd_count++], "%s", request);
    }
    eventually(in_flight(worker) == before + count);
}

static void assert_rejected(unsigned worker, const char *reason)
{
    struct answer answer;

    ask(gateways[worker].port, GET("/"), &answer);
    assert_header(&answer, "gw-reason", reason);
    answer_free(&answer);
}

static void note_kind(void *owner, const struct limit_hit *hit)
{
    *(uint64_t *)owner |= UINT64_C(1) << hit->kind;
}

static bool is_only_hit(enum limit_kind kind)
{
    uint64_t kinds = 0;

    limit_hits_each_recent(&gateway_shared_counters->limit_hits, time_monotonic_ms(),
                           note_kind, &kinds);
    return kinds == UINT64_C(1) << kind;
}

static void one_worker_may_use_a_whole_limit_and_two_no_more(void **state)
{
    static const struct {
        const char *listener, *service, *route, *reason;
        enum limit_kind kind;
    } limits[] = {
        {"", "bulkhead: {inFlight: 260, queue: 0}", "", "bulkhead_full",
         LIMIT_KIND_SERVICE_BULKHEAD},
        {"", "bulkhead: {inFlight: 200, queue: 60, wait: 60s}", "", "bulkhead_full",
         LIMIT_KIND_SERVICE_BULKHEAD},
        {"", "", "bulkhead: {inFlight: 260}", "bulkhead_full", LIMIT_KIND_ROUTE_BULKHEAD},
        {"", "concurrency: {mode: gradient2, max: 260}, bulkhead: {queue: 0}", "",
         "concurrency_limit", LIMIT_KIND_CONCURRENCY},
        {"", "pool: {endpointInFlight: 260}", "", "overloaded",
         LIMIT_KIND_ENDPOINT_IN_FLIGHT},
        {"", "pool: {connections: 260}", "", "overloaded", LIMIT_KIND_POOL_CONNECTIONS},
        {"limits: {connections: 260}", "", "", "overloaded", LIMIT_KIND_CONNECTIONS},
    };
    (void)state;
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        start(reopen_silent(), limits[i].listener, limits[i].service, limits[i].route);
        hold(0, 250, GET("/"));
        hold(1, 10, GET("/"));
        assert_rejected(0, limits[i].reason);
        assert_rejected(1, limits[i].reason);
        eventually(is_only_hit(limits[i].kind));
        stop();
    }
}

static void connections_of_an_address_are_counted_on_all_workers(void **state)
{
    char byte;
    (void)state;
    start(reopen_silent(), "limits: {addressConnections: 20}", "", "");
    hold(0, 19, GET("/"));
    hold(1, 1, GET("/"));
    const int fd = dial(gateways[1].port);
    assert_int_equal(recv(fd, &byte, 1, 0), 0);
    close(fd);
    assert_true(is_only_hit(LIMIT_KIND_ADDRESS_CONNECTIONS));
    stop();
}

static void one_worker_may_use_the_sockets_and_memory_of_the_node(void **state)
{
    (void)state;
    gateway_descriptors = 256;
    gateway_memory_bytes = 2 << 20;
    start(reopen_silent(), "", "", "");
    hold(0, 60, GET("/"));
    eventually(gateway_shared_counters->sockets == 120);
    assert_true(gateway_shared_counters->buffer_bytes > gateway_memory_bytes / 4 / 16);
    stop();
}

static void slow_clients_of_another_worker_make_way(void **state)
{
    (void)state;
    gateway_descriptors =
        128; /* 60 for clients, after the reserves and 32 listening sockets */
    start(origin.port, "", "", "");
    while (fd_count < 60) {
        fds[fd_count] = dial(gateways[0].port);
        write_text(fds[fd_count++], "GET / HT");
    }
    eventually(gateway_shared_counters->sockets == 60);
    assert_int_equal(ask_status(gateways[1].port, GET("/")), 200);
    stop();
}

static void an_important_request_takes_a_queue_entry_of_another_worker(void **state)
{
    char response[512] = "";
    (void)state;
    start(reopen_silent(), "", "bulkhead: {inFlight: 1, queue: 1, wait: 60s}", "");
    hold(0, 1, GET("/"));
    hold(0, 1, GET("/"));
    hold(1, 1, GET("/critical"));
    assert_true(recv(fds[1], response, sizeof response - 1, 0) > 0);
    assert_non_null(strstr(response, "bulkhead_full"));
    assert_int_equal(in_flight(1), 1);
    stop();
}

/* Retries of one request, while three retries are under way on another worker. */
static unsigned retries_beside_three(const char *service)
{
    struct origin other;

    origin_start(&other, "other");
    snprintf(more_endpoints, sizeof more_endpoints,
             ", {name: b, address: \"127.0.0.1:%u\"}", (unsigned)other.port);
    start(origin.port, "", service, "");
    struct bulkhead_state_node *node = shared_zone_ref(
        &gateway_shared_counters->shared_zone, 's', SLICE("one"), sizeof *node);
    struct retry_budget_state busy;
    const unsigned before = origin.requests;

    retry_budget_init(&busy, &node->retries);
    for (int i = 0; i < 3; i++)
        assert_true(retry_budget_take(&busy, 0, 3, false));
    assert_int_equal(ask_status(gateways[1].port, GET("/reset")), 502);
    retry_budget_deinit(&busy);
    shared_zone_unref(&gateway_shared_counters->shared_zone, node);
    stop();
    const unsigned requests = origin.requests - before + other.requests;
    origin_stop(&other);
    return requests - 1;
}

static void only_a_configured_retry_floor_is_shared_by_the_workers(void **state)
{
    (void)state;
    assert_int_equal(retries_beside_three("retryBudget: {floor: 3}"), 0);
    assert_int_equal(retries_beside_three(""), 1);
}

/* ---- streams ---- */

/* Makes the default bulkhead small without setting it. */
static void shrink_bulkhead(struct runtime_config *runtime)
{
    struct target_service *service =
        (struct target_service *)(uintptr_t)runtime_config_service_at(runtime, 0);

    service->bulkhead.in_flight = 2;
    service->bulkhead.queue = 0;
}

static void open_event_streams(unsigned count, const char *request)
{
    char byte;

    for (unsigned i = 0; i < count; i++) {
        hold(0, 1, request);
        assert_int_equal(recv(fds[fd_count - 1], &byte, 1, MSG_PEEK), 1);
    }
}

static void streams_do_not_use_the_default_bulkhead(void **state)
{
    (void)state;
    gateway_patch = shrink_bulkhead;
    start(origin.port, "", "", "");
    open_event_streams(4, GET("/events"));
    hold(0, 4, "GET /hang HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n\r\n");
    assert_int_equal(ask_status(gateways[0].port, GET("/")), 200);
    eventually(in_flight(0) == 8);
    hold(0, 2, GET("/hang"));
    assert_rejected(1, "bulkhead_full");
    stop();
}

static void tcp_connections_do_not_use_the_default_bulkhead(void **state)
{
    char yaml[1024];
    const unsigned before = origin.requests;
    (void)state;
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", mode: tcp, service: one}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n",
             (unsigned)origin.port);
    gateway_patch = shrink_bulkhead;
    start(origin.port, "", "", "");
    gateway_publish(&gateways[0], yaml, 2);
    hold(0, 5, GET("/hang"));
    eventually(origin.requests == before + 5);
    stop();
}

static void streams_use_a_bulkhead_that_is_set(void **state)
{
    (void)state;
    start(origin.port, "", "bulkhead: {inFlight: 2, queue: 0}", "");
    open_event_streams(2, GET("/events"));
    assert_rejected(1, "bulkhead_full");
    stop();
}

#define GZIP_GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n"

static void streams_do_not_switch_compression_off(void **state)
{
    static char text[50001];
    struct answer answer;
    (void)state;
    start(origin.port, "", "", "compress: {types: [text/html, text/event-stream]}");
    open_event_streams(COMPRESS_MAX_GZIPS + 2, GZIP_GET("/events"));
    ask(gateways[0].port, GZIP_GET("/text/50000"), &answer);
    assert_header(&answer, "content-encoding", "gzip");
    z_stream stream = {.next_in = (Bytef *)answer.body,
                       .avail_in = (uInt)answer.body_size,
                       .next_out = (Bytef *)text,
                       .avail_out = sizeof text};
    assert_int_equal(inflateInit2(&stream, 15 + 16), Z_OK);
    assert_int_equal(inflate(&stream, Z_FINISH), Z_STREAM_END);
    assert_int_equal(stream.total_out, 50000);
    inflateEnd(&stream);
    answer_free(&answer);
    stop();
}

static void a_request_cut_by_a_drain_is_not_blamed_on_the_client(void **state)
{
    (void)state;
    start(reopen_silent(), "drain: 10ms", "", "");
    hold(0, 1, GET("/"));
    gateway_publish(&gateways[0],
                    "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: other}\n"
                    "spec: {bind: \"127.0.0.1:8081\"}\n",
                    2);
    eventually(gateway_metric(&gateways[0],
                              "gw_http_errors_total{route=\"all\",reason=\"drained\"}") ==
               1);
    stop();
}

static void the_defaults_admit_hundreds_of_users_behind_one_address(void **state)
{
    struct gateway gateway = {.health_state = health_state_new()};
    struct runtime_config *runtime = gateway_compile(&gateway, plain_yaml(80), 1);
    const struct runtime_config_listener *listener =
        runtime_config_listener_named(runtime, SLICE("http"));
    (void)state;
    assert_true(listener->address_connections >= 900 * 6);
    assert_true(listener->address_handshakes.count >= 900 * 6);
    runtime_config_unref(runtime);
    health_state_free(gateway.health_state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(one_worker_may_use_a_whole_limit_and_two_no_more),
        TEST(connections_of_an_address_are_counted_on_all_workers),
        TEST(one_worker_may_use_the_sockets_and_memory_of_the_node),
        TEST(slow_clients_of_another_worker_make_way),
        TEST(only_a_configured_retry_floor_is_shared_by_the_workers),
        TEST(an_important_request_takes_a_queue_entry_of_another_worker),
        TEST(streams_do_not_use_the_default_bulkhead),
        TEST(tcp_connections_do_not_use_the_default_bulkhead),
        TEST(streams_use_a_bulkhead_that_is_set),
        TEST(streams_do_not_switch_compression_off),
        TEST(a_request_cut_by_a_drain_is_not_blamed_on_the_client),
        TEST(the_defaults_admit_hundreds_of_users_behind_one_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
