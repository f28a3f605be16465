/* What an application learns about the URL that its client used, and how its redirects are
 * mapped back to that URL. */
#include "tests/unit/node/proxy/fixture.h"

#define TRUSTING ", trustedProxies: [127.0.0.0/8]"
#define STRIP    "match: {path: {prefix: /app}}, rewrite: {prefix: /"

static struct origin origin;
static struct gateway gateway;
static uint64_t revision = 1;

static void configure(const char *listener, const char *route)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {service: one, %s}\n",
             listener, (unsigned)origin.port, route);
    gateway_publish(&gateway, yaml, ++revision);
}

/* `value` NULL: the upstream does not get the header. Otherwise it gets it once. */
static void expect_upstream(const char *request, const char *name, const char *value)
{
    struct answer answer;
    char start[64], line[256];

    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 200);
    snprintf(start, sizeof start, "\r\n%s: ", name);
    snprintf(line, sizeof line, "%s%s\r\n", start, value == NULL ? "" : value);
    const char *found = strcasestr(answer.body, start);
    if (value == NULL ? found != NULL
                      : found == NULL || strncasecmp(found, line, strlen(line)) != 0 ||
                            strcasestr(found + 1, start) != NULL)
        fail_msg("wanted%sin\n%s", line, answer.body);
    answer_free(&answer);
}

#define REQUEST(path, headers) "GET " path " HTTP/1.1\r\n" headers "\r\n\r\n"
#define PORT(headers, port) \
    expect_upstream(REQUEST("/head", headers), "x-forwarded-port", port)

static void the_port_goes_with_the_scheme_and_the_host(void **state)
{
    (void)state;
    configure(TRUSTING, "");
    PORT("Host: a\r\nX-Forwarded-Proto: https", "443");
    PORT("Host: a\r\nX-Forwarded-Proto: https, http", "443");
    PORT("Host: a\r\nX-Forwarded-Proto: wss", "443");
    PORT("Host: a\r\nX-Forwarded-For: 192.0.2.1", "80");
    PORT("Host: a:8443\r\nX-Forwarded-Proto: https", "8443");
    PORT("Host: inner:81\r\nX-Forwarded-Host: a\r\nX-Forwarded-Proto: https", "443");
    PORT("Host: inner\r\nX-Forwarded-Host: [2001:db8::1]:444, inner", "444");
    PORT("Host: a:81\r\nX-Forwarded-Port: 445, 81", "445");
    PORT("Host: inner\r\nForwarded: host=\"a:446\";proto=https", "446");
    configure("", "");
    PORT("Host: a:8000\r\nX-Forwarded-Port: 1\r\nX-Forwarded-Host: b:2", "8000");
    PORT("Host: a\r\nX-Forwarded-Proto: https", "80");
}

static void the_proxy_protocol_gives_the_port_and_the_missing_host(void **state)
{
    (void)state;
    configure(TRUSTING ", proxyProtocol: v1", "");
    expect_upstream(
        "PROXY TCP4 192.0.2.1 192.0.2.2 5000 8443\r\n" REQUEST("/head", "Host: a"),
        "x-forwarded-port", "8443");
    expect_upstream(
        "PROXY TCP6 2001:db8::1 2001:db8::2 5000 81\r\nGET /head HTTP/1.0\r\n\r\n", "host",
        "[2001:db8::2]:81");
}

static void each_kind_of_forwarding_header_is_translated(void **state)
{
    (void)state;
    configure(TRUSTING ", forwarded: both", "");
    expect_upstream(REQUEST("/head", "Host: inner\r\nForwarded: for=192.0.2.1;host=a"),
                    "x-forwarded-host", "a");
    expect_upstream(
        REQUEST("/head", "Host: a\r\nX-Forwarded-For: 192.0.2.1\r\nForwarded: host=forged"),
        "x-forwarded-host", "a");
    expect_upstream(REQUEST("/head", "Host: a\r\nX-Real-IP: 192.0.2.1"), "x-forwarded-for",
                    "192.0.2.1, 127.0.0.1");
    expect_upstream(REQUEST("/head", "Host: a;proto=https;b"), "forwarded",
                    "for=127.0.0.1;proto=http");
}

static void a_stripped_prefix_follows_that_of_a_trusted_proxy(void **state)
{
    static const char request[] =
        REQUEST("/app/head", "Host: a\r\nX-Forwarded-Prefix: /outer/");
    (void)state;
    configure("", STRIP "}");
    expect_upstream(request, "x-forwarded-prefix", "/app");
    configure(TRUSTING, STRIP "}");
    expect_upstream(request, "x-forwarded-prefix", "/outer/app");
    configure("", "match: {path: {prefix: /app/head/}}, rewrite: {prefix: /head}");
    expect_upstream(REQUEST("/app/head/", "Host: a"), "x-forwarded-prefix", "/app");
    configure("", STRIP "head}");
    expect_upstream(request, "x-forwarded-prefix", NULL);
    configure("", STRIP "}, headers: {request: {remove: [x-forwarded-prefix]}}");
    expect_upstream(request, "x-forwarded-prefix", NULL);
}

static void http_1_0_without_host_gets_the_address_that_it_connected_to(void **state)
{
    char host[32];
    (void)state;
    snprintf(host, sizeof host, "127.0.0.1:%u", (unsigned)gateway.port);
    configure("", "");
    expect_upstream("OPTIONS /head HTTP/1.0\r\n\r\n", "host", host);
    configure("", "match: {hosts: [127.0.0.1]}");
    assert_int_equal(ask_status(gateway.port, "GET /head HTTP/1.0\r\n\r\n"), 404);
}

/* The upstream responds with `name: sent`, and the client must get `name: wanted`. */
static void expect_mapped(const char *headers, const char *name, const char *sent,
                          const char *wanted)
{
    struct answer answer;
    char request[512];

    snprintf(request, sizeof request,
             "GET /app/reflect HTTP/1.1\r\nHost: a.example\r\n%sReflect: %s: %s\r\n\r\n",
             headers, name, sent);
    ask(gateway.port, request, &answer);
    assert_non_null(header_of(&answer, name));
    assert_string_equal(header_of(&answer, name), wanted);
    answer_free(&answer);
}

#define LOCATION(sent, wanted) expect_mapped("", "location", sent, wanted)

static void redirects_are_mapped_back_to_the_url_of_the_client(void **state)
{
    char own[64];
    (void)state;
    configure("", STRIP "}");
    LOCATION("/login", "/login");
    configure(TRUSTING, STRIP ", host: inner, location: true}");
    LOCATION("/login?next=/a#b", "/app/login?next=/a#b");
    LOCATION("login", "login");
    LOCATION("http://INNER:80/a", "http://a.example/app/a");
    LOCATION("//inner", "http://a.example/app");
    LOCATION("https://a.example/a", "https://a.example/app/a");
    LOCATION("https://sso.example/a", "https://sso.example/a");
    LOCATION("http://inner@sso.example/", "http://inner@sso.example/");
    LOCATION("http://a.example:1/a", "http://a.example:1/a");
    snprintf(own, sizeof own, "http://127.0.0.1:%u/a", (unsigned)origin.port);
    LOCATION(own, "http://a.example/app/a");
    snprintf(own, sizeof own, "http://inner:%u/a", (unsigned)origin.port);
    LOCATION(own, "http://a.example/app/a");
    expect_mapped("", "content-location", "/a.json", "/app/a.json");
    expect_mapped("", "refresh", "5; URL='/a'", "5; URL='/app/a'");
    expect_mapped("X-Forwarded-Proto: https\r\nX-Forwarded-Port: 8443\r\n"
                  "X-Forwarded-Prefix: /outer\r\n",
                  "location", "http://inner/a", "https://a.example:8443/outer/app/a");
}

static void only_whole_segments_of_the_upstream_prefix_are_mapped(void **state)
{
    (void)state;
    configure("", "rewrite: {prefix: /reflect, location: true}");
    LOCATION("/reflect/a", "/a");
    LOCATION("/reflect?a", "/?a");
    LOCATION("/reflection", "/reflection");
    LOCATION("/reflect//b.example", "/.//b.example");
    LOCATION("http://a.example/reflect;@b.example", "http://a.example/;@b.example");
    LOCATION("http://a.example/reflect'@b.example", "http://a.example/'@b.example");
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    gateway_start(&gateway, plain_yaml(origin.port));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&origin);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_port_goes_with_the_scheme_and_the_host),
        cmocka_unit_test(the_proxy_protocol_gives_the_port_and_the_missing_host),
        cmocka_unit_test(each_kind_of_forwarding_header_is_translated),
        cmocka_unit_test(a_stripped_prefix_follows_that_of_a_trusted_proxy),
        cmocka_unit_test(http_1_0_without_host_gets_the_address_that_it_connected_to),
        cmocka_unit_test(redirects_are_mapped_back_to_the_url_of_the_client),
        cmocka_unit_test(only_whole_segments_of_the_upstream_prefix_are_mapped),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
