/* Listeners of mode tls-passthrough: routing by server name however the ClientHello is
 * split, unchanged bytes, and what a rejected client receives. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/ban_set.h"

static struct gateway gateway;
static int servers[3] = {-1, -1, -1}; /* a, any, none */
static uint64_t revision;

static void publish(const char *listener, const char *route)
{
    static char yaml[8192];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", mode: tls-passthrough%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: a}\n"
             "spec: {endpoints: [{name: a-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: any}\n"
             "spec: {endpoints: [{name: any-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: none}\n"
             "spec: {endpoints: [{name: none-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: a}\n"
             "spec: {match: {hosts: [a.example]}, service: a%s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: path}\n"
             "spec: {match: {hosts: [path.example], path: {prefix: /x}}, service: a}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: answer}\n"
             "spec: {match: {hosts: [answer.example]}, respond: {status: 200}}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: any}\n"
             "spec: {match: {hosts: [\"*.example\"]}, service: any}\n",
             listener, (unsigned)port_of(servers[0]), (unsigned)port_of(servers[1]),
             (unsigned)port_of(servers[2]), route);
    if (revision++ == 0)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, revision);
}

static void publish_with(const char *more)
{
    static char route[1024];
    snprintf(route, sizeof route, "}\n---\n%s", more);
    publish("", route);
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &servers[i], &err), GW_OK);
        fcntl(servers[i], F_SETFL, 0);
    }
    publish("", "");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    for (size_t i = 0; i < 3; i++)
        close(servers[i]);
    return 0;
}

/* A hello of one record that asks for `name`; NULL: for none. Returns its size. */
static size_t make_hello(const char *name, char *out)
{
    char body[512];
    size_t size = 0, name_size = name == NULL ? 0 : strlen(name);
    body[size++] = 3;
    body[size++] = 3;
    memset(body + size, 'r', 32);
    size += 32;
    memcpy(body + size, "\0\0\2\x13\1\1\0", 7);
    size += 7;
    size_t extensions = name == NULL ? 0 : 9 + name_size;
    const char lengths[] = {(char)(extensions >> 8), (char)extensions};
    memcpy(body + size, lengths, 2);
    size += 2;
    if (name != NULL) {
        const char head[] = {0,
                             0,
                             0,
                             (char)(name_size + 5),
                             0,
                             (char)(name_size + 3),
                             0,
                             0,
                             (char)name_size};
        memcpy(body + size, head, sizeof head);
        memcpy(body + size + sizeof head, name, name_size);
        size += sizeof head + name_size;
    }
    const char record[] = {22, 3, 1, 0, (char)(size + 4), 1, 0, 0, (char)size};
    memcpy(out, record, sizeof record);
    memcpy(out + sizeof record, body, size);
    return sizeof record + size;
}

/* The same message, a byte in each record. */
static size_t cut_hello(const char *hello, size_t size, char *out)
{
    size_t at = 0;
    for (size_t i = 5; i < size; i++) {
        memcpy(out + at, "\x16\3\1\0\1", 5);
        out[at + 5] = hello[i];
        at += 6;
    }
    return at;
}

static int accept_at(int which)
{
    struct timeval limit = {.tv_sec = WAIT_S};
    setsockopt(servers[which], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    int fd = TEMP_FAILURE_RETRY(accept(servers[which], NULL, NULL));
    assert_true(fd >= 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    return fd;
}

static void expect(int fd, const char *bytes, size_t size)
{
    char got[8192];
    size_t at = 0;
    assert_true(size <= sizeof got);
    while (at < size) {
        ssize_t n = TEMP_FAILURE_RETRY(read(fd, got + at, size - at));
        assert_true(n > 0);
        at += (size_t)n;
    }
    assert_memory_equal(got, bytes, size);
}

static void expect_end(int fd)
{
    char byte;
    assert_int_equal(read(fd, &byte, 1), 0);
}

/* What it is told before the end; nothing but an alert, or nothing. */
static int alert_of(struct visitor *visitor)
{
    unsigned char got[16];
    ssize_t size = 0, n;
    while ((n = read(visitor->fd, got + size, sizeof got - (size_t)size)) > 0)
        size += n;
    assert_int_equal(n, 0); /* an end, no reset */
    if (size == 0)
        return 0;
    assert_int_equal(size, 7);
    assert_memory_equal(got, "\x15\3\3\0\2\2", 6);
    return got[6];
}

static double refused(const char *why)
{
    char series[128];
    snprintf(series, sizeof series,
             "gw_tls_hellos_refused_total{listener=\"http\",why=\"%s\"}", why);
    return gateway_metric(&gateway, series);
}

static void leads_to(const char *name, int which)
{
    struct visitor visitor;
    char hello[600];
    size_t size = make_hello(name, hello);
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, size);
    int fd = accept_at(which);
    expect(fd, hello, size);
    close(fd);
    expect_end(visitor.fd);
    visitor_close(&visitor);
}

static void a_name_leads_to_its_service_and_bytes_go_both_ways(void **state)
{
    struct visitor visitor;
    char hello[600];
    size_t size = make_hello("A.example", hello);
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, size);
    write_text(visitor.fd, "and what follows");
    int fd = accept_at(0);
    expect(fd, hello, size);
    expect(fd, "and what follows", 16);
    write_text(fd, "the answer");
    expect(visitor.fd, "the answer", 10);
    write_text(visitor.fd, "more");
    expect(fd, "more", 4);
    shutdown(visitor.fd, SHUT_WR);
    expect_end(fd);
    write_text(fd, "the last");
    close(fd);
    expect(visitor.fd, "the last", 8);
    expect_end(visitor.fd);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway,
                              "gw_tcp_connections_total{route=\"a\",result=\"ok\"}") == 1);
}

static void wildcards_and_what_is_given_to_any_host_follow(void **state)
{
    (void)state;
    leads_to("b.example", 1);
    leads_to("c.b.example", 1);
    /* Those that ask for more than a name, or answer themselves, are passed over. */
    leads_to("path.example", 1);
    leads_to("answer.example", 1);
    publish_with("apiVersion: gw/v1\nkind: Route\nmetadata: {name: rest}\n"
                 "spec: {service: none");
    leads_to(NULL, 2);
    leads_to("other.test", 2);
    leads_to("a.example", 0);
    publish("", "");
}

static void a_hello_may_come_in_any_reads_and_records(void **state)
{
    struct visitor visitor;
    char hello[600], cut[4096];
    size_t size = make_hello("a.example", hello);
    size_t cut_size = cut_hello(hello, size, cut);
    (void)state;
    visitor_open(&visitor, gateway.port);
    for (size_t i = 0; i < cut_size; i++)
        write_all(visitor.fd, cut + i, 1);
    int fd = accept_at(0);
    expect(fd, cut, cut_size);
    close(fd);
    visitor_close(&visitor);
}

static void an_unknown_server_name_gets_the_unrecognized_name_alert(void **state)
{
    struct visitor visitor;
    char hello[600];
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, make_hello("a.test", hello));
    assert_int_equal(alert_of(&visitor), 112);
    visitor_close(&visitor);
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, make_hello(NULL, hello));
    assert_int_equal(alert_of(&visitor), 112);
    visitor_close(&visitor);
    eventually(refused("unknown_name") == 2);
    eventually(gateway_metric(&gateway, "gw_tcp_connections_total{route=\"_none\","
                                        "result=\"no_route\"}") == 2);
}

static void what_is_no_hello_is_refused_and_counted(void **state)
{
    struct visitor visitor;
    char hello[600];
    size_t size = make_hello("a.example", hello);
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "GET / HTTP/1.1\r\nHost: a.example\r\n\r\n");
    assert_int_equal(alert_of(&visitor), 0);
    visitor_close(&visitor);
    visitor_open(&visitor, gateway.port);
    hello[8]++; /* the message claims a byte more than its parts */
    write_all(visitor.fd, hello, size);
    assert_int_equal(alert_of(&visitor), 50);
    visitor_close(&visitor);
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, "\x16\3\1\x40\0\1\1\0\0", 9);
    assert_int_equal(alert_of(&visitor), 47);
    visitor_close(&visitor);
    eventually(refused("not_tls") == 1 && refused("malformed") == 1 &&
               refused("too_large") == 1);
    eventually(gateway_metric(&gateway, "gw_tcp_connections_total{route=\"_none\","
                                        "result=\"bad_request\"}") == 3);
}

static void a_hello_has_the_time_of_a_head(void **state)
{
    static const char series[] = "gw_connections_limited_total{listener=\"http\","
                                 "limit=\"header_timeout\"}";
    struct visitor visitor;
    (void)state;
    publish(", limits: {headerTimeout: 200ms}", "");
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, "\x16\3\1", 3);
    expect_end(visitor.fd);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway, series) == 1);
    publish("", "");
}

static void a_hello_has_the_size_of_a_head(void **state)
{
    struct visitor visitor;
    (void)state;
    publish(", limits: {headerBytes: 1KiB}", "");
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, "\x16\3\1\x10\0\1\0\4\0", 9); /* 1,024 and what is around it */
    assert_int_equal(alert_of(&visitor), 47);
    visitor_close(&visitor);
    publish("", "");
}

static void the_proxy_header_comes_before_the_hello(void **state)
{
    struct visitor visitor;
    char hello[600];
    size_t size = make_hello("a.example", hello);
    (void)state;
    publish(", proxyProtocol: v1, trustedProxies: [127.0.0.1]", "");
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "PROXY TCP4 10.1.2.3 10.0.0.1 4711 80\r\n");
    write_all(visitor.fd, hello, size);
    int fd = accept_at(0);
    expect(fd, hello, size);
    close(fd);
    expect_end(visitor.fd);
    visitor_close(&visitor);
    publish("", "");
}

static void a_closed_route_resets(void **state)
{
    struct visitor visitor;
    char hello[600], byte;
    (void)state;
    publish("", ", maintenance: {enabled: true, allow: [10.0.0.0/8]}");
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, make_hello("a.example", hello));
    assert_true(read(visitor.fd, &byte, 1) < 0);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway, "gw_tcp_connections_total{route=\"a\","
                                        "result=\"maintenance\"}") == 1);
    publish("", "");
}

/* Returns the upstream's end of the connection. */
static int open_through(struct visitor *visitor, const char *name, int which)
{
    char hello[600];
    const size_t size = make_hello(name, hello);

    visitor_open(visitor, gateway.port);
    write_all(visitor->fd, hello, size);
    const int fd = accept_at(which);
    expect(fd, hello, size);
    return fd;
}

static void assert_revoked(struct visitor *visitor, int upstream, const char *cause)
{
    char series[128], byte;

    assert_true(visitor_is_closed(visitor));
    assert_true(read(upstream, &byte, 1) == 0 || errno == ECONNRESET);
    snprintf(series, sizeof series, "gw_revocations_total{kind=\"tunnel\",cause=\"%s\"}",
             cause);
    assert_true(gateway_metric(&gateway, series) == 1);
    visitor_close(visitor);
    close(upstream);
}

static void a_deny_list_or_a_ban_ends_an_open_connection(void **state)
{
    struct visitor kept, denied;
    struct cidr loopback;
    (void)state;
    const int kept_upstream = open_through(&kept, "c.example", 1);
    const int denied_upstream = open_through(&denied, "b.example", 1);
    /* The connection is checked against the Route that would take its name now. */
    publish_with("apiVersion: gw/v1\nkind: Route\nmetadata: {name: b}\n"
                 "spec: {match: {hosts: [b.example]}, service: any, "
                 "addresses: {deny: [127.0.0.0/8]}");
    assert_revoked(&denied, denied_upstream, "address_denied");
    write_text(kept.fd, "ping");
    expect(kept_upstream, "ping", 4);

    assert_true(cidr_parse(SLICE("127.0.0.0/8"), &loopback));
    struct ban_set *banned = ban_set_new(NULL, &loopback, 1);
    worker_ban(gateway.worker, banned);
    ban_set_unref(banned);
    assert_revoked(&kept, kept_upstream, "banned");
    worker_ban(gateway.worker, NULL);
    publish("", "");
}

static void much_goes_through_before_there_is_a_connection(void **state)
{
    enum { SIZE = 1 << 20 };
    struct visitor visitor;
    char hello[600], *data = calloc(1, SIZE), *got = malloc(SIZE);
    size_t size = make_hello("a.example", hello), sent = 0, at = 0;
    (void)state;
    for (size_t i = 0; i < SIZE; i++)
        data[i] = (char)(i * 31 >> 7);
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, hello, size);
    fcntl(visitor.fd, F_SETFL, O_NONBLOCK);
    int fd = accept_at(0);
    expect(fd, hello, size);
    while (at < SIZE) {
        ssize_t n =
            sent == SIZE ? 0 : send(visitor.fd, data + sent, SIZE - sent, MSG_NOSIGNAL);
        if (n > 0)
            sent += (size_t)n;
        n = read(fd, got + at, SIZE - at);
        assert_true(n > 0);
        at += (size_t)n;
    }
    assert_memory_equal(got, data, SIZE);
    close(fd);
    visitor_close(&visitor);
    free(data);
    free(got);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_leads_to_its_service_and_bytes_go_both_ways),
        cmocka_unit_test(wildcards_and_what_is_given_to_any_host_follow),
        cmocka_unit_test(a_hello_may_come_in_any_reads_and_records),
        cmocka_unit_test(an_unknown_server_name_gets_the_unrecognized_name_alert),
        cmocka_unit_test(what_is_no_hello_is_refused_and_counted),
        cmocka_unit_test(a_hello_has_the_time_of_a_head),
        cmocka_unit_test(a_hello_has_the_size_of_a_head),
        cmocka_unit_test(the_proxy_header_comes_before_the_hello),
        cmocka_unit_test(a_closed_route_resets),
        cmocka_unit_test(a_deny_list_or_a_ban_ends_an_open_connection),
        cmocka_unit_test(much_goes_through_before_there_is_a_connection),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
