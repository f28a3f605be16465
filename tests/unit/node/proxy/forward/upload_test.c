/* The rest of a request body after an early response. The test plays the HTTP/1 upstream
 * itself, on the socket `upstream`. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/downstream/acceptor.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

#define AT               "apiVersion: gw/v1\n"
#define RESPONSE(status) "HTTP/1.1 " #status " X\r\nContent-Length: 0\r\n\r\n"
#define HEAD(path)       "POST " path " HTTP/1.1\r\nHost: a\r\n"
#define POST(path, size) HEAD(path) "Content-Length: " #size "\r\n\r\n"
#define CHUNKED(path)    HEAD(path) "Transfer-Encoding: chunked\r\n\r\n"
#define REQUEST_AS_BODY  "GET /own HTTP/1.1\r\nHost: a\r\n\r\n" /* 30 bytes */
#define LOGGED_202       "gw_http_requests_total{route=\"early\",method=\"POST\",code=\"202\"}"

static struct gateway gateway;
static struct visitor client;
static struct guest guest;
static int listening, upstream;

static int set_up(void **state)
{
    const int size = 4096; /* so that an upstream that does not read blocks the gateway */
    struct error err;

    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &listening, &err), GW_OK);
    setsockopt(listening, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
    upstream = -1;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    visitor_close(&client);
    gateway_stop(&gateway);
    close(upstream);
    close(listening);
    return 0;
}

static void start_with(const char *limits, uint16_t port, const char *service)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             AT
             "kind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", limits: {%s}}\n---\n" AT
             "kind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}], %s}\n---\n" AT
             "kind: Route\nmetadata: {name: early}\n"
             "spec: {match: {path: {prefix: /early}}, service: one}\n---\n" AT
             "kind: Route\nmetadata: {name: inner}\n"
             "spec: {match: {path: {prefix: /own/inner}}, respond: {status: 403}}\n---\n" AT
             "kind: Route\nmetadata: {name: own}\n"
             "spec: {match: {path: {prefix: /own}}, respond: {status: 201}}\n",
             limits, port, service);
    gateway_start(&gateway, yaml);
    visitor_open(&client, gateway.port);
}

static void start(const char *limits)
{
    start_with(limits, port_of(listening), "");
}

static bool is_readable(int fd, int wait_ms)
{
    return TEMP_FAILURE_RETRY(
               poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms)) == 1;
}

/* The upstream reads up to and including `end`. */
static void receive_until(const char *end)
{
    char text[4096] = "";

    for (size_t size = 0; strstr(text, end) == NULL; size++) {
        assert_true(size < sizeof text - 1 && is_readable(upstream, WAIT_S * 1000));
        assert_int_equal(recv(upstream, text + size, 1, 0), 1);
    }
}

/* The upstream reads until the gateway closes. Returns the number of bytes. */
static size_t receive_rest(void)
{
    static char buffer[65536];
    size_t total = 0;
    ssize_t got;

    do {
        assert_true(is_readable(upstream, WAIT_S * 1000));
        got = recv(upstream, buffer, sizeof buffer, 0);
        total += got > 0 ? (size_t)got : 0;
    } while (got > 0);
    return total;
}

static void respond_early(const char *response)
{
    close(upstream);
    assert_true(is_readable(listening, WAIT_S * 1000));
    upstream = accept(listening, NULL, NULL);
    receive_until("\r\n\r\n");
    write_text(upstream, "%s", response);
}

static void expect(int status, const char *connection)
{
    struct answer answer;

    visitor_read(&client, false, &answer);
    assert_int_equal(answer.status, status);
    assert_header(&answer, "connection", connection);
    answer_free(&answer);
}

static void expect_next_request_is_served(void)
{
    write_text(client.fd, GET("/nowhere"));
    expect(404, NULL);
}

static void the_body_is_forwarded_after_a_complete_response(void **state)
{
    (void)state;
    start("");
    write_text(client.fd, POST("/early", 33) "abc");
    respond_early(RESPONSE(202));
    expect(202, NULL);
    write_text(client.fd, REQUEST_AS_BODY);
    assert_int_equal(receive_rest(), 33);
    expect_next_request_is_served();

    write_text(client.fd, CHUNKED("/early"));
    respond_early(RESPONSE(200));
    expect(200, NULL);
    write_text(client.fd, "3\r\nabc\r\n0\r\n\r\n");
    receive_until("3\r\nabc\r\n0\r\n\r\n");
    expect_next_request_is_served();
}

static void
a_response_that_ends_with_the_connection_does_not_wait_for_the_body(void **state)
{
    (void)state;
    start("");
    write_text(client.fd, "POST /early HTTP/1.0\r\nContent-Length: 3\r\n\r\n");
    respond_early("HTTP/1.1 202 X\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
    expect(202, "close");
    write_text(client.fd, "abc");
    assert_int_equal(receive_rest(), 3);
}

/* The sizes cover a body that fits the socket buffers and one that ends in the window. */
static void an_http2_body_is_forwarded_even_after_its_client_has_left(void **state)
{
    static char buffer[16384];

    (void)state;
    start("");
    for (size_t size = 30000; size < 10000000; size *= 4) {
        char length[16];
        size_t received = 0;
        snprintf(length, sizeof length, "%zu", size);
        guest_open(&guest, gateway.port);
        struct guest_call *call = guest_ask_with(&guest, "POST", "/early", NULL, size,
                                                 &GUEST_NV("content-length", length), 1);
        guest_turn(&guest, 0);
        respond_early("HTTP/1.1 202 X\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
        eventually((guest_turn(&guest, 0), call->status == 202));
        for (unsigned turns = 0; guest_turn(&guest, 0), !call->is_closed; turns++) {
            assert_true(turns < 100000);
            if (is_readable(upstream, 1))
                received += (size_t)recv(upstream, buffer, sizeof buffer, 0);
        }
        assert_int_equal(call->body_left, 0);
        shutdown(guest.fd, SHUT_WR);
        assert_int_equal(received + receive_rest(), size);
        guest_close(&guest);
    }
}

static void the_body_is_forwarded_to_an_http2_upstream(void **state)
{
    static struct h2_origin origin;

    (void)state;
    h2_origin_start(&origin, 0);
    start_with("", origin.port, "protocol: h2");
    write_text(client.fd, POST("/early", 500000));
    expect(200, NULL);
    write_filler(client.fd, 500000);
    expect_next_request_is_served();
    eventually(origin.taken == 500000);

    guest_open(&guest, gateway.port);
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/early", NULL, 3000000, NULL, 0);
    GUEST_WAIT(&guest, call->is_closed);
    eventually(origin.taken == 3500000 && origin.open_streams == 0);
    assert_int_equal(origin.resets, 0);
    guest_close(&guest);
    h2_origin_stop(&origin);
}

static void the_body_is_discarded_when_the_upstream_closes(void **state)
{
    (void)state;
    start("");
    write_text(client.fd, POST("/early", 30));
    respond_early(RESPONSE(401));
    shutdown(upstream, SHUT_RDWR);
    expect(401, NULL);
    write_text(client.fd, REQUEST_AS_BODY);
    expect_next_request_is_served();
}

static void the_body_is_discarded_when_a_rejecting_upstream_does_not_read(void **state)
{
    (void)state;
    start("bodyBytes: 0B");
    write_text(client.fd, POST("/early", 30000000));
    respond_early(RESPONSE(413));
    write_filler(client.fd, 30000000);
    expect(413, NULL);
    expect_next_request_is_served();
}

static void a_pinned_connection_survives_an_early_challenge(void **state)
{
    (void)state;
    start("");
    write_text(client.fd, POST("/early", 3));
    respond_early("HTTP/1.1 401 X\r\nWWW-Authenticate: NTLM\r\nContent-Length: 0\r\n\r\n");
    expect(401, NULL);
    write_text(client.fd, "abc" GET("/early"));
    receive_until("abcGET /early ");
    write_text(upstream, RESPONSE(200));
    expect(200, NULL);
}

static void the_gateways_own_responses_keep_the_connection(void **state)
{
    (void)state;
    start("");
    write_text(client.fd, POST("/nowhere", 30));
    expect(404, NULL);
    write_text(client.fd, REQUEST_AS_BODY CHUNKED("/own") "1e\r\n");
    expect(201, NULL);
    write_text(client.fd, REQUEST_AS_BODY "\r\n0\r\n\r\n");
    expect_next_request_is_served();
}

static void a_response_says_close_when_the_body_will_not_be_read(void **state)
{
    static const char *const requests[] = {
        HEAD("/nowhere") "Expect: 100-continue\r\nContent-Length: 30\r\n\r\n",
        POST("/nowhere", 2000),
        CHUNKED("/nowhere") "fff\r\n",
        CHUNKED("/nowhere") "zz\r\n" REQUEST_AS_BODY,
    };

    (void)state;
    start("bodyBytes: 1KiB");
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        write_text(client.fd, "%s", requests[i]);
        expect(404, "close");
        assert_true(visitor_is_closed(&client));
        visitor_close(&client);
        visitor_open(&client, gateway.port);
    }
}

static void a_body_that_turns_bad_after_the_response_ends_the_connection(void **state)
{
    static const char *const rests[] = {"zz\r\n" REQUEST_AS_BODY,
                                        "fff\r\n" REQUEST_AS_BODY};

    (void)state;
    start("bodyBytes: 1KiB");
    for (size_t i = 0; i < 4; i++) {
        write_text(client.fd, i < 2 ? CHUNKED("/own") : CHUNKED("/early"));
        if (i >= 2)
            respond_early(RESPONSE(201));
        expect(201, NULL);
        write_text(client.fd, "%s", rests[i % 2]);
        assert_true(visitor_is_closed(&client));
        if (i >= 2)
            assert_int_equal(receive_rest(), 0);
        visitor_close(&client);
        visitor_open(&client, gateway.port);
    }
}

static void discarding_ends_after_linger(void **state)
{
    (void)state;
    start("linger: 100ms");
    write_text(client.fd, POST("/own", 30));
    expect(201, NULL);
    assert_true(visitor_is_closed(&client));
}

/* The size must be set before the handshake announces a window. */
static void reconnect_with_buffer(int size_bytes)
{
    const struct timeval limit = {.tv_sec = WAIT_S};
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(gateway.port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    close(client.fd);
    client.fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(client.fd, SOL_SOCKET, SO_RCVBUF, &size_bytes, sizeof size_bytes);
    setsockopt(client.fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    assert_true(connect_whole(client.fd, (struct sockaddr *)&address, sizeof address));
}

static void linger_does_not_cut_a_response_that_is_still_queued(void **state)
{
    static char response[20100];
    const int small = 2048;
    const size_t head_size = (size_t)snprintf(
        response, sizeof response, "HTTP/1.1 401 X\r\nContent-Length: 20000\r\n\r\n");
    struct visitor later;
    struct answer answer;

    (void)state;
    memset(response + head_size, 'x', 20000);
    gateway_unread_bytes = small;
    start("linger: 100ms");
    gateway_unread_bytes = 0;
    reconnect_with_buffer(small);
    write_text(client.fd, POST("/early", 30));
    respond_early("");
    write_all(upstream, response, head_size + 20000);
    shutdown(upstream, SHUT_WR);
    assert_int_equal(receive_rest(), 0);
    write_text(client.fd, REQUEST_AS_BODY);

    visitor_open(&later, gateway.port); /* its close shows that `linger` has passed */
    write_text(later.fd, POST("/own", 30));
    visitor_read(&later, false, &answer);
    answer_free(&answer);
    assert_true(visitor_is_closed(&later));
    visitor_close(&later);

    visitor_read(&client, false, &answer);
    assert_int_equal(answer.body_size, 20000);
    answer_free(&answer);
}

/* The client leaves while the upstream has yet to read the buffered body. */
static void detach_upload(void)
{
    start_with("", port_of(listening), "bufferRequests: true, proxyProtocol: v1");
    write_text(client.fd, POST("/early", 8000000));
    write_filler(client.fd, 8000000);
    respond_early(RESPONSE(202));
    expect(202, NULL);
    setsockopt(client.fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
               sizeof(struct linger));
    visitor_close(&client);
    eventually(gateway_metric(&gateway, LOGGED_202) == 1);
    client = (struct visitor){.fd = -1};
}

static void a_drain_waits_for_a_body_whose_client_has_left(void **state)
{
    (void)state;
    detach_upload();
    worker_drain(gateway.worker, 1, 60000);
    assert_int_equal(receive_rest(), 8000000);
    eventually((uv_run(&gateway.loop, UV_RUN_NOWAIT), gateway.drained));
    assert_int_equal(gateway_metric(&gateway, LOGGED_202), 1);
}

static void a_worker_stops_with_a_body_whose_client_has_left(void **state)
{
    (void)state;
    detach_upload();
}

static void forwarding_ends_below_the_body_rate(void **state)
{
    (void)state;
    start("bodyGrace: 300ms");
    write_text(client.fd, POST("/early", 30));
    respond_early(RESPONSE(202));
    expect(202, NULL);
    assert_true(visitor_is_closed(&client));
    assert_int_equal(receive_rest(), 0);
}

static void the_default_body_rate_is_16_bytes_per_second(void **state)
{
    (void)state;
    start("");
    const struct acceptor *acceptor =
        container_of(gateway.worker->acceptors.next, struct acceptor, link);
    assert_int_equal(acceptor->listener.config->body_rate, 16);
}

static void a_rejected_path_is_named_as_the_cause(void **state)
{
    static const char *const cases[][2] = {{GET("/own/..%2Fx"), "dot segment"},
                                           {GET("/own/inner;x"), "path is ambiguous"}};
    struct answer answer;

    (void)state;
    start("");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ask(gateway.port, cases[i][0], &answer);
        assert_non_null(strstr(answer.body, cases[i][1]));
        answer_free(&answer);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_body_is_forwarded_after_a_complete_response),
        TEST(a_response_that_ends_with_the_connection_does_not_wait_for_the_body),
        TEST(an_http2_body_is_forwarded_even_after_its_client_has_left),
        TEST(the_body_is_forwarded_to_an_http2_upstream),
        TEST(the_body_is_discarded_when_the_upstream_closes),
        TEST(the_body_is_discarded_when_a_rejecting_upstream_does_not_read),
        TEST(a_pinned_connection_survives_an_early_challenge),
        TEST(the_gateways_own_responses_keep_the_connection),
        TEST(a_response_says_close_when_the_body_will_not_be_read),
        TEST(a_body_that_turns_bad_after_the_response_ends_the_connection),
        TEST(discarding_ends_after_linger),
        TEST(linger_does_not_cut_a_response_that_is_still_queued),
        TEST(a_drain_waits_for_a_body_whose_client_has_left),
        TEST(a_worker_stops_with_a_body_whose_client_has_left),
        TEST(forwarding_ends_below_the_body_rate),
        TEST(the_default_body_rate_is_16_bytes_per_second),
        TEST(a_rejected_path_is_named_as_the_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
