/* Service.bufferRequests: the upstream gets complete requests with Content-Length. */
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/h2_guest.h"

#include "node/proxy/forward/request_buffer.h"

#define CHUNKED_HEAD(path) \
    "POST " path " HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
#define BUFFERED "service: buffered"

static struct origin upstream;
static struct gateway gateway;

static int set_up(void **state)
{
    (void)state;
    origin_start(&upstream, "one");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&upstream);
    return 0;
}

/* `route`: the fields of the Route for "/". The Route for /size is never buffered. */
static void start_with(const char *route)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: buffered}\n"
             "spec: {bufferRequests: true, bulkhead: {inFlight: 1, queue: 0},\n"
             "  endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: plain}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: empty}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:1\", weight: 0}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: other}\n"
             "spec: {match: {path: {prefix: /size}}, service: plain}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, %s}\n",
             (unsigned)upstream.port, (unsigned)upstream.port, route);
    gateway_start(&gateway, yaml);
}

static void assert_sent_with_length(void)
{
    struct answer answer;

    ask(gateway.port,
        CHUNKED_HEAD("/head") "\r\n3\r\nabc\r\n2\r\nde\r\n0\r\nX-Late: 1\r\n\r\n", &answer);
    assert_int_equal(answer.status, 200);
    assert_non_null(strstr(answer.body, "\r\ncontent-length: 5\r\n"));
    assert_null(strstr(answer.body, "chunked"));
    answer_free(&answer);
}

static void a_chunked_body_is_sent_with_a_length(void **state)
{
    (void)state;
    start_with(BUFFERED);
    assert_sent_with_length();
    gateway_stop(&gateway);
    start_with(BUFFERED ", timeout: 30s"); /* the deadline header follows the length */
    assert_sent_with_length();
    gateway_stop(&gateway);
    start_with("service: empty, fallback: {service: buffered}");
    assert_sent_with_length();
    gateway_stop(&gateway);
}

static void a_slow_upload_holds_no_place_and_gets_100_from_the_gateway(void **state)
{
    struct visitor client;
    struct answer answer;
    (void)state;
    start_with(BUFFERED);
    visitor_open(&client, gateway.port);
    write_text(client.fd, CHUNKED_HEAD("/count") "Expect: 100-continue\r\n\r\n");
    visitor_read(&client, false, &answer);
    assert_int_equal(answer.status, 100);
    answer_free(&answer);
    write_text(client.fd, "%x\r\n", 3000000);
    write_filler(client.fd, 3000000);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200); /* the only place is free */
    write_text(client.fd, "\r\n0\r\n\r\n");
    visitor_read(&client, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "3000000");
    answer_free(&answer);
    visitor_close(&client);
    gateway_stop(&gateway);
}

static void an_http2_body_of_unknown_length_is_sent_with_a_length(void **state)
{
    static struct guest client;
    const nghttp2_nv no_body = GUEST_NV("content-length", "0");
    (void)state;
    start_with(BUFFERED);
    guest_open(&client, gateway.port);
    struct guest_call *call =
        guest_ask_with(&client, "POST", "/count", NULL, 5000000, NULL, 0);
    GUEST_WAIT(&client, call->is_closed);
    assert_string_equal(call->body, "5000000");
    call = guest_ask_with(&client, "POST", "/count", NULL, 0, &no_body, 1);
    GUEST_WAIT(&client, call->is_closed);
    assert_string_equal(call->body, "0");
    guest_close(&client);
    gateway_stop(&gateway);
}

static void only_the_framing_line_of_a_request_changes(void **state)
{
    char request[] = "POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\nx: y\r\n\r\nabc";
    const char expected[] = "POST / HTTP/1.1\r\ncontent-length: 3\r\nx: y\r\n\r\nabc";
    (void)state;
    assert_int_equal(request_buffer_unchunk(request, sizeof request, 3),
                     sizeof request - sizeof expected);
    assert_string_equal(request, expected);
}

static void a_body_over_the_limit_never_reaches_the_upstream(void **state)
{
    (void)state;
    start_with(BUFFERED ", bodyBytes: 4B");
    const unsigned before = upstream.connections;
    assert_int_equal(
        ask_status(gateway.port, CHUNKED_HEAD("/") "\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"),
        413);
    assert_int_equal(upstream.connections, before);
    gateway_stop(&gateway);
}

static void buffered_bodies_leave_memory_for_other_requests(void **state)
{
    struct visitor client;
    struct answer answer;
    (void)state;
    gateway_memory_bytes = 16 << 20; /* the budget is a quarter of it */
    start_with(BUFFERED);
    gateway_memory_bytes = 0;
    visitor_open(&client, gateway.port);
    write_text(client.fd, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3000000\r\n\r\n");
    write_filler(client.fd, 2500000);
    visitor_read(&client, false, &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "overloaded");
    answer_free(&answer);
    assert_int_equal(ask_status(gateway.port, GET("/size/10")), 200);
    visitor_close(&client);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chunked_body_is_sent_with_a_length),
        cmocka_unit_test(a_slow_upload_holds_no_place_and_gets_100_from_the_gateway),
        cmocka_unit_test(an_http2_body_of_unknown_length_is_sent_with_a_length),
        cmocka_unit_test(only_the_framing_line_of_a_request_changes),
        cmocka_unit_test(a_body_over_the_limit_never_reaches_the_upstream),
        cmocka_unit_test(buffered_bodies_leave_memory_for_other_requests),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
