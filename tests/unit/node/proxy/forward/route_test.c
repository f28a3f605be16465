/* Which requests a Route matches and where it sends them, from its YAML to what a client
 * sees. Precedence is tested in runtime_config/router/router_test.c. */
#include "tests/unit/node/proxy/fixture.h"

static struct origin one, two;
static struct gateway gateway;
static uint64_t revision;

#define HTTP "bind: \"127.0.0.1:8080\""
#define ROUTE(name, spec) \
    "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: " name "}\nspec: {" spec "}\n"

static const char *yaml_of(const char *listener, const char *routes)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\nspec: {%s}\n---\n"
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: other}\nspec: {bind: "
             "\"127.0.0.1:8081\"}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: two}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n%s",
             listener, (unsigned)one.port, (unsigned)two.port, routes);
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&one, "one");
    origin_start(&two, "two");
    gateway_start(&gateway, yaml_of(HTTP, ""));
    revision = 1;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&one);
    origin_stop(&two);
    return 0;
}

static void serve(const char *routes)
{
    gateway_publish(&gateway, yaml_of(HTTP, routes), ++revision);
}

#define MATCH(fields) ROUTE("it", "match: {" fields "}, respond: {status: 204}")
#define AT(host)      "GET / HTTP/1.1\r\nHost: " host "\r\n\r\n"
#define WITH(line)    "GET / HTTP/1.1\r\nHost: a\r\n" line "\r\n\r\n"

static bool takes(const char *request)
{
    const int status = ask_status(gateway.port, request);
    assert_true(status == 204 || status == 404);
    return status == 204;
}

static void a_route_goes_by_the_host(void **state)
{
    (void)state;
    serve(MATCH("hosts: [a.example, '*.b.example']"));
    assert_true(takes(AT("a.example")));
    assert_true(takes(AT("x.b.example")));
    assert_false(takes(AT("c.example")));
}

static void a_route_goes_by_the_path(void **state)
{
    (void)state;
    serve(MATCH("path: {exact: /a}"));
    assert_true(takes(GET("/a")));
    assert_false(takes(GET("/a/b")));
    serve(MATCH("path: {prefix: /a}"));
    assert_true(takes(GET("/a/b")));
    assert_false(takes(GET("/b")));
    serve(MATCH("path: {regex: '^/[0-9]+$'}"));
    assert_true(takes(GET("/12")));
    assert_false(takes(GET("/12a")));
}

static void a_route_goes_by_the_method(void **state)
{
    (void)state;
    serve(MATCH("methods: [DELETE]"));
    assert_true(takes("DELETE / HTTP/1.1\r\nHost: a\r\n\r\n"));
    assert_int_equal(ask_status(gateway.port, GET("/")), 405);
}

static void a_route_goes_by_headers(void **state)
{
    (void)state;
    serve(MATCH("headers: [{name: x-a, exact: beta}]"));
    assert_true(takes(WITH("X-A: beta")));
    assert_false(takes(WITH("X-A: beta-2")));
    assert_false(takes(WITH("X-B: beta")));
    serve(MATCH("headers: [{name: x-a, prefix: beta}]"));
    assert_true(takes(WITH("X-A: beta-2")));
    assert_false(takes(WITH("X-A: no-beta")));
    serve(MATCH("headers: [{name: x-a, regex: '^[0-9]+$'}]"));
    assert_true(takes(WITH("X-A: 12")));
    assert_false(takes(WITH("X-A: 12a")));
    serve(MATCH("headers: [{name: x-a, present: true}, {name: x-b, present: false}]"));
    assert_true(takes(WITH("X-A: 1")));
    assert_false(takes(WITH("X-A: 1\r\nX-B: 1")));
    assert_false(takes(GET("/")));
}

static void a_route_goes_by_the_query(void **state)
{
    (void)state;
    serve(MATCH("query: [{name: a, exact: beta}]"));
    assert_true(takes(GET("/?b=1&a=beta")));
    assert_false(takes(GET("/?a=beta-2")));
    assert_false(takes(GET("/?b=beta")));
    serve(MATCH("query: [{name: a, present: true}, {name: b, present: false}]"));
    assert_true(takes(GET("/?a=1")));
    assert_false(takes(GET("/?a=1&b=1")));
    assert_false(takes(GET("/")));
}

static void a_route_goes_by_the_listener(void **state)
{
    (void)state;
    serve(MATCH("listeners: [http]"));
    assert_true(takes(GET("/")));
    serve(MATCH("listeners: [other]"));
    assert_false(takes(GET("/")));
}

static void assert_answered_by(const char *request, const char *upstream)
{
    struct answer answer;
    ask(gateway.port, request, &answer);
    assert_header(&answer, "x-upstream", upstream);
    answer_free(&answer);
}

static void a_request_goes_to_the_service_of_its_route(void **state)
{
    (void)state;
    serve(ROUTE("all", "service: one")
              ROUTE("narrow", "match: {path: {exact: /a}}, service: two"));
    assert_answered_by(GET("/"), "one");
    assert_answered_by(GET("/a"), "two");
}

static void priority_outranks_the_better_match(void **state)
{
    (void)state;
    serve(ROUTE("all", "priority: 1, service: one")
              ROUTE("narrow", "match: {path: {exact: /a}}, service: two"));
    assert_answered_by(GET("/a"), "one");
}

static void a_redirect_changes_each_part_that_it_names(void **state)
{
    struct answer answer;
    (void)state;
    serve(ROUTE(
        "it",
        "redirect: {status: 303, scheme: https, host: b.example, port: 8443, path: /new}"));
    ask(gateway.port, GET("/old?a=1"), &answer);
    assert_int_equal(answer.status, 303);
    assert_header(&answer, "location", "https://b.example:8443/new?a=1");
    answer_free(&answer);
}

static void assert_redirected(const char *request, const char *location)
{
    struct answer answer;

    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 308);
    assert_header(&answer, "location", location);
    answer_free(&answer);
}

static void an_https_redirect_outranks_routes_for_its_hosts(void **state)
{
    (void)state;
    gateway_publish(&gateway,
                    yaml_of(HTTP ", httpsRedirects: [{hosts: ['*.example'], except: "
                                 "[plain.example], port: 8443}]",
                            ROUTE("all", "priority: 1000, service: one")),
                    ++revision);
    assert_redirected("GET /x/../y?z HTTP/1.1\r\nHost: a.example:80\r\n\r\n",
                      "https://a.example:8443/x/../y?z");
    assert_answered_by(AT("plain.example"), "one");
    assert_answered_by(AT("other.test"), "one");
}

static void an_https_redirect_uses_the_port_of_its_target_listener(void **state)
{
    (void)state;
    gateway_publish(
        &gateway,
        yaml_of(HTTP ", httpsRedirects: [{listener: secure}]",
                "---\napiVersion: gw/v1\nkind: Listener\nmetadata: {name: secure}\n"
                "spec: {bind: '127.0.0.1:9443', mode: tls-passthrough}\n"),
        ++revision);
    assert_redirected(AT("a.example"), "https://a.example:9443/");
}

static void a_listener_of_mode_tcp_asks_no_route_and_has_its_own_service(void **state)
{
    struct answer answer;
    (void)state;
    gateway_publish(&gateway,
                    yaml_of(HTTP ", mode: tcp, service: two", ROUTE("all", "service: one")),
                    ++revision);
    ask(gateway.port, GET("/head"), &answer);
    assert_header(&answer, "x-upstream", "two");
    assert_string_equal(answer.body, GET("/head")); /* as it was sent */
    answer_free(&answer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_route_goes_by_the_host),
        cmocka_unit_test(a_route_goes_by_the_path),
        cmocka_unit_test(a_route_goes_by_the_method),
        cmocka_unit_test(a_route_goes_by_headers),
        cmocka_unit_test(a_route_goes_by_the_query),
        cmocka_unit_test(a_route_goes_by_the_listener),
        cmocka_unit_test(a_request_goes_to_the_service_of_its_route),
        cmocka_unit_test(priority_outranks_the_better_match),
        cmocka_unit_test(a_redirect_changes_each_part_that_it_names),
        cmocka_unit_test(an_https_redirect_outranks_routes_for_its_hosts),
        cmocka_unit_test(an_https_redirect_uses_the_port_of_its_target_listener),
        cmocka_unit_test(a_listener_of_mode_tcp_asks_no_route_and_has_its_own_service),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
