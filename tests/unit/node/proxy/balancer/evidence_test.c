/* Which failures reach the breaker, and what a pause of the worker does to timeouts. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/balance/suspicion.h"
#include "node/proxy/worker/worker_internal.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"
#include "tests/unit/node/proxy/one_origin.h"

#include <poll.h>

static struct gateway gateway;
static unsigned bad_count;

/* The gateway is in "eu". `service` may add endpoints to the first one, at `port`. */
static void start_at(uint16_t port, const char *service, const char *route)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", trustedProxies: [127.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Region\nmetadata: {name: eu}\nspec: {}\n---\n"
             "apiVersion: gw/v1\nkind: Region\nmetadata: {name: us}\nspec: {}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec:\n  endpoints:\n"
             "  - {name: a, address: \"127.0.0.1:%u\", region: eu}\n  %s\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one, %s}\n",
             (unsigned)port, service, route);
    gateway_start(&gateway, yaml);
    bad_count = 0;
}

static void start(const char *route)
{
    start_at(origin.port, "", route);
}

static void hear(void *owner, const struct health_outcomes *news)
{
    (void)owner;
    bad_count += news->bad;
}

/* An attempt is booked before the client gets the response. It is not booked if the worker
 * paused meanwhile, so a test that expects a failure repeats its request. */
static bool is_booked_as_failure(void)
{
    bad_count = 0;
    health_state_collect(gateway.health_state, hear, NULL);
    return bad_count > 0;
}

#define WITHIN(path, ms) "GET " path " HTTP/1.1\r\nHost: a\r\ngw-timeout-ms: " ms "\r\n\r\n"

static void a_deadline_of_the_client_is_no_evidence(void **state)
{
    (void)state;
    start("timeout: 10s");
    assert_int_equal(ask_status(gateway.port, WITHIN("/hang", "30")), 504);
    assert_int_equal(ask_status(gateway.port, WITHIN("/status/504", "5000")), 504);
    assert_false(is_booked_as_failure());
    eventually(ask_status(gateway.port, WITHIN("/status/503", "9000")) == 503 &&
               is_booked_as_failure());
    gateway_stop(&gateway);
}

static void a_grpc_deadline_is_no_evidence(void **state)
{
    const nghttp2_nv fields[] = {GUEST_NV("content-type", "application/grpc"),
                                 GUEST_NV("grpc-timeout", "100m")};
    static struct guest guest;
    const unsigned before = origin.requests;
    (void)state;
    start("timeout: 10s");
    guest_open(&guest, gateway.port);
    for (unsigned i = 0; i < 5; i++) {
        const struct guest_call *call =
            guest_ask_with(&guest, "POST", "/hang", NULL, 0, fields, 2);
        GUEST_WAIT(&guest, call->is_closed);
    }
    eventually(origin.requests > before);
    assert_false(is_booked_as_failure());
    guest_close(&guest);
    gateway_stop(&gateway);
}

static void an_abort_of_the_client_is_no_evidence(void **state)
{
    const unsigned before = origin.requests;
    struct visitor visitor;
    (void)state;
    start("timeout: 10m");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/hang"));
    eventually(origin.requests == before + 1);
    reset_connection(visitor.fd);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway, "gw_http_errors_total{route=\"all\","
                                        "reason=\"client_closed\"}") == 1);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_false(is_booked_as_failure());
    gateway_stop(&gateway);
}

/* One request holds the only slot, so the next one is never sent. */
static void assert_limit_is_no_evidence(const char *service, int status)
{
    const unsigned before = origin.requests;
    struct visitor holder;

    start_at(origin.port, service, "timeout: 10m");
    visitor_open(&holder, gateway.port);
    write_text(holder.fd, GET("/hang"));
    eventually(origin.requests == before + 1);
    assert_int_equal(ask_status(gateway.port, GET("/")), status);
    assert_int_equal(origin.requests, before + 1);
    assert_false(is_booked_as_failure());
    reset_connection(holder.fd);
    visitor_close(&holder);
    gateway_stop(&gateway);
}

static void a_full_queue_or_a_timeout_in_it_is_no_evidence(void **state)
{
    (void)state;
    assert_limit_is_no_evidence("bulkhead: {inFlight: 1, queue: 0}", 503);
    assert_limit_is_no_evidence("bulkhead: {inFlight: 1, wait: 20ms}", 504);
    assert_limit_is_no_evidence("pool: {connections: 1}", 503);
}

static void the_timeout_of_the_route_is_evidence(void **state)
{
    (void)state;
    start("timeout: 100ms");
    eventually(ask_status(gateway.port, WITHIN("/hang", "5000")) == 504 &&
               is_booked_as_failure());
    gateway_stop(&gateway);
}

static void a_timeout_that_the_upload_used_up_is_no_evidence(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    start("timeout: 1200ms");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "POST /hang HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\na");
    usleep(900000); /* midway between half of the timeout and its end */
    write_text(visitor.fd, "b");
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 504);
    assert_false(is_booked_as_failure());
    answer_free(&answer);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

static void a_closed_kept_alive_connection_is_no_evidence_for_a_post(void **state)
{
    (void)state;
    start("retry: {max: 0}");
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_int_equal(
        ask_status(gateway.port,
                   "POST /reset HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n"),
        502);
    assert_false(is_booked_as_failure());
    /* These use new connections. */
    eventually(ask_status(gateway.port, GET("/reset")) == 502 && is_booked_as_failure());
    gateway_stop(&gateway);
}

/* The request is resent once, so the origin must refuse twice for the client to see it. */
static void goaway_and_refused_stream_are_no_evidence(void **state)
{
    static struct h2_origin h2;
    (void)state;
    h2_origin_start(&h2, 0);
    start_at(h2.port, "protocol: h2", "retry: {max: 0}");
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/goaway")), 200);
    h2.refused = 0;
    assert_int_equal(ask_status(gateway.port, GET("/refuse")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/refuse-always")), 502);
    assert_false(is_booked_as_failure());
    eventually(ask_status(gateway.port, GET("/nonsense")) == 502 && is_booked_as_failure());
    gateway_stop(&gateway);
    h2_origin_stop(&h2);
}

static int listen_anywhere(void)
{
    struct error err;
    int fd;

    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &fd, &err), GW_OK);
    return fd;
}

static bool is_ready(int fd, short events, int wait_ms)
{
    return poll(&(struct pollfd){fd, events, 0}, 1, wait_ms) == 1;
}

/* The upstream gives up a response, at once or when the client has stopped reading. Returns
 * how many resets count against it. */
static uint32_t resets_after_torn_response(bool is_read_slowly)
{
    static const char filler[16384];
    const int fd = listen_anywhere();
    struct visitor visitor;
    struct answer answer;
    char text[1024];

    gateway_unread_bytes = 4096;
    start_at(port_of(fd), "", "timeout: 60s");
    gateway_unread_bytes = 0;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/"));
    assert_true(is_ready(fd, POLLIN, WAIT_S * 1000));
    const int upstream = accept(fd, NULL, NULL);
    const int buffer_bytes = 65536;
    setsockopt(upstream, SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
    assert_true(recv(upstream, text, sizeof text, 0) > 0);
    write_text(upstream, "HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\nx");
    assert_true(is_ready(visitor.fd, POLLIN, WAIT_S * 1000));
    while (is_read_slowly && is_ready(upstream, POLLOUT, 300))
        send(upstream, filler, sizeof filler, MSG_DONTWAIT | MSG_NOSIGNAL);
    reset_connection(upstream);
    close(upstream);
    visitor_read(&visitor, false, &answer);
    assert_true(answer.is_torn);
    answer_free(&answer);
    visitor_close(&visitor);

    struct shared_zone *shared_zone = &gateway.worker->shared_counters->shared_zone;
    snprintf(text, sizeof text, "one/127.0.0.1:%u", (unsigned)port_of(fd));
    struct suspicion *suspicion =
        shared_zone_ref(shared_zone, 'h', slice_from_string(text), sizeof *suspicion);
    const uint32_t resets = suspicion->resets;
    shared_zone_unref(shared_zone, suspicion);
    gateway_stop(&gateway);
    close(fd);
    return resets;
}

static void a_reset_while_the_client_reads_slowly_is_no_evidence(void **state)
{
    (void)state;
    assert_int_equal(resets_after_torn_response(true), 0);
    eventually(resets_after_torn_response(false) == 1);
}

/* The first attempt goes to an endpoint that never responds, and the hedge to the origin.
 */
static void hedges_follow_the_same_rules(void **state)
{
    const int silent = listen_anywhere();
    char second[128];
    (void)state;
    snprintf(
        second, sizeof second,
        "- {name: b, address: '127.0.0.1:%u', region: us}\n  outlier: {enabled: false}",
        (unsigned)origin.port);
    start_at(port_of(silent), second, "timeout: 10s, hedge: {after: 10ms, budget: 100%}");
    assert_int_equal(ask_status(gateway.port, WITHIN("/hang", "100")), 504);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    const unsigned before = origin.connections;
    assert_int_equal(ask_status(gateway.port, WITHIN("/reset", "300")), 504);
    assert_int_equal(origin.connections, before); /* it was a kept-alive connection */
    assert_false(is_booked_as_failure());
    eventually(ask_status(gateway.port, WITHIN("/reset", "300")) == 504 &&
               is_booked_as_failure());
    gateway_stop(&gateway);
    close(silent);
}

static _Atomic int stall_ms;
static _Atomic unsigned stalls;

static void stall(int signal_number)
{
    (void)signal_number;
    poll(NULL, 0, stall_ms);
    stalls++;
}

static bool responds_between_stalls(const struct visitor *visitor)
{
    const unsigned before = stalls;

    pthread_kill(gateway.worker->thread, SIGUSR1);
    eventually(stalls > before);
    return is_ready(visitor->fd, POLLIN, 2);
}

static void timeouts_expire_on_a_starved_worker(void **state)
{
    const unsigned before = origin.requests;
    struct visitor visitor;
    (void)state;
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = stall}, NULL);
    stall_ms = 150;
    start("timeout: 500ms");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/hang"));
    eventually(origin.requests > before);
    eventually(responds_between_stalls(&visitor));
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

/* The first response arrives during the pause. The second comes after it and after the
 * timeout, as from an upstream that was stalled together with the gateway. */
static void a_pause_does_not_count_towards_a_timeout(void **state)
{
    static const char *const requests[] = {GET("/slow/500"), GET("/slow/1700")};
    const struct sigaction action = {.sa_handler = stall};
    const unsigned before = origin.requests;
    struct visitor first, second, *const tcp_server[] = {&first, &second};
    struct answer answer;
    (void)state;
    sigaction(SIGUSR1, &action, NULL);
    stall_ms = 1500;
    start("timeout: 1s");
    visitor_open(&first, gateway.port);
    visitor_open(&second, gateway.port);
    for (unsigned i = 0; i < 2; i++)
        write_text(tcp_server[i]->fd, "%s", requests[i]);
    eventually(origin.requests == before + 2);
    pthread_kill(gateway.worker->thread, SIGUSR1);
    for (unsigned i = 0; i < 2; i++) {
        visitor_read(tcp_server[i], false, &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
        visitor_close(tcp_server[i]);
    }
    assert_false(is_booked_as_failure());
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deadline_of_the_client_is_no_evidence),
        cmocka_unit_test(a_grpc_deadline_is_no_evidence),
        cmocka_unit_test(an_abort_of_the_client_is_no_evidence),
        cmocka_unit_test(a_full_queue_or_a_timeout_in_it_is_no_evidence),
        cmocka_unit_test(the_timeout_of_the_route_is_evidence),
        cmocka_unit_test(a_timeout_that_the_upload_used_up_is_no_evidence),
        cmocka_unit_test(a_closed_kept_alive_connection_is_no_evidence_for_a_post),
        cmocka_unit_test(goaway_and_refused_stream_are_no_evidence),
        cmocka_unit_test(a_reset_while_the_client_reads_slowly_is_no_evidence),
        cmocka_unit_test(hedges_follow_the_same_rules),
        cmocka_unit_test(timeouts_expire_on_a_starved_worker),
        cmocka_unit_test(a_pause_does_not_count_towards_a_timeout),
    };
    return cmocka_run_group_tests(tests, one_origin_set_up, one_origin_tear_down);
}
