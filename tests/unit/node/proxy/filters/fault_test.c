/* Fault injection. `gwctl explain` and the access log: e2e/fault_injection_test.sh. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"
#include "tests/unit/node/proxy/h2_guest.h"

#include <poll.h>

#define AT    "apiVersion: gw/v1\n"
#define OK    "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
#define PROXY "service: one, "
#define LOCAL "respond: {status: 200}, "

static struct gateway gateway;
static struct visitor client;
static int listening; /* the test plays the upstream */

static int set_up(void **state)
{
    struct error err;

    (void)state;
    gateway_shared_counters = shared_counters_new();
    assert_non_null(gateway_shared_counters);
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &listening, &err), GW_OK);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    visitor_close(&client);
    gateway_stop(&gateway);
    shared_counters_free(gateway_shared_counters);
    close(listening);
    return 0;
}

static void start_with(const char *listener, const char *kind, const char *spec)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             AT "kind: Listener\nmetadata: {name: http}\n"
                "spec: {bind: \"127.0.0.1:8080\", %s}\n---\n" AT
                "kind: Service\nmetadata: {name: one}\n"
                "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n" AT
                "kind: %s\nmetadata: {name: all}\nspec: {%s}\n",
             listener, (unsigned)port_of(listening), kind, spec);
    gateway_start(&gateway, yaml);
    visitor_open(&client, gateway.port);
}

static void start(const char *route)
{
    start_with("", "Route", route);
}

static void start_tcp(const char *policy)
{
    start_with("mode: tcp, service: one, policies: [all]", "Policy", policy);
}

static bool is_readable(int fd, int wait_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) == 1;
}

/* Accepts the gateway's connection, reads up to `end` and sends `reply`. */
static const char *serve(const char *end, const char *reply)
{
    static char got[4096];
    size_t size = 0;

    assert_true(is_readable(listening, 1000 * WAIT_S));
    const int fd = accept(listening, NULL, NULL);
    do {
        assert_true(is_readable(fd, 1000 * WAIT_S));
        const ssize_t count = read(fd, got + size, sizeof got - 1 - size);
        assert_true(count > 0);
        size += (size_t)count;
        got[size] = '\0';
    } while (strstr(got, end) == NULL);
    write_text(fd, "%s", reply);
    close(fd);
    return got;
}

static void expect(int status, const char *reason)
{
    struct answer answer;

    visitor_read(&client, false, &answer);
    assert_int_equal(answer.status, status);
    if (reason != NULL)
        assert_header(&answer, "gw-reason", reason);
    answer_free(&answer);
}

static void an_abort_has_its_status_and_reaches_no_upstream(void **state)
{
    struct ban_candidate strike;

    (void)state;
    start(PROXY
          "retry: {max: 2}, ban: {after: 1}, fault: {abort: {status: 401, share: 100%}}");
    for (int i = 0; i < 3; i++) {
        write_text(client.fd, GET("/"));
        expect(401, "fault_injected");
    }
    assert_false(is_readable(listening, 0));
    assert_false(failure_table_take(&gateway_shared_counters->failures, &strike));
}

static void only_the_share_is_aborted(void **state)
{
    int aborted = 0;

    (void)state;
    start(LOCAL "fault: {abort: {share: 25%}}");
    for (int i = 0; i < 400; i++) {
        struct answer answer;
        write_text(client.fd, GET("/"));
        visitor_read(&client, false, &answer);
        aborted += answer.status == 503;
        answer_free(&answer);
    }
    assert_in_range(aborted, 45, 155); /* six standard deviations */
}

static void only_the_share_is_delayed(void **state)
{
    (void)state;
    start(LOCAL "timeout: 1s, fault: {delay: {duration: 1m, share: 0%}}");
    write_text(client.fd, GET("/"));
    expect(200, NULL);
}

static void a_delayed_request_is_forwarded_whole_and_limited_once(void **state)
{
    (void)state;
    start(PROXY "rateLimit: {rate: 1/1h}, inFlight: {max: 1}, fault: {delay: {duration: "
                "300ms, share: 100%}}");
    const uint64_t start_ms = time_monotonic_ms();
    write_text(client.fd,
               "POST /a?b HTTP/1.1\r\nHost: a\r\nX-C: d\r\nContent-Length: 4\r\n\r\nbody");
    assert_true(is_readable(listening, 1000 * WAIT_S));
    assert_true(time_monotonic_ms() - start_ms >= 280);
    const char *request = serve("\r\n\r\nbody", OK);
    assert_non_null(strstr(request, "POST /a?b HTTP/1.1\r\n"));
    assert_non_null(strcasestr(request, "x-c: d\r\n"));
    expect(200, NULL);
}

static void an_abort_follows_the_delay(void **state)
{
    (void)state;
    start(PROXY "fault: {delay: {duration: 200ms, share: 100%}, abort: {status: 429, "
                "share: 100%}}");
    const uint64_t start_ms = time_monotonic_ms();
    write_text(client.fd, GET("/") GET("/"));
    expect(429, "fault_injected");
    expect(429, "fault_injected");
    assert_true(time_monotonic_ms() - start_ms >= 380);
}

static void the_timeout_ends_a_delay(void **state)
{
    (void)state;
    start(PROXY "timeout: 100ms, fault: {delay: {duration: 1m, share: 100%}}");
    write_text(client.fd, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbody");
    expect(504, "request_timeout");
    assert_false(is_readable(listening, 0));
}

static void a_delay_counts_against_the_timeout(void **state)
{
    (void)state;
    start(PROXY "timeout: 20s, fault: {delay: {duration: 300ms, share: 100%}}");
    write_text(client.fd, GET("/"));
    const char *header = strstr(serve("\r\n\r\n", OK), "gw-timeout-ms: ");
    assert_non_null(header);
    assert_true(strtol(header + strlen("gw-timeout-ms: "), NULL, 10) <= 19700);
    expect(200, NULL);
}

/* A stream is handled before the next one, so the order of arrival is known. */
static void delays_are_bounded_and_end_when_the_client_leaves(void **state)
{
    static struct guest guest;

    (void)state;
    start(LOCAL "fault: {delay: {duration: 1m, maxActive: 1, share: 100%}}");
    guest_open(&guest, gateway.port);
    const struct guest_call *first = guest_ask(&guest, "GET", "/");
    assert_int_equal(guest_get(&guest, "/")->status, 200);
    assert_false(first->is_closed);
    nghttp2_submit_rst_stream(guest.session, NGHTTP2_FLAG_NONE, first->id, NGHTTP2_CANCEL);
    const struct guest_call *next = guest_ask(&guest, "GET", "/");
    assert_int_equal(guest_get(&guest, "/")->status, 200);
    assert_false(next->is_closed); /* it got the slot of the first */
    guest_close(&guest);
}

static void a_grpc_client_gets_a_grpc_status(void **state)
{
    static struct guest guest;
    const nghttp2_nv fields[] = {GUEST_NV("content-type", "application/grpc"),
                                 GUEST_NV("grpc-timeout", "20m")};

    (void)state;
    start(PROXY "fault: {delay: {duration: 500ms, share: 100%}, abort: {status: 403, "
                "share: 100%}}");
    guest_open(&guest, gateway.port);
    struct guest_call *call = guest_ask_with(&guest, "POST", "/", "words", 0, fields, 1);
    GUEST_WAIT(&guest, call->is_closed);
    assert_non_null(strstr(call->head, "grpc-status: 7\n"));
    call = guest_ask_with(&guest, "POST", "/", "words", 0, fields, 2);
    GUEST_WAIT(&guest, call->is_closed);
    assert_non_null(strstr(call->head, "grpc-status: 4\n"));
    guest_close(&guest);
}

static void a_tcp_connection_is_delayed(void **state)
{
    const uint64_t start_ms = time_monotonic_ms();

    (void)state;
    start_tcp("fault: {delay: {duration: 300ms, share: 100%}}");
    write_text(client.fd, "ping");
    assert_string_equal(serve("ping", "pong"), "ping");
    assert_true(time_monotonic_ms() - start_ms >= 280);
    assert_true(visitor_fill(&client));
}

static void a_tcp_connection_is_aborted(void **state)
{
    (void)state;
    start_tcp("fault: {abort: {share: 100%}}");
    assert_true(visitor_is_closed(&client));
    assert_false(is_readable(listening, 0));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_abort_has_its_status_and_reaches_no_upstream),
        TEST(only_the_share_is_aborted),
        TEST(only_the_share_is_delayed),
        TEST(a_delayed_request_is_forwarded_whole_and_limited_once),
        TEST(an_abort_follows_the_delay),
        TEST(the_timeout_ends_a_delay),
        TEST(a_delay_counts_against_the_timeout),
        TEST(delays_are_bounded_and_end_when_the_client_leaves),
        TEST(a_grpc_client_gets_a_grpc_status),
        TEST(a_tcp_connection_is_delayed),
        TEST(a_tcp_connection_is_aborted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
