/* Service.proxyProtocol: an endpoint first receives the client's address, and no
 * upstream connection is shared between clients. */
#include "tests/unit/node/proxy/fixture.h"

static struct gateway gateway;
static int server = -1;
static uint64_t revision;

static void publish(const char *listener, const char *service, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: there, address: \"127.0.0.1:%u\"}]%s}\n"
             "%s",
             listener, (unsigned)port_of(server), service, route);
    if (revision++ == 0)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, revision);
}

static void publish_tcp(const char *listener, const char *service)
{
    char text[512];
    snprintf(text, sizeof text, ", mode: tcp, service: one%s", listener);
    publish(text, service, "");
}

static void publish_http(const char *service, const char *route)
{
    char text[1024];
    snprintf(text, sizeof text,
             "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {service: one%s}\n",
             route);
    publish(", protocols: [http/1.1]", service, text);
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &server, &err), GW_OK);
    fcntl(server, F_SETFL, 0);
    publish_tcp("", ", proxyProtocol: v1");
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
    struct timeval limit = {.tv_sec = WAIT_S};
    setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    int fd = TEMP_FAILURE_RETRY(accept(server, NULL, NULL));
    assert_true(fd >= 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    return fd;
}

static void expect(int fd, const void *bytes, size_t size)
{
    char got[512];
    size_t at = 0;
    assert_true(size <= sizeof got);
    while (at < size) {
        ssize_t n = TEMP_FAILURE_RETRY(read(fd, got + at, size - at));
        assert_true(n > 0);
        at += (size_t)n;
    }
    assert_memory_equal(got, bytes, size);
}

static uint16_t own_port(const struct visitor *visitor)
{
    struct sockaddr_in address;
    socklen_t size = sizeof address;
    assert_int_equal(getsockname(visitor->fd, (struct sockaddr *)&address, &size), 0);
    return ntohs(address.sin_port);
}

/* The header of version 1 that tells of the visitor. */
static void expect_told(int fd, const struct visitor *visitor)
{
    char line[108];
    int size = snprintf(line, sizeof line, "PROXY TCP4 127.0.0.1 127.0.0.1 %u %u\r\n",
                        (unsigned)own_port(visitor), (unsigned)gateway.port);
    expect(fd, line, (size_t)size);
}

static void expect_end(int fd)
{
    char byte;
    assert_int_equal(TEMP_FAILURE_RETRY(read(fd, &byte, 1)), 0);
}

/* ---- bytes ---- */

static void the_proxy_protocol_header_precedes_the_client_data(void **state)
{
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    int fd = accept_one();
    expect_told(fd, &visitor); /* though it has said nothing yet */
    write_text(visitor.fd, "hello");
    expect(fd, "hello", 5);
    write_text(fd, "and back");
    expect(visitor.fd, "and back", 8);
    close(fd);
    visitor_close(&visitor);
}

static void version_2_tells_the_same_in_bytes(void **state)
{
    struct visitor visitor;
    (void)state;
    publish_tcp("", ", proxyProtocol: v2");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "hello");
    int fd = accept_one();
    uint16_t port = own_port(&visitor);
    const unsigned char ports[] = {(unsigned char)(port >> 8), (unsigned char)port,
                                   (unsigned char)(gateway.port >> 8),
                                   (unsigned char)gateway.port};
    expect(fd, "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\14\x7f\0\0\1\x7f\0\0\1", 24);
    expect(fd, ports, 4);
    expect(fd, "hello", 5);
    close(fd);
    visitor_close(&visitor);
}

static void what_a_proxy_in_front_told_is_handed_on(void **state)
{
    static const struct {
        const char *from, *to;
    } lines[] = {
        {"PROXY TCP4 10.1.2.3 10.0.0.1 4711 80\r\n", NULL},
        {"PROXY TCP6 2001:db8::7 2001:db8::1 4711 443\r\n", NULL},
        {"PROXY TCP6 ::ffff:10.1.2.3 2001:db8::1 4711 443\r\n", NULL},
        {"PROXY TCP6 ::ffff:10.1.2.3 ::ffff:10.0.0.1 4711 443\r\n",
         "PROXY TCP4 10.1.2.3 10.0.0.1 4711 443\r\n"},
    };
    (void)state;
    publish_tcp(", proxyProtocol: any, trustedProxies: [127.0.0.1]", ", proxyProtocol: v1");
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        const char *to = lines[i].to == NULL ? lines[i].from : lines[i].to;
        struct visitor visitor;
        visitor_open(&visitor, gateway.port);
        write_text(visitor.fd, "%s", lines[i].from);
        int fd = accept_one();
        expect(fd, to, strlen(to));
        close(fd);
        visitor_close(&visitor);
    }
    struct visitor visitor; /* whose proxy speaks for itself */
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "PROXY UNKNOWN\r\n");
    int fd = accept_one();
    expect_told(fd, &visitor);
    close(fd);
    visitor_close(&visitor);
}

static void tls_that_is_passed_through_is_told_of_too(void **state)
{
    static const char hello[] = "\x16\3\1\0\x2f\1\0\0\x2b\3\3"
                                "12345678901234567890123456789012\0\0\2\x13\1\1\0\0\0";
    struct visitor visitor;
    (void)state;
    publish(", mode: tls-passthrough", ", proxyProtocol: v1",
            "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
            "spec: {service: one}\n");
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, sizeof hello - 1);
    int fd = accept_one();
    expect_told(fd, &visitor);
    expect(fd, hello, sizeof hello - 1);
    close(fd);
    visitor_close(&visitor);
}

/* ---- HTTP ---- */

static void send_get(struct visitor *visitor, const char *path)
{
    write_text(visitor->fd, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path);
}

/* The request as it comes to the endpoint, to its end. */
static void expect_request(int fd, const char *path)
{
    char got[2048];
    size_t size = 0;
    while (size < 4 || memcmp(got + size - 4, "\r\n\r\n", 4) != 0) {
        assert_true(size < sizeof got);
        assert_int_equal(TEMP_FAILURE_RETRY(read(fd, got + size, 1)), 1);
        size++;
    }
    got[size - 1] = '\0';
    char line[128];
    snprintf(line, sizeof line, "GET %s HTTP/1.1\r\n", path);
    assert_memory_equal(got, line, strlen(line));
}

static void answer_to(int fd, struct visitor *visitor)
{
    struct answer answer;
    write_text(fd, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    visitor_read(visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
}

static void a_connection_serves_its_client_alone_and_ends_with_it(void **state)
{
    struct visitor first, second;
    (void)state;
    publish_http(", proxyProtocol: v1", "");
    visitor_open(&first, gateway.port);
    visitor_open(&second, gateway.port);
    send_get(&first, "/1");
    int of_first = accept_one();
    expect_told(of_first, &first);
    expect_request(of_first, "/1");
    answer_to(of_first, &first);
    /* The connection is idle now, but no other client may use it. */
    send_get(&second, "/2");
    int of_second = accept_one();
    expect_told(of_second, &second);
    expect_request(of_second, "/2");
    answer_to(of_second, &second);
    /* Its client's next request goes on it, and nothing is told again. */
    send_get(&first, "/3");
    expect_request(of_first, "/3");
    answer_to(of_first, &first);
    send_get(&second, "/4");
    expect_request(of_second, "/4");
    answer_to(of_second, &second);
    visitor_close(&first);
    expect_end(of_first);
    send_get(&second, "/5");
    expect_request(of_second, "/5");
    answer_to(of_second, &second);
    visitor_close(&second);
    expect_end(of_second);
    close(of_first);
    close(of_second);
}

static void one_that_waits_for_its_client_gives_way_at_the_limit(void **state)
{
    struct visitor first, second;
    (void)state;
    publish_http(", proxyProtocol: v1, pool: {connections: 1}", "");
    visitor_open(&first, gateway.port);
    visitor_open(&second, gateway.port);
    send_get(&first, "/1");
    int of_first = accept_one();
    expect_told(of_first, &first);
    expect_request(of_first, "/1");
    answer_to(of_first, &first);
    send_get(&second, "/2");
    expect_end(of_first);
    int of_second = accept_one();
    expect_told(of_second, &second);
    expect_request(of_second, "/2");
    answer_to(of_second, &second);
    close(of_first);
    close(of_second);
    visitor_close(&first);
    visitor_close(&second);
}

static void a_change_ends_connections_that_told_otherwise(void **state)
{
    struct visitor visitor;
    (void)state;
    publish_http(", proxyProtocol: v1", "");
    visitor_open(&visitor, gateway.port);
    send_get(&visitor, "/1");
    int fd = accept_one();
    expect_told(fd, &visitor);
    expect_request(fd, "/1");
    answer_to(fd, &visitor);
    publish_http("", "");
    expect_end(fd);
    close(fd);
    send_get(&visitor, "/2");
    fd = accept_one();
    expect_request(fd, "/2"); /* and nothing before it */
    publish_http(", proxyProtocol: v1", "");
    answer_to(fd, &visitor);
    expect_end(fd); /* it was under way meanwhile */
    close(fd);
    visitor_close(&visitor);
}

static void a_copy_has_a_connection_for_itself(void **state)
{
    struct visitor visitor;
    (void)state;
    publish_http(", proxyProtocol: v1", ", mirror: {service: one}");
    visitor_open(&visitor, gateway.port);
    send_get(&visitor, "/1");
    int fds[2] = {accept_one(), accept_one()};
    for (int i = 0; i < 2; i++) {
        expect_told(fds[i], &visitor);
        expect_request(fds[i], "/1");
        write_text(fds[i], "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    }
    struct answer answer;
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&visitor);
    expect_end(fds[0]);
    expect_end(fds[1]);
    close(fds[0]);
    close(fds[1]);
}

static void a_connection_of_http2_is_one_client_s_too(void **state)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    struct visitor tcp_server[2];
    int fds[2];
    char rest[256];
    (void)state;
    publish_http(", proxyProtocol: v1, protocol: h2", "");
    for (int i = 0; i < 2; i++) {
        visitor_open(&tcp_server[i], gateway.port);
        send_get(&tcp_server[i], "/");
        fds[i] = accept_one(); /* though the other has room */
        expect_told(fds[i], &tcp_server[i]);
        expect(fds[i], preface, sizeof preface - 1);
    }
    for (int i = 0; i < 2; i++) {
        visitor_close(&tcp_server[i]);
        while (TEMP_FAILURE_RETRY(read(fds[i], rest, sizeof rest)) > 0)
            continue; /* its request, and the end */
        close(fds[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_proxy_protocol_header_precedes_the_client_data),
        cmocka_unit_test(version_2_tells_the_same_in_bytes),
        cmocka_unit_test(what_a_proxy_in_front_told_is_handed_on),
        cmocka_unit_test(tls_that_is_passed_through_is_told_of_too),
        cmocka_unit_test(a_connection_serves_its_client_alone_and_ends_with_it),
        cmocka_unit_test(one_that_waits_for_its_client_gives_way_at_the_limit),
        cmocka_unit_test(a_change_ends_connections_that_told_otherwise),
        cmocka_unit_test(a_copy_has_a_connection_for_itself),
        cmocka_unit_test(a_connection_of_http2_is_one_client_s_too),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
