/* Forwarding headers when the peer is a trusted proxy. request_test.c covers untrusted
 * peers. */
#include "tests/unit/node/proxy/fixture.h"

static struct origin origin;
static struct gateway gateway;

static int set_up(void **state)
{
    static char yaml[2048];
    (void)state;
    origin_start(&origin, "one");
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], forwarded: both, "
             "trustedProxies: [127.0.0.0/8, 10.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one, headers: {request: {set: "
             "{x-caller: \"${client.ip}\", x-scheme: \"${scheme}\"}}}}\n",
             (unsigned)origin.port);
    gateway_start(&gateway, yaml);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&origin);
    return 0;
}

static void a_trusted_proxy_is_believed_and_added_to(void **state)
{
    struct answer answer;
    (void)state;
    ask(gateway.port,
        "GET /head HTTP/1.1\r\nHost: inner\r\nX-Forwarded-For: 6.6.6.6, 203.0.113.7\r\n"
        "X-Forwarded-For: 10.1.2.3\r\nX-Forwarded-Proto: https\r\nX-Forwarded-Host: "
        "shop.example\r\nX-Forwarded-Port: 443\r\nX-Request-Id: given-1\r\nForwarded: "
        "for=203.0.113.7\r\nGw-Relay: eu/one\r\n\r\n",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_null(strcasestr(answer.body, "gw-relay")); /* only gateways may send it */
    assert_non_null(strstr(
        answer.body, "\r\nx-forwarded-for: 6.6.6.6, 203.0.113.7, 10.1.2.3, 127.0.0.1\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-proto: https\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-host: shop.example\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-port: 443\r\n"));
    assert_non_null(strstr(answer.body, "\r\nforwarded: for=203.0.113.7, "
                                        "for=127.0.0.1;host=\"inner\";proto=https\r\n"));
    /* The last that is not itself trusted: what stands before it may be invented. */
    assert_non_null(strstr(answer.body, "\r\nx-caller: 203.0.113.7\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-scheme: https\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-request-id: given-1\r\n"));
    assert_string_equal(header_of(&answer, "x-request-id"), "given-1");
    answer_free(&answer);
}

static void without_a_word_from_it_the_proxy_is_the_client(void **state)
{
    struct answer answer;
    (void)state;
    ask(gateway.port, "GET /head HTTP/1.1\r\nHost: inner\r\n\r\n", &answer);
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-for: 127.0.0.1\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-caller: 127.0.0.1\r\n"));
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-port: 80\r\n"));
    answer_free(&answer);
}

/* Asserts the client address and the scheme that are derived from these headers. */
static void assert_client(const char *headers, const char *client, const char *scheme)
{
    struct answer answer;
    char text[2048];
    snprintf(text, sizeof text, "GET /head HTTP/1.1\r\nHost: inner\r\n%s\r\n", headers);
    ask(gateway.port, text, &answer);
    assert_int_equal(answer.status, 200);
    snprintf(text, sizeof text, "\r\nx-caller: %s\r\nx-scheme: %s\r\n", client, scheme);
    if (strstr(answer.body, text) == NULL)
        print_error("no%sin%s\n", text, answer.body);
    assert_non_null(strstr(answer.body, text));
    answer_free(&answer);
}

#define XFF "X-Forwarded-For: "

static void however_much_a_client_invents_the_proxy_has_the_last_word(void **state)
{
    (void)state;
    /* Some proxies add a line of their own behind all that came. */
    assert_client(XFF "6.6.6.6\r\n" XFF "6.6.6.6\r\n" XFF "6.6.6.6\r\n" XFF
                      "6.6.6.6\r\n" XFF "6.6.6.6\r\n" XFF "6.6.6.6\r\n" XFF
                      "6.6.6.6\r\n" XFF "6.6.6.6\r\n" XFF "6.6.6.6\r\n" XFF
                      "203.0.113.7\r\n",
                  "203.0.113.7", "http");
    assert_client(XFF "\"6.6.6.6, 203.0.113.7\r\n", "203.0.113.7", "http");
    assert_client("Forwarded: for=\"6.6.6.6, for=203.0.113.7;proto=https\r\n",
                  "203.0.113.7", "https");
    assert_client("Forwarded: for=203.0.113.7;host=\"a,for=6.6.6.6;b=\"\r\n", "203.0.113.7",
                  "http");
}

static void an_address_is_one_however_it_is_written(void **state)
{
    (void)state;
    assert_client(XFF "203.0.113.7:5555\r\n", "203.0.113.7", "http");
    assert_client(XFF "[2001:db8::1]:5555\r\n", "2001:db8::1", "http");
    assert_client(XFF "2001:db8::1\r\n", "2001:db8::1", "http");
    /* Else all of IPv4 would be one network of IPv6, for limits. */
    assert_client(XFF "::ffff:203.0.113.7\r\n", "203.0.113.7", "http");
    assert_client(XFF "6.6.6.6, [::FFFF:10.0.0.1]:80\r\n", "6.6.6.6", "http");
    assert_client(XFF "unknown\r\n", "127.0.0.1", "http");
    assert_client(XFF "6.6.6.6, unknown, 10.0.0.1\r\n", "10.0.0.1", "http");
}

static void forwarded_is_believed_as_well(void **state)
{
    (void)state;
    assert_client(
        "Forwarded: for=6.6.6.6;proto=http, For=\"[2001:db8::1]:47\";Proto=https\r\n"
        "Forwarded: for=10.1.1.1;proto=http\r\n",
        "2001:db8::1", "https");
    assert_client("Forwarded: for=_hidden;proto=https\r\n", "127.0.0.1", "https");
    /* The older headers are what most proxies mean. */
    assert_client("Forwarded: for=6.6.6.6;proto=http\r\n" XFF
                  "203.0.113.7\r\nX-Forwarded-Proto: https\r\n",
                  "203.0.113.7", "https");
}

/* The upstream may know only one of the two. */
static void what_one_header_tells_the_other_tells_too(void **state)
{
    struct answer answer;
    (void)state;
    ask(gateway.port, "GET /head HTTP/1.1\r\nHost: inner\r\n" XFF "2001:db8::1\r\n\r\n",
        &answer);
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-for: 2001:db8::1, 127.0.0.1\r\n"));
    assert_non_null(strstr(
        answer.body, "\r\nforwarded: for=\"[2001:db8::1]\";host=\"inner\";proto=http, "
                     "for=127.0.0.1;host=\"inner\";proto=http\r\n"));
    answer_free(&answer);
    ask(gateway.port,
        "GET /head HTTP/1.1\r\nHost: inner\r\nForwarded: for=203.0.113.7\r\n\r\n", &answer);
    assert_non_null(strstr(answer.body, "\r\nx-forwarded-for: 203.0.113.7, 127.0.0.1\r\n"));
    assert_non_null(strstr(answer.body, "\r\nforwarded: for=203.0.113.7, "
                                        "for=127.0.0.1;host=\"inner\";proto=http\r\n"));
    answer_free(&answer);
}

static void an_id_that_is_not_sane_is_replaced(void **state)
{
    struct answer answer;
    (void)state;
    ask(gateway.port, "GET / HTTP/1.1\r\nHost: a\r\nX-Request-Id: a\"b\r\n\r\n", &answer);
    assert_memory_equal(header_of(&answer, "x-request-id"), "eu-1-", 5);
    answer_free(&answer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trusted_proxy_is_believed_and_added_to),
        cmocka_unit_test(without_a_word_from_it_the_proxy_is_the_client),
        cmocka_unit_test(however_much_a_client_invents_the_proxy_has_the_last_word),
        cmocka_unit_test(an_address_is_one_however_it_is_written),
        cmocka_unit_test(forwarded_is_believed_as_well),
        cmocka_unit_test(what_one_header_tells_the_other_tells_too),
        cmocka_unit_test(an_id_that_is_not_sane_is_replaced),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
