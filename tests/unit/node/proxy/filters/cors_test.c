/* CORS origin patterns and wildcards, as a browser would evaluate the responses. */
#include "tests/unit/node/proxy/fixture.h"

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

static void start_with(const char *cors)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: app}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: app, cors: %s}\n",
             (unsigned)upstream.port, cors);
    gateway_start(&gateway, yaml);
}

static void assert_origin(const char *origin, bool is_allowed)
{
    struct answer answer;
    char request[256];

    snprintf(request, sizeof request, "GET / HTTP/1.1\r\nHost: a\r\nOrigin: %s\r\n\r\n",
             origin);
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 200);
    assert_header(&answer, "access-control-allow-origin", is_allowed ? origin : NULL);
    answer_free(&answer);
}

static void a_wildcard_origin_matches_subdomains_only(void **state)
{
    (void)state;
    start_with("{origins: ['https://*.shop.example', 'http://*.dev.example:3000'], "
               "credentials: true}");
    assert_origin("https://a.shop.example", true);
    assert_origin("https://pr-7.eu.shop.example", true);
    assert_origin("http://a.dev.example:3000", true);
    assert_origin("https://shop.example", false);
    assert_origin("https://.shop.example", false);
    assert_origin("https://myshop.example", false);
    assert_origin("https://a.shop.example.other.example", false);
    assert_origin("https://other.example/.shop.example", false);
    assert_origin("https://*.shop.example", false);
    assert_origin("https://a.shop.example:8443", false);
    assert_origin("http://a.shop.example", false);
    assert_origin("http://a.dev.example", false);
    assert_origin("null", false);
    gateway_stop(&gateway);
}

static void a_configured_origin_matches_the_browsers_spelling(void **state)
{
    (void)state;
    start_with("{origins: ['https://Shop.Example:443', 'http://a.example:80', "
               "'http://b.example:443']}");
    assert_origin("https://shop.example", true);
    assert_origin("http://a.example", true);
    assert_origin("http://b.example:443", true);
    assert_origin("http://b.example", false);
    gateway_stop(&gateway);
}

static void a_star_allows_the_requested_method_and_headers(void **state)
{
    struct answer answer;
    (void)state;
    start_with("{origins: ['https://a.example'], methods: ['*'], headers: ['*'], "
               "credentials: true}");
    ask(gateway.port,
        "OPTIONS / HTTP/1.1\r\nHost: a\r\nOrigin: https://a.example\r\n"
        "Access-Control-Request-Method: PATCH\r\n"
        "Access-Control-Request-Headers: authorization,content-type\r\n\r\n",
        &answer);
    assert_int_equal(answer.status, 204);
    assert_header(&answer, "access-control-allow-methods", "PATCH");
    assert_header(&answer, "access-control-allow-headers", "authorization,content-type");
    assert_header(&answer, "vary",
                  "origin, access-control-request-method, access-control-request-headers");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void a_star_exposes_headers_by_name_with_credentials(void **state)
{
    struct answer answer;
    (void)state;
    start_with("{origins: ['https://a.example'], expose: ['*'], credentials: true}");
    ask(gateway.port, "GET / HTTP/1.1\r\nHost: a\r\nOrigin: https://a.example\r\n\r\n",
        &answer);
    assert_non_null(strstr(answer.head, ", x-upstream"));
    answer_free(&answer);
    ask(gateway.port, "GET / HTTP/1.1\r\nHost: a\r\nOrigin: https://b.example\r\n\r\n",
        &answer);
    assert_header(&answer, "access-control-expose-headers", NULL);
    answer_free(&answer);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wildcard_origin_matches_subdomains_only),
        cmocka_unit_test(a_configured_origin_matches_the_browsers_spelling),
        cmocka_unit_test(a_star_allows_the_requested_method_and_headers),
        cmocka_unit_test(a_star_exposes_headers_by_name_with_credentials),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
