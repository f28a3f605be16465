/* The PROXY protocol in front of HTTP: the client's address, which peers may send the
 * header, and what happens when it is missing. */
#include "tests/unit/node/proxy/fixture.h"

static struct origin origin;
static struct gateway gateway;

static void publish(const char *settings, uint64_t revision)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], %s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n",
             settings, (unsigned)origin.port);
    if (revision == 1)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, revision);
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    publish("proxyProtocol: any, trustedProxies: [127.0.0.0/8]", 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&origin);
    return 0;
}

#define HEAD     "GET /head HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 9.9.9.9\r\n\r\n"
#define BINARY   "\r\n\r\n\0\r\nQUIT\n"
#define IP4_BODY "\12\1\2\3\12\0\0\1\x1f\x90\0\x50"

static void expect_seen(struct visitor *visitor, const char *seen)
{
    struct answer answer;
    visitor_read(visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_non_null(strstr(answer.body, seen));
    answer_free(&answer);
}

static void the_client_is_the_one_told(void **state)
{
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "PROXY TCP4 10.1.2.3 10.0.0.1 4711 80\r\n" HEAD);
    expect_seen(&visitor, "x-forwarded-for: 10.1.2.3\r\n");
    write_text(visitor.fd, HEAD); /* it stays that one */
    expect_seen(&visitor, "x-forwarded-for: 10.1.2.3\r\n");
    visitor_close(&visitor);
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, BINARY "\x21\x11\0\14" IP4_BODY HEAD, 28 + sizeof HEAD - 1);
    expect_seen(&visitor, "x-forwarded-for: 10.1.2.3\r\n");
    visitor_close(&visitor);
}

static void a_header_may_come_byte_by_byte(void **state)
{
    static const char text[] = "PROXY TCP6 2001:db8::7 ::1 4711 80\r\n" HEAD;
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    for (size_t i = 0; i < sizeof text - 1; i++)
        write_all(visitor.fd, text + i, 1);
    expect_seen(&visitor, "x-forwarded-for: 2001:db8::7\r\n");
    visitor_close(&visitor);
}

static void a_connection_of_the_proxy_itself_speaks_for_itself(void **state)
{
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, BINARY "\x20\0\0\0" HEAD, 16 + sizeof HEAD - 1);
    /* It is trusted, so what it says of others is kept. */
    expect_seen(&visitor, "x-forwarded-for: 9.9.9.9, 127.0.0.1\r\n");
    visitor_close(&visitor);
}

static void a_trusted_proxy_that_says_nothing_is_closed_and_counted(void **state)
{
    static const char series[] = "gw_proxy_protocol_refused_total{listener=\"http\"}";
    double before = gateway_metric(&gateway, series);
    struct visitor visitor;
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, HEAD);
    assert_true(visitor_is_closed(&visitor));
    assert_int_equal(visitor.size, 0);
    visitor_close(&visitor);
    eventually(gateway_metric(&gateway, series) == before + 1);
}

static void a_header_from_an_untrusted_address_is_rejected(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    publish("proxyProtocol: any, trustedProxies: [10.0.0.0/8]", 2);
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "PROXY TCP4 10.1.2.3 10.0.0.1 4711 80\r\n" HEAD);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 400);
    answer_free(&answer);
    visitor_close(&visitor);
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, HEAD);
    expect_seen(&visitor, "x-forwarded-for: 127.0.0.1\r\n");
    visitor_close(&visitor);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_client_is_the_one_told),
        cmocka_unit_test(a_header_may_come_byte_by_byte),
        cmocka_unit_test(a_connection_of_the_proxy_itself_speaks_for_itself),
        cmocka_unit_test(a_trusted_proxy_that_says_nothing_is_closed_and_counted),
        cmocka_unit_test(a_header_from_an_untrusted_address_is_rejected),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
