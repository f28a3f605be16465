/* Upstream HTTP/2: requests that share a connection. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/node/proxy/h2_origin.h"

#define wait_until(condition)                                     \
    do {                                                          \
        uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S; \
        while (!(condition) && time_monotonic_ms() < until_ms)    \
            usleep(500);                                          \
        assert_true(condition);                                   \
    } while (0)

static struct h2_origin origin;
static struct gateway gateway;

static void begin_at(uint16_t port, const char *service, const char *policy)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec:\n  protocol: h2\n  connectTimeout: 2s\n  endpoints:\n"
             "    - {name: first, address: \"127.0.0.1:%u\"}\n%s---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
             (unsigned)port, service, policy);
    gateway_start(&gateway, yaml);
}

static void begin(uint32_t streams, const char *service, const char *policy)
{
    h2_origin_start(&origin, streams);
    begin_at(origin.port, service, policy);
}

static void end(void)
{
    gateway_stop(&gateway);
    h2_origin_stop(&origin);
}

static void a_request_becomes_a_stream_and_its_answer_comes_back(void **state)
{
    struct answer answer;
    (void)state;
    begin(0, "", "");
    ask(gateway.port,
        "POST /echo HTTP/1.1\r\nHost: a.example\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "hello");
    assert_string_equal(header_of(&answer, "x-authority"), "a.example");
    assert_string_equal(header_of(&answer, "x-method"), "POST");
    assert_string_equal(header_of(&answer, "transfer-encoding"), "chunked");
    answer_free(&answer);
    ask(gateway.port, GET("/size/100000"), &answer);
    assert_int_equal(answer.status, 200);
    assert_int_equal(answer.body_size, 100000);
    assert_string_equal(header_of(&answer, "content-length"), "100000");
    answer_free(&answer);
    ask(gateway.port, "HEAD /size/7 HTTP/1.1\r\nHost: a\r\n\r\n", &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    ask(gateway.port,
        "POST /echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
        "3\r\nabc\r\n4\r\ndefg\r\n0\r\nX-Last: end\r\n\r\n",
        &answer);
    assert_string_equal(answer.body, "abcdefg|end");
    answer_free(&answer);
    /* One after another, on one connection. */
    assert_int_equal(origin.connections, 1);
    end();
}

static void trailers_of_a_response_reach_a_client_that_asked_for_them(void **state)
{
    struct answer answer;
    (void)state;
    begin(0, "", "");
    ask(gateway.port,
        "GET /trailers HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: te\r\n\r\n",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(header_of(&answer, "x-te"), "trailers");
    assert_non_null(strstr(answer.trailers, "grpc-status: 0\r\n"));
    assert_non_null(strstr(answer.trailers, "x-late: yes\r\n"));
    answer_free(&answer);
    end();
}

static void requests_share_one_connection_at_the_same_time(void **state)
{
    struct visitor tcp_server[20];
    struct answer answer;
    (void)state;
    begin(0, "", "");
    for (int i = 0; i < 20; i++) {
        visitor_open(&tcp_server[i], gateway.port);
        write_text(tcp_server[i].fd, GET("/wait"));
    }
    wait_until(origin.open_streams == 20);
    /* They wait; another passes by. */
    ask(gateway.port, GET("/size/3"), &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    origin.is_released = true;
    for (int i = 0; i < 20; i++) {
        visitor_read(&tcp_server[i], false, &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
        visitor_close(&tcp_server[i]);
    }
    assert_int_equal(origin.connections, 1);
    end();
}

static void a_full_connection_gets_another_beside_it(void **state)
{
    struct visitor tcp_server[10];
    struct answer answer;
    (void)state;
    begin(4, "", "");
    ask(gateway.port, GET("/size/1"), &answer); /* its SETTINGS are known */
    answer_free(&answer);
    for (int i = 0; i < 10; i++) {
        visitor_open(&tcp_server[i], gateway.port);
        write_text(tcp_server[i].fd, GET("/wait"));
        wait_until(origin.open_streams == (unsigned)i + 1);
    }
    assert_int_equal(origin.connections, 3);
    origin.is_released = true;
    for (int i = 0; i < 10; i++) {
        visitor_read(&tcp_server[i], false, &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
        visitor_close(&tcp_server[i]);
    }
    end();
}

static void the_pool_keeps_to_its_connections_and_requests(void **state)
{
    struct visitor tcp_server[3];
    struct answer answer;
    (void)state;
    begin(2, "  pool: {connections: 1, requests: 4}\n", "");
    for (int i = 0; i < 9; i++) {
        ask(gateway.port, GET("/size/1"), &answer);
        assert_int_equal(answer.status, 200);
        char number[8];
        snprintf(number, sizeof number, "%d", i / 4 + 1);
        assert_string_equal(header_of(&answer, "x-connection"), number);
        answer_free(&answer);
    }
    for (int i = 0; i < 2; i++) {
        visitor_open(&tcp_server[i], gateway.port);
        write_text(tcp_server[i].fd, GET("/wait"));
        wait_until(origin.open_streams == (unsigned)i + 1);
    }
    ask(gateway.port, GET("/size/1"), &answer); /* no room and no further connection */
    assert_int_equal(answer.status, 503);
    assert_string_equal(header_of(&answer, "gw-reason"), "overloaded");
    answer_free(&answer);
    for (int i = 0; i < 2; i++)
        visitor_close(&tcp_server[i]);
    end();
}

static void refused_and_unprocessed_streams_are_repeated_for_any_method(void **state)
{
    struct answer answer;
    (void)state;
    begin(0, "", "");
    ask(gateway.port, "POST /refuse HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "abc");
    answer_free(&answer);
    origin.refused = 0;
    ask(gateway.port, "POST /goaway HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "abc");
    assert_string_equal(header_of(&answer, "x-connection"), "2");
    answer_free(&answer);
    end();
}

static void a_reset_stream_leaves_the_others_alone(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    begin(0, "", "  retry: {max: 0}\n");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/wait"));
    wait_until(origin.open_streams == 1);
    ask(gateway.port, "POST /rst HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\na",
        &answer);
    assert_int_equal(answer.status, 502);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_reset");
    answer_free(&answer);
    unsigned before = origin.requests;
    ask(gateway.port, GET("/rst"), &answer); /* the endpoint's word: not repeated unasked */
    assert_int_equal(answer.status, 502);
    assert_int_equal(origin.requests, before + 1);
    answer_free(&answer);
    origin.is_released = true;
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&visitor);
    assert_int_equal(origin.connections, 1);
    end();
}

static void a_cut_connection_is_repaired_for_idempotent_methods(void **state)
{
    struct answer answer;
    (void)state;
    begin(0, "", "  retry: {max: 0}\n");
    ask(gateway.port, GET("/size/1"), &answer);
    answer_free(&answer);
    ask(gateway.port, GET("/cut"), &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(header_of(&answer, "x-connection"), "2");
    answer_free(&answer);
    origin.refused = 0;
    ask(gateway.port, "POST /cut HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\na",
        &answer);
    assert_int_equal(answer.status, 502);
    answer_free(&answer);
    end();
}

static void a_client_that_does_not_read_stops_its_stream_alone(void **state)
{
    struct visitor slow;
    struct answer answer;
    (void)state;
    begin(0, "", "");
    visitor_open(&slow, gateway.port);
    int small = 65536;
    setsockopt(slow.fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof small);
    write_text(slow.fd, GET("/big/16000000"));
    for (int i = 0; i < 10; i++) {
        ask(gateway.port, GET("/big/200000"), &answer);
        assert_int_equal(answer.status, 200);
        assert_int_equal(answer.body_size, 200000);
        answer_free(&answer);
    }
    assert_int_equal(origin.connections, 1);
    assert_int_equal(origin.open_streams, 1);
    visitor_read(&slow, false, &answer);
    assert_int_equal(answer.body_size, 16000000);
    answer_free(&answer);
    visitor_close(&slow);
    end();
}

static void an_endpoint_that_does_not_read_stops_its_client_alone(void **state)
{
    struct visitor stalled;
    struct answer answer;
    static char filler[65536];
    (void)state;
    begin(0, "", "");
    visitor_open(&stalled, gateway.port);
    write_text(stalled.fd,
               "POST /stall HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\n");
    struct timeval limit = {.tv_usec = 300000};
    setsockopt(stalled.fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    size_t sent = 0;
    for (;;) {
        ssize_t now = send(stalled.fd, filler, sizeof filler, MSG_NOSIGNAL);
        if (now <= 0)
            break;
        sent += (size_t)now;
        if (sent >= 9000000)
            break;
    }
    assert_true(sent < 9000000);
    assert_true(origin.taken <= 65535);
    ask(gateway.port, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_string_equal(answer.body, "hello");
    answer_free(&answer);
    visitor_close(&stalled);
    assert_int_equal(origin.connections, 1);
    end();
}

/* What waits for it is then never all gone. */
static void an_endpoint_that_takes_sips_gets_all(void **state)
{
    struct visitor visitor;
    struct answer answer;
    static char filler[65536];
    (void)state;
    begin(0, "", "");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd,
               "POST /sips HTTP/1.1\r\nHost: a\r\nContent-Length: 8388608\r\n\r\n");
    for (size_t sent = 0; sent < 8388608;) {
        ssize_t now = send(visitor.fd, filler, sizeof filler, MSG_NOSIGNAL);
        assert_true(now > 0);
        sent += (size_t)now;
    }
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_int_equal(origin.taken, 8388608);
    answer_free(&answer);
    visitor_close(&visitor);
    end();
}

static void a_client_that_goes_cancels_its_stream(void **state)
{
    struct visitor visitor;
    (void)state;
    begin(0, "", "");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/wait"));
    wait_until(origin.open_streams == 1);
    reset_connection(visitor.fd);
    visitor_close(&visitor);
    wait_until(origin.resets == 1);
    wait_until(origin.open_streams == 0);
    end();
}

static void a_response_before_the_end_of_the_request_is_relayed(void **state)
{
    struct answer answer;
    (void)state;
    begin(0, "", "");
    ask(gateway.port, "POST /early HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nabc",
        &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    ask(gateway.port, GET("/hint"), &answer);
    assert_int_equal(answer.status, 103);
    answer_free(&answer);
    end();
}

static void an_endpoint_that_speaks_http1_is_given_up(void **state)
{
    struct error err = ERROR_NONE;
    struct visitor visitor;
    struct answer answer;
    char preface[24];
    int listen_fd;
    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &listen_fd, &err), GW_OK);
    listen(listen_fd, 8);
    begin_at(port_of(listen_fd), "", "  retry: {max: 0}\n");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/"));
    struct pollfd poll_fd = {.fd = listen_fd, .events = POLLIN};
    assert_int_equal(poll(&poll_fd, 1, 1000 * WAIT_S), 1);
    int fd = accept(listen_fd, NULL, NULL);
    assert_int_equal(recv(fd, preface, sizeof preface, MSG_WAITALL), sizeof preface);
    write_text(fd, "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n");
    visitor_read(&visitor, false, &answer); /* though the connection stays open */
    assert_int_equal(answer.status, 502);
    answer_free(&answer);
    visitor_close(&visitor);
    gateway_stop(&gateway);
    close(fd);
    close(listen_fd);
}

/* nghttp2 ends it, and would then wait for data that never arrives. */
static void an_endpoint_that_breaks_the_rules_fails_all_its_streams(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    begin(0, "", "  retry: {max: 0}\n");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/wait"));
    wait_until(origin.open_streams == 1);
    ask(gateway.port, "POST /nonsense HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\na",
        &answer);
    assert_int_equal(answer.status, 502);
    answer_free(&answer);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 502);
    answer_free(&answer);
    visitor_close(&visitor);
    ask(gateway.port, GET("/size/1"), &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(header_of(&answer, "x-connection"), "2");
    answer_free(&answer);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_becomes_a_stream_and_its_answer_comes_back),
        cmocka_unit_test(trailers_of_a_response_reach_a_client_that_asked_for_them),
        cmocka_unit_test(requests_share_one_connection_at_the_same_time),
        cmocka_unit_test(a_full_connection_gets_another_beside_it),
        cmocka_unit_test(the_pool_keeps_to_its_connections_and_requests),
        cmocka_unit_test(refused_and_unprocessed_streams_are_repeated_for_any_method),
        cmocka_unit_test(a_reset_stream_leaves_the_others_alone),
        cmocka_unit_test(a_cut_connection_is_repaired_for_idempotent_methods),
        cmocka_unit_test(a_client_that_does_not_read_stops_its_stream_alone),
        cmocka_unit_test(an_endpoint_that_does_not_read_stops_its_client_alone),
        cmocka_unit_test(an_endpoint_that_takes_sips_gets_all),
        cmocka_unit_test(a_client_that_goes_cancels_its_stream),
        cmocka_unit_test(a_response_before_the_end_of_the_request_is_relayed),
        cmocka_unit_test(an_endpoint_that_speaks_http1_is_given_up),
        cmocka_unit_test(an_endpoint_that_breaks_the_rules_fails_all_its_streams),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
