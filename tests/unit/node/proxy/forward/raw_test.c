/* Listeners of mode tcp: unchanged bytes in both directions, closes by either side,
 * unavailable endpoints, limits, idle timeouts and the client's address. */
#include "tests/unit/node/proxy/fixture.h"

#include <poll.h>

static struct gateway gateway;
static int server = -1;
static uint16_t server_port, dead;

static void publish(const char *listener, const char *service, uint64_t revision)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", mode: tcp, service: one%s}\n---\n"
             "apiVersion: gw/v1\nkind: Policy\nmetadata: {name: short}\n"
             "spec: {idle: 300ms}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: dead, address: \"127.0.0.1:%u\", weight: 1000}, "
             "{name: there, address: \"127.0.0.1:%u\"}]%s}\n",
             listener, (unsigned)dead, (unsigned)server_port, service);
    if (revision == 1)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, revision);
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &server, &err), GW_OK);
    fcntl(server, F_SETFL, 0);
    server_port = port_of(server);
    dead = dead_port();
    publish("", "", 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    close(server);
    return 0;
}

static int accept_one(void)
{
    int fd = accept(server, NULL, NULL);
    assert_true(fd >= 0);
    return fd;
}

static void expect(int fd, const char *text)
{
    char got[64];
    size_t size = strlen(text), at = 0;
    while (at < size) {
        ssize_t n = read(fd, got + at, size - at);
        assert_true(n > 0);
        at += (size_t)n;
    }
    assert_memory_equal(got, text, size);
}

static void expect_end(int fd)
{
    char byte;
    assert_int_equal(read(fd, &byte, 1), 0);
}

static void bytes_go_both_ways_and_each_side_may_end_by_itself(void **state)
{
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    int fd = accept_one();           /* a retry found the one that is there */
    write_text(fd, "220 hello\r\n"); /* either side may send first */
    expect(visitor.fd, "220 hello\r\n");
    write_text(visitor.fd, "GET is no verb here\r\n");
    expect(fd, "GET is no verb here\r\n");
    shutdown(visitor.fd, SHUT_WR);
    expect_end(fd);
    write_text(fd, "221 bye\r\n");
    close(fd);
    expect(visitor.fd, "221 bye\r\n");
    expect_end(visitor.fd);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway, "gw_tcp_connections_total{route=\"Listener/http\","
                                        "result=\"ok\"}") == 1);
}

static void much_goes_through_a_slow_reader(void **state)
{
    enum { SIZE = 8 << 20 };
    struct visitor visitor;
    char *data = calloc(1, SIZE);
    size_t sent = 0, got = 0;
    (void)state;
    visitor_open(&visitor, gateway.port);
    int fd = accept_one();
    fcntl(visitor.fd, F_SETFL, O_NONBLOCK);
    for (size_t i = 0; i < SIZE; i++)
        data[i] = (char)(i * 31 >> 7);
    char buffer[32768];
    while (got < SIZE) {
        if (sent < SIZE) {
            ssize_t n = send(visitor.fd, data + sent, SIZE - sent, MSG_NOSIGNAL);
            if (n > 0)
                sent += (size_t)n;
        }
        ssize_t n = read(fd, buffer, sizeof buffer);
        assert_true(n > 0);
        assert_memory_equal(buffer, data + got, (size_t)n);
        got += (size_t)n;
    }
    free(data);
    close(fd);
    visitor_close(&visitor);
}

static void an_upstream_that_has_ended_and_then_breaks_ends_its_client(void **state)
{
    static const char filler[65536];
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    int fd = accept_one();
    shutdown(fd, SHUT_WR);
    expect_end(visitor.fd);
    struct pollfd room = {.fd = visitor.fd, .events = POLLOUT};
    while (poll(&room, 1, 200) == 1) /* until all between the two is full */
        assert_true(send(visitor.fd, filler, sizeof filler, MSG_DONTWAIT) > 0);
    close(fd);
    eventually(send(visitor.fd, filler, 1, MSG_DONTWAIT) < 0 && errno != EAGAIN);
    visitor_close(&visitor);
}

static void a_connection_over_the_bulkhead_limit_is_closed_and_counted(void **state)
{
    struct visitor visitor;
    char byte;
    (void)state;
    publish("", ", retryBudget: {ratio: \"0%\", floor: 0}, balance: round-robin", 2);
    publish("", ", pool: {endpointInFlight: 1}, bulkhead: {inFlight: 1, queue: 0}", 3);
    visitor_open(&visitor, gateway.port);
    int fd = accept_one();
    struct visitor second;
    visitor_open(&second, gateway.port); /* no place in the bulkhead */
    assert_true(read(second.fd, &byte, 1) <= 0);
    visitor_close(&second);
    close(fd);
    expect_end(visitor.fd);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway, "gw_tcp_connections_total{route=\"Listener/http\","
                                        "result=\"bulkhead_full\"}") == 1);
}

static void silence_ends_it(void **state)
{
    struct visitor visitor;
    (void)state;
    publish(", policies: [short]", "", 4);
    visitor_open(&visitor, gateway.port);
    int fd = accept_one();
    expect_end(visitor.fd);
    expect_end(fd);
    close(fd);
    visitor_close(&visitor);
}

static void the_proxy_header_is_taken_off(void **state)
{
    struct visitor visitor;
    (void)state;
    publish(", proxyProtocol: v1, trustedProxies: [127.0.0.1]", "", 5);
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "PROXY TCP4 10.1.2.3 10.0.0.1 4711 80\r\nbytes");
    int fd = accept_one();
    expect(fd, "bytes");
    close(fd);
    visitor_close(&visitor);
}

static void an_end_that_comes_before_the_upstream_is_passed_on(void **state)
{
    struct visitor first, second;
    (void)state;
    publish("", ", bulkhead: {inFlight: 1, queue: 1, wait: 10s}", 6);
    visitor_open(&first, gateway.port);
    int fd = accept_one();
    visitor_open(&second, gateway.port);
    shutdown(second.fd, SHUT_WR);
    for (int i = 0; i < 20; i++) { /* turns of the loop */
        write_text(first.fd, "x");
        expect(fd, "x");
    }
    close(fd);
    visitor_close(&first);
    assert_int_equal(poll(&(struct pollfd){server, POLLIN, 0}, 1, WAIT_S * 1000), 1);
    fd = accept_one();
    expect_end(fd);
    write_text(fd, "it is noon");
    close(fd);
    expect(second.fd, "it is noon");
    expect_end(second.fd);
    visitor_close(&second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_go_both_ways_and_each_side_may_end_by_itself),
        cmocka_unit_test(much_goes_through_a_slow_reader),
        cmocka_unit_test(an_upstream_that_has_ended_and_then_breaks_ends_its_client),
        cmocka_unit_test(a_connection_over_the_bulkhead_limit_is_closed_and_counted),
        cmocka_unit_test(silence_ends_it),
        cmocka_unit_test(the_proxy_header_is_taken_off),
        cmocka_unit_test(an_end_that_comes_before_the_upstream_is_passed_on),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
