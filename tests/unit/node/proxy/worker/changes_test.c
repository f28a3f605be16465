/* Headers that the configuration sets, adds or removes. A set header appears once and a
 * removed one not at all, even if the gateway itself generates it. */
#include "tests/unit/node/proxy/fixture.h"

static struct origin origin;
static struct gateway gateway;

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    return 0;
}

/* With a policy of the Listener's before that of the Route. */
static void begin(const char *listener, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Policy\nmetadata: {name: first}\n"
             "spec: {headers: %s}\n---\n"
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], policies: [first], "
             "forwarded: both}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one, headers: %s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: own}\n"
             "spec: {match: {path: {prefix: /own}}, headers: %s, respond: {status: 200, "
             "headers: {content-type: text/plain}, body: {inline: own}}}\n",
             listener, (unsigned)origin.port, route, route);
    gateway_start(&gateway, yaml);
}

/* How many header lines of that name. */
static unsigned lines_of(const char *head, const char *name)
{
    char line[64];
    unsigned count = 0;
    snprintf(line, sizeof line, "\r\n%s:", name);
    for (const char *at = head; (at = strcasestr(at, line)) != NULL; at += 2)
        count++;
    return count;
}

static void assert_one(const char *head, const char *name, const char *value)
{
    char line[128];
    snprintf(line, sizeof line, "\r\n%s: %s\r\n", name, value);
    assert_non_null(strstr(head, line));
    assert_int_equal(lines_of(head, name), 1);
}

static void what_the_gateway_tells_upstreams_can_be_changed(void **state)
{
    struct answer answer;
    (void)state;
    begin("{}",
          "{request: {set: {x-forwarded-proto: https, x-forwarded-host: shop.example, "
          "x-request-id: mine}, remove: [x-forwarded-for, x-forwarded-port, "
          "forwarded, via]}}");
    ask(gateway.port, GET("/head"), &answer);
    assert_int_equal(answer.status, 200);
    assert_one(answer.body, "x-forwarded-proto", "https");
    assert_one(answer.body, "x-forwarded-host", "shop.example");
    assert_one(answer.body, "x-request-id", "mine");
    assert_int_equal(lines_of(answer.body, "x-forwarded-for"), 0);
    assert_int_equal(lines_of(answer.body, "x-forwarded-port"), 0);
    assert_int_equal(lines_of(answer.body, "forwarded"), 0);
    assert_int_equal(lines_of(answer.body, "via"), 0);
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void so_can_what_it_tells_clients(void **state)
{
    static const char *const paths[] = {GET("/head"), GET("/own"), GET("/bad")};
    struct answer answer;
    (void)state;
    begin("{}", "{response: {set: {date: today, content-type: text/x-mine}, remove: "
                "[x-request-id]}}");
    for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        ask(gateway.port, paths[i], &answer);
        assert_one(answer.head, "date", "today");
        /* A problem stays one: its body is not what the policy speaks of. */
        assert_one(answer.head, "content-type",
                   answer.status == 200 ? "text/x-mine" : "application/problem+json");
        assert_int_equal(lines_of(answer.head, "x-request-id"), 0);
        answer_free(&answer);
    }
    gateway_stop(&gateway);
}

static void the_later_section_has_the_last_word(void **state)
{
    struct answer answer;
    (void)state;
    begin("{request: {set: {x-a: first, x-b: first, x-c: first}, add: {x-d: first}}, "
          "response: {set: {x-a: first, x-b: first}}}",
          "{request: {set: {x-a: second, x-d: second}, remove: [x-b], add: {x-c: second}}, "
          "response: {set: {x-a: second}, remove: [x-b]}}");
    ask(gateway.port, GET("/head"), &answer);
    assert_one(answer.body, "x-a", "second");
    assert_int_equal(lines_of(answer.body, "x-b"), 0);
    assert_int_equal(lines_of(answer.body, "x-c"), 2);
    assert_one(answer.body, "x-d", "second");
    assert_one(answer.head, "x-a", "second");
    assert_int_equal(lines_of(answer.head, "x-b"), 0);
    answer_free(&answer);
    gateway_stop(&gateway);
}

/* With two such headers, browsers would reject the response. */
static void what_cors_says_is_said_once(void **state)
{
    struct answer answer;
    (void)state;
    begin("{response: {set: {access-control-allow-origin: \"*\"}}}",
          "{}, cors: {origins: [\"https://shop.example\"]}");
    ask(gateway.port,
        "GET /head HTTP/1.1\r\nHost: a\r\nOrigin: https://shop.example\r\n\r\n", &answer);
    assert_one(answer.head, "access-control-allow-origin", "https://shop.example");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void what_is_added_to_a_response_stands_beside_the_upstream_s(void **state)
{
    struct answer answer;
    (void)state;
    begin("{}", "{response: {add: {x-upstream: more}}}");
    ask(gateway.port, GET("/head"), &answer);
    assert_non_null(strstr(answer.head, "\r\nx-upstream: one\r\n"));
    assert_non_null(strstr(answer.head, "\r\nx-upstream: more\r\n"));
    answer_free(&answer);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_the_gateway_tells_upstreams_can_be_changed),
        cmocka_unit_test(so_can_what_it_tells_clients),
        cmocka_unit_test(the_later_section_has_the_last_word),
        cmocka_unit_test(what_cors_says_is_said_once),
        cmocka_unit_test(what_is_added_to_a_response_stands_beside_the_upstream_s),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
