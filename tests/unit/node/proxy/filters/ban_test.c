/* Which clients a worker reports as ban candidates. e2e/bans_test.sh covers the control
 * plane's part. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"

static struct gateway gateway;

/* A Route that answers 418, with this ban section. */
static const char *yaml_of(const char *ban)
{
    static char yaml[1024];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", trustedProxies: [127.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {respond: {status: 418}, ban: {%s}}\n",
             ban);
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    gateway_shared_counters = shared_counters_new();
    assert_non_null(gateway_shared_counters);
    gateway_start(&gateway, yaml_of("after: 1"));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    shared_counters_free(gateway_shared_counters);
    return 0;
}

static bool is_anybody_handed_over(void)
{
    struct ban_candidate strike;
    return failure_table_take(&gateway_shared_counters->failures, &strike);
}

/* One request from the client. It is recorded after the response and before the
 * connection closes. */
static bool is_one_too_many(const char *client)
{
    struct visitor visitor;
    struct answer answer;
    visitor_open(&visitor, gateway.port);
    write_text(
        visitor.fd,
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nX-Forwarded-For: %s\r\n\r\n",
        client);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 418);
    answer_free(&answer);
    assert_true(visitor_is_closed(&visitor));
    visitor_close(&visitor);
    return is_anybody_handed_over();
}

static void so_many_answers_of_the_named_statuses_are_too_many(void **state)
{
    (void)state;
    assert_false(is_one_too_many("192.0.2.1")); /* 418 is no failure by default */
    gateway_publish(&gateway, yaml_of("after: 3, status: [418]"), 2);
    assert_false(is_one_too_many("192.0.2.1"));
    assert_false(is_one_too_many("192.0.2.1"));
    assert_false(is_one_too_many("192.0.2.2"));
    assert_true(is_one_too_many("192.0.2.1"));
}

static void a_network_as_wide_as_the_prefix_says_is_one_client(void **state)
{
    (void)state;
    gateway_publish(&gateway, yaml_of("after: 2, status: [4xx], ipv6Prefix: 48"), 2);
    assert_false(is_one_too_many("2001:db8:1:1::1"));
    assert_false(is_one_too_many("2001:db8:2:1::1"));
    assert_true(is_one_too_many("2001:db8:1:2::1"));
}

/* Nothing listens at the Service's port. */
static void check_outage(const char *auth, int status)
{
    char yaml[1024];
    struct visitor visitor;
    struct answer answer;

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: down}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:1\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Jwks\nmetadata: {name: keys}\n"
             "spec: {issuer: \"https://id.example\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {service: down, %s ban: {after: 1, status: [4xx, 5xx]}}\n",
             auth);
    gateway_publish(&gateway, yaml, gateway.serves + 1);
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
                           "Authorization: Bearer eyJhbGciOiJSUzI1NiJ9.e30.AAAA\r\n\r\n");
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, status);
    answer_free(&answer);
    assert_true(visitor_is_closed(&visitor));
    visitor_close(&visitor);
    assert_false(is_anybody_handed_over());
}

static void an_outage_earns_no_strike(void **state)
{
    (void)state;
    check_outage("auth: {forward: {service: down}},", 403);
    check_outage("auth: {jwt: {jwks: keys}},", 401);
    check_outage("", 502);
}

static bool is_429_counted(const char *limit)
{
    char yaml[1024];
    struct visitor visitor;
    struct answer answer;

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {respond: {status: 200}, ban: {after: 1, status: [429]},\n"
             "  rateLimit: {rate: 1/1d, %s}}\n",
             limit);
    gateway_publish(&gateway, yaml, gateway.serves + 1);
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    visitor_read(&visitor, false, &answer);
    answer_free(&answer);
    write_text(visitor.fd, "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 429);
    answer_free(&answer);
    assert_true(visitor_is_closed(&visitor));
    visitor_close(&visitor);
    return is_anybody_handed_over();
}

static void a_429_counts_only_if_the_client_is_over_its_limit(void **state)
{
    (void)state;
    gateway_shared_counters->tokens.is_unattended = true;
    gateway_shared_counters->tokens.mode = TOKENS_LEASED;
    assert_false(is_429_counted("strict: true"));
    assert_true(is_429_counted("strict: false"));
}

static void failures_add_up_within_the_window(void **state)
{
    static const uint8_t client[4] = {192, 0, 2, 1};
    const uint64_t minute_ms = 60000;
    (void)state;
    struct runtime_config *runtime =
        gateway_compile(&gateway, yaml_of("after: 2, window: 1h"), 2);
    const struct ban_plan *ban =
        runtime_config_route_plan(runtime, SLICE("all"))->policy->bans;
    failure_table_add(&gateway_shared_counters->failures, ban, client, false,
                      100 * minute_ms);
    failure_table_add(&gateway_shared_counters->failures, ban, client, false,
                      161 * minute_ms);
    assert_false(is_anybody_handed_over());
    failure_table_add(&gateway_shared_counters->failures, ban, client, false,
                      191 * minute_ms);
    assert_true(is_anybody_handed_over());
    runtime_config_unref(runtime);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(so_many_answers_of_the_named_statuses_are_too_many),
        TEST(a_network_as_wide_as_the_prefix_says_is_one_client),
        TEST(failures_add_up_within_the_window),
        TEST(an_outage_earns_no_strike),
        TEST(a_429_counts_only_if_the_client_is_over_its_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
