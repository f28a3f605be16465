/* A Service's timeouts and limits, as a client sees them.
 *
 * No time is measured. Two Services differ in one field, and the one with the longer
 * timeout gets its request first. When the other has timed out, the first must still be
 * waiting. */
#include "tests/unit/node/proxy/fixture.h"

#include <poll.h>

#define OBJECT(kind, name) \
    "---\n{apiVersion: gw/v1, kind: " kind ", metadata: {name: " name "}, spec: "
#define PATIENT "patient"
#define HASTY   "hasty"

static struct origin one, two;
static struct gateway gateway;

/* The Service of `name` is called for that host. */
static void add_service(struct buffer *yaml, const char *name, uint16_t port,
                        const char *fields)
{
    buffer_printf(yaml, OBJECT("Service", "%s"), name);
    buffer_printf(yaml, "{endpoints: [{name: %s-1, address: '127.0.0.1:%u'}], %s}}\n", name,
                  (unsigned)port, fields);
    buffer_printf(yaml, OBJECT("Route", "%s"), name);
    buffer_printf(yaml, "{match: {hosts: [%s]}, service: %s, timeout: 0s}}\n", name, name);
}

static const char *yaml_of(uint16_t patient_port, const char *patient, uint16_t hasty_port,
                           const char *hasty, const char *more)
{
    static char text[4096];
    struct buffer yaml;

    buffer_init(&yaml, 0);
    add_service(&yaml, PATIENT, patient_port, patient);
    add_service(&yaml, HASTY, hasty_port, hasty);
    snprintf(text, sizeof text,
             OBJECT("Listener",
                    "http") "{bind: '127.0.0.1:8080', protocols: [http/1.1]}}\n%.*s%s",
             SLICE_ARG(buffer_slice(&yaml)), more);
    buffer_deinit(&yaml);
    return text;
}

static void start(const char *patient, const char *hasty)
{
    gateway_start(&gateway, yaml_of(one.port, patient, two.port, hasty, ""));
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&one, "one");
    origin_start(&two, "two");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&one);
    origin_stop(&two);
    return 0;
}

/* The worker has seen to all that was due: twice, since it may take in any order what it
 * finds at once. */
static void settle(void)
{
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 404);
}

static void call(struct visitor *visitor, const char *host, const char *path)
{
    visitor_open(visitor, gateway.port);
    write_text(visitor->fd, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, host);
    settle();
}

/* `reason` NULL: the answer is the upstream's. */
static void assert_answer(struct visitor *visitor, int status, const char *reason)
{
    struct answer answer;

    visitor_read(visitor, false, &answer);
    answer_free(&answer);
    visitor_close(visitor);
    assert_int_equal(answer.status, status);
    assert_header(&answer, "gw-reason", reason);
}

static void assert_call(const char *host, const char *path, int status, const char *reason)
{
    struct visitor visitor;

    call(&visitor, host, path);
    assert_answer(&visitor, status, reason);
}

static bool has_answer(const struct visitor *visitor)
{
    settle();
    return poll(&(struct pollfd){.fd = visitor->fd, .events = POLLIN}, 1, 0) > 0;
}

static void leave(struct visitor *visitor)
{
    reset_connection(visitor->fd);
    visitor_close(visitor);
}

static void requests_go_to_the_address_and_are_counted_by_the_name(void **state)
{
    (void)state;
    start("", "");
    assert_call(HASTY, "/", 200, NULL);
    assert_int_equal(two.requests, 1);
    assert_int_equal(one.requests, 0);
    settle();
    assert_true(gateway_metric(&gateway,
                               "gw_upstream_requests_total{service=\"hasty\",endpoint="
                               "\"hasty-1\",region=\"\",outcome=\"success\"}") == 1);
}

static void a_connection_is_waited_for_as_long_as_the_service_says(void **state)
{
    struct visitor patient;
    struct error err;
    int full;
    (void)state;

    /* A socket with a full accept queue does not respond to connects. */
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &full, &err), GW_OK);
    assert_int_equal(listen(full, 0), 0);
    const uint16_t port = port_of(full);
    const int queued = dial(port);
    assert_int_equal(poll(&(struct pollfd){.fd = full, .events = POLLIN}, 1, WAIT_S * 1000),
                     1);
    gateway_start(&gateway,
                  yaml_of(port, "connectTimeout: 10m", port, "connectTimeout: 20ms", ""));
    call(&patient, PATIENT, "/");
    assert_call(HASTY, "/", 502, "upstream_connect");
    assert_false(has_answer(&patient));
    leave(&patient);
    close(queued);
    close(full);
}

static void an_unused_connection_is_kept_as_long_as_the_service_says(void **state)
{
    (void)state;
    start("pool: {idle: 1h}", "pool: {idle: 20ms}");
    assert_call(PATIENT, "/", 200, NULL);
    assert_call(HASTY, "/", 200, NULL);
    eventually(two.open == 0);
    assert_call(PATIENT, "/", 200, NULL);
    assert_int_equal(one.connections, 1);
}

static void requests_at_a_removed_endpoint_have_as_long_as_the_service_says(void **state)
{
    struct visitor patient, hasty;
    (void)state;

    start("drain: 1h", "drain: 20ms");
    call(&patient, PATIENT, "/hang");
    call(&hasty, HASTY, "/hang");
    eventually(one.requests == 1 && two.requests == 1);
    gateway_publish(&gateway, yaml_of(two.port, "drain: 1h", one.port, "drain: 20ms", ""),
                    2);
    assert_answer(&hasty, 504, "endpoint_drained");
    assert_false(has_answer(&patient));
    leave(&patient);
}

static void so_many_requests_are_under_way_and_so_many_wait(void **state)
{
    struct visitor first, second, waiting;
    (void)state;

    start("bulkhead: {inFlight: 2, queue: 1, wait: 10m}",
          "bulkhead: {inFlight: 1, queue: 0}");
    call(&first, HASTY, "/hang");
    assert_call(HASTY, "/", 503, "bulkhead_full");
    leave(&first);
    call(&first, PATIENT, "/hang");
    call(&second, PATIENT, "/hang");
    call(&waiting, PATIENT, "/");
    assert_call(PATIENT, "/", 503, "bulkhead_full");
    leave(&first);
    assert_answer(&waiting, 200, NULL);
    leave(&second);
}

static void a_request_waits_in_line_as_long_as_the_service_says(void **state)
{
    struct visitor first, second, patient;
    (void)state;

    start("bulkhead: {inFlight: 1, wait: 10m}", "bulkhead: {inFlight: 1, wait: 20ms}");
    call(&first, PATIENT, "/hang");
    call(&second, HASTY, "/hang");
    call(&patient, PATIENT, "/");
    assert_call(HASTY, "/", 504, "queue_timeout");
    assert_false(has_answer(&patient));
    leave(&first);
    assert_answer(&patient, 200, NULL);
    leave(&second);
}

/* The other way round: what a later call with more time has come to, the first must have.
 */
static void a_route_without_a_timeout_has_that_of_the_cluster(void **state)
{
    /* clang-format off */
    static const char more[] =
        OBJECT("Cluster", "c") "{defaults: {timeout: 100ms}}}\n"
        OBJECT("Route", "usual") "{match: {hosts: [usual]}, service: hasty}}\n"
        OBJECT("Route", "own") "{match: {hosts: [own]}, service: hasty, timeout: 150ms}}\n";
    /* clang-format on */
    struct visitor usual;
    (void)state;

    gateway_start(&gateway, yaml_of(one.port, "", two.port, "", more));
    const uint64_t from_ms = time_monotonic_ms();
    call(&usual, "usual", "/hang");
    assert_true(!has_answer(&usual) || time_monotonic_ms() - from_ms >= 90);
    assert_call("own", "/hang", 504, "upstream_timeout");
    assert_true(has_answer(&usual));
    assert_answer(&usual, 504, "upstream_timeout");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(requests_go_to_the_address_and_are_counted_by_the_name),
        TEST(a_connection_is_waited_for_as_long_as_the_service_says),
        TEST(an_unused_connection_is_kept_as_long_as_the_service_says),
        TEST(requests_at_a_removed_endpoint_have_as_long_as_the_service_says),
        TEST(so_many_requests_are_under_way_and_so_many_wait),
        TEST(a_request_waits_in_line_as_long_as_the_service_says),
        TEST(a_route_without_a_timeout_has_that_of_the_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
