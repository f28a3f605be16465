/* Rate limits in the proxy: admitted requests, response headers, and which requests
 * share a counter. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"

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

/* Of hours, so that no rate interferes. */
static const char *yaml_of(const char *more, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], "
             "trustedProxies: [127.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n%s"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
             (unsigned)origin.port, more, route);
    return yaml;
}

#define FROM(ip) "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: " ip "\r\n\r\n"

static void requests_above_the_limit_are_refused_and_told_when(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", "  rateLimit: {rate: 2/1h, scope: node}\n"));
    ask(gateway.port, FROM("10.0.0.1"), &answer);
    assert_int_equal(answer.status, 200);
    assert_header(&answer, "ratelimit-limit", "2");
    assert_header(&answer, "ratelimit-remaining", "1");
    assert_header(&answer, "ratelimit-reset", "1800");
    answer_free(&answer);
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.1")), 200);
    unsigned before = origin.requests;
    ask(gateway.port, FROM("10.0.0.1"), &answer);
    assert_int_equal(answer.status, 429);
    assert_header(&answer, "gw-reason", "rate_limited");
    assert_header(&answer, "ratelimit-remaining", "0");
    assert_in_range(atoi(header_of(&answer, "retry-after")), 1790, 1800);
    answer_free(&answer);
    assert_int_equal(origin.requests, before);
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.2")), 200);
    gateway_stop(&gateway);
}

static void a_client_of_ipv6_is_its_network(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", "  rateLimit: {rate: 1/1h, scope: node}\n"));
    assert_int_equal(ask_status(gateway.port, FROM("2001:db8:0:1::1")), 200);
    assert_int_equal(ask_status(gateway.port, FROM("2001:db8:0:1:ffff::2")), 429);
    assert_int_equal(ask_status(gateway.port, FROM("2001:db8:0:2::1")), 200);
    gateway_stop(&gateway);
}

#define WITH(key) "GET / HTTP/1.1\r\nHost: a\r\nx-key: " key "\r\n\r\n"

static void clients_are_told_apart_by_a_header(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", "  rateLimit: {rate: 1/1h, scope: node, "
                                        "key: header, header: X-Key}\n"));
    assert_int_equal(ask_status(gateway.port, WITH("a")), 200);
    assert_int_equal(ask_status(gateway.port, WITH("a")), 429);
    assert_int_equal(ask_status(gateway.port, WITH("b")), 200);
    /* A client that names another's address does not use up that address's limit. */
    assert_int_equal(ask_status(gateway.port, WITH("203.0.113.7")), 200);
    assert_int_equal(ask_status(gateway.port, FROM("203.0.113.7")), 200);
    /* Leaving it out is no way around. */
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/")), 429);
    gateway_stop(&gateway);
}

static void a_policy_counts_over_the_routes_that_name_it(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("apiVersion: gw/v1\nkind: Policy\nmetadata: {name: fair}\n"
                          "spec: {rateLimit: {rate: 2/1h, scope: node}}\n---\n"
                          "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: c}\n"
                          "spec: {defaults: {policies: [fair]}}\n---\n"
                          "apiVersion: gw/v1\nkind: Route\nmetadata: {name: other}\n"
                          "spec: {match: {path: {prefix: /other}}, service: one}\n---\n",
                          "  policies: [fair]\n")); /* twice, counted once */
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/other")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/")), 429);
    assert_int_equal(ask_status(gateway.port, GET("/other")), 429);
    gateway_stop(&gateway);
}

static void a_request_that_one_limit_refuses_costs_none_of_the_others(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("apiVersion: gw/v1\nkind: Policy\nmetadata: {name: wide}\n"
                          "spec: {rateLimit: {rate: 3/1h, scope: node, key: route}}\n---\n",
                          "  policies: [wide]\n  rateLimit: {rate: 1/1h, scope: node}\n"));
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.1")), 200);
    for (int i = 0; i < 5; i++)
        assert_int_equal(ask_status(gateway.port, FROM("10.0.0.1")), 429);
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.2")), 200);
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.3")), 200);
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.4")), 429); /* the route's */
    gateway_stop(&gateway);
}

static void a_dry_run_only_counts(void **state)
{
    struct buffer page;
    (void)state;
    gateway_start(&gateway, yaml_of("", "  rateLimit: {rate: 1/1h, scope: node, "
                                        "mode: dry-run}\n"));
    for (int i = 0; i < 3; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    buffer_init(&page, 0);
    metrics_render(gateway.metrics, &page);
    struct slice text = buffer_slice(&page);
    assert_true(slice_find(text, SLICE("gw_rate_limit_decisions_total{policy=\"Route/"
                                       "all\",result=\"would_refuse\"} 2\n")) != SIZE_MAX);
    assert_true(slice_find(text, SLICE("result=\"admitted\"} 1\n")) != SIZE_MAX);
    buffer_deinit(&page);
    gateway_stop(&gateway);
}

static void counts_outlive_a_change_of_the_configuration(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", "  rateLimit: {rate: 2/1h, scope: node}\n"));
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_publish(&gateway,
                    yaml_of("", "  rateLimit: {rate: 2/1h, burst: 3, scope: node}\n"), 2);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/")), 429);
    gateway_stop(&gateway);
}

static void a_limit_is_the_node_s_whichever_worker_is_asked(void **state)
{
    static struct gateway other;
    const char *yaml = yaml_of("", "  rateLimit: {rate: 6/1h, scope: node}\n");
    (void)state;
    gateway_workers = 2;
    gateway_shared_counters = shared_counters_new();
    gateway_start(&gateway, yaml);
    gateway_start(&other, yaml);
    /* A client with one connection reaches one worker, and still gets its whole limit. */
    for (int i = 0; i < 4; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    for (int i = 0; i < 2; i++)
        assert_int_equal(ask_status(other.port, GET("/")), 200);
    assert_int_equal(ask_status(other.port, GET("/")), 429);
    assert_int_equal(ask_status(gateway.port, GET("/")), 429);
    gateway_stop(&gateway);
    gateway_stop(&other);
    shared_counters_free(gateway_shared_counters);
    gateway_shared_counters = NULL;
    gateway_workers = 0;
}

static void begin_call(struct visitor *visitor)
{
    visitor_open(visitor, gateway.port);
    write_text(visitor->fd, "GET /hang HTTP/1.1\r\nHost: a\r\n"
                            "X-Forwarded-For: 10.0.0.1\r\n\r\n");
}

static void give_up_call(struct visitor *visitor)
{
    reset_connection(visitor->fd); /* else it may only have ended its side */
    visitor_close(visitor);
}

static void a_client_has_so_many_requests_at_once(void **state)
{
    struct visitor first, second;
    struct answer answer;
    (void)state;
    gateway_workers = 4;
    gateway_start(&gateway,
                  yaml_of("apiVersion: gw/v1\nkind: Policy\nmetadata: {name: few}\n"
                          "spec: {inFlight: {max: 2}}\n---\n",
                          "  policies: [few, few]\n  inFlight: {max: 3, key: route}\n"));
    unsigned before = origin.requests;
    begin_call(&first);
    begin_call(&second);
    eventually(origin.requests == before + 2);
    ask(gateway.port, FROM("10.0.0.1"), &answer);
    assert_int_equal(answer.status, 429);
    assert_header(&answer, "gw-reason", "in_flight_limit");
    answer_free(&answer);
    /* What was refused left no trace: the third place of the route is free. */
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.2")), 200);
    give_up_call(&first);
    give_up_call(&second);
    eventually(ask_status(gateway.port, FROM("10.0.0.1")) == 200);
    gateway_stop(&gateway);
    gateway_workers = 0;
}

static void what_is_refused_for_another_reason_costs_no_rate(void **state)
{
    struct visitor first;
    (void)state;
    gateway_start(&gateway, yaml_of("", "  rateLimit: {rate: 3/1h, scope: node}\n"
                                        "  inFlight: {max: 1}\n"
                                        "  maintenance: {enabled: true}\n"));
    for (int i = 0; i < 4; i++)
        assert_int_equal(ask_status(gateway.port, FROM("10.0.0.1")), 503);
    gateway_publish(&gateway,
                    yaml_of("", "  rateLimit: {rate: 3/1h, scope: node}\n"
                                "  inFlight: {max: 1}\n"),
                    2);
    unsigned before = origin.requests;
    begin_call(&first);
    eventually(origin.requests > before);
    for (int i = 0; i < 4; i++) {
        struct answer answer;
        ask(gateway.port, FROM("10.0.0.1"), &answer);
        assert_header(&answer, "gw-reason", "in_flight_limit");
        answer_free(&answer);
    }
    give_up_call(&first);
    eventually(ask_status(gateway.port, FROM("10.0.0.1")) == 200);
    assert_int_equal(ask_status(gateway.port, FROM("10.0.0.1")), 200);
    gateway_stop(&gateway);
}

static void requests_at_once_are_counted_by_a_header(void **state)
{
    struct visitor first;
    (void)state;
    gateway_start(&gateway,
                  yaml_of("", "  inFlight: {max: 1, key: header, header: x-key}\n"));
    unsigned before = origin.requests;
    visitor_open(&first, gateway.port);
    write_text(first.fd, "GET /hang HTTP/1.1\r\nHost: a\r\nx-key: a\r\n\r\n");
    eventually(origin.requests > before);
    assert_int_equal(ask_status(gateway.port, WITH("a")), 429);
    assert_int_equal(ask_status(gateway.port, WITH("b")), 200);
    give_up_call(&first);
    gateway_stop(&gateway);
}

static void as_many_pass_at_once_as_the_burst_says(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("", "  rateLimit: {rate: 1/1h, burst: 3, scope: node}\n"));
    for (int i = 0; i < 4; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), i < 3 ? 200 : 429);
    gateway_stop(&gateway);
}

#define LIMITED(name, fields)                                \
    "apiVersion: gw/v1\nkind: Route\nmetadata: {name: " name \
    "}\nspec: {match: {path: {prefix: /" name                \
    "}}, service: one, rateLimit: {rate: 100/1m, " fields "}}\n---\n"

/* A node of a cluster of three, in which no other node answers. */
static void begin_without_peers(void)
{
    gateway_shared_counters = shared_counters_new();
    assert_non_null(gateway_shared_counters);
    gateway_shared_counters->usage.nodes = 3;
    gateway_shared_counters->tokens.mode = TOKENS_PARTS;
    gateway_shared_counters->quotas.floor = gateway_shared_counters->quotas.regional =
        QUOTA_WHOLE;
    gateway_start(&gateway,
                  yaml_of(LIMITED("node", "scope: node") LIMITED("region", "scope: region")
                              LIMITED("cluster", "scope: cluster")
                                  LIMITED("strict", "strict: true"),
                          ""));
}

static void end_without_peers(void)
{
    gateway_stop(&gateway);
    shared_counters_free(gateway_shared_counters);
    gateway_shared_counters = NULL;
}

/* Returns the scope in which the request's usage is reported. */
static enum usage_scope reported_scope(const char *request)
{
    enum usage_scope scope = USAGE_NODE;
    struct usage_item item;

    assert_int_equal(ask_status(gateway.port, request), 200);
    usage_table_next(&gateway_shared_counters->usage, &item, &scope);
    return scope;
}

static void the_scope_selects_the_nodes_that_share_a_limit(void **state)
{
    (void)state;
    begin_without_peers();
    assert_int_equal(reported_scope(GET("/node")), USAGE_NODE);
    assert_int_equal(reported_scope(GET("/region")), USAGE_REGION);
    assert_int_equal(reported_scope(GET("/cluster")), USAGE_CLUSTER);
    end_without_peers();
}

static void of_a_strict_limit_nothing_passes_without_a_grant(void **state)
{
    (void)state;
    begin_without_peers();
    assert_int_equal(ask_status(gateway.port, GET("/strict")), 429);
    assert_int_equal(ask_status(gateway.port, GET("/cluster")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/strict")), 429);
    end_without_peers();
}

/* The SHA-256 is that of "first-key". */
#define METERED(quota)                                                                  \
    "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\nspec:\n  quota: {" quota \
    "}\n  apiKeys: [{id: a, sha256: "                                                   \
    "9e24b55356ef2a121ab5fd1a3ee8a3c9191e837f3853e399a369e9044ff183f7}]\n---\n"
#define ANN "GET / HTTP/1.1\r\nHost: a\r\nx-api-key: first-key\r\n\r\n"

static long refused_for_s(const char *reason)
{
    struct answer answer;

    ask(gateway.port, ANN, &answer);
    assert_int_equal(answer.status, 429);
    assert_header(&answer, "gw-reason", reason);
    const long seconds = atol(header_of(&answer, "retry-after"));
    answer_free(&answer);
    return seconds;
}

static void a_consumer_s_quota_lasts_until_its_period_ends(void **state)
{
    const char *const open = "  auth: {apiKey: {}}\n";
    const char *const limited = "  auth: {apiKey: {}}\n  rateLimit: {rate: 1/1h}\n";

    (void)state;
    /* Not across midnight in UTC, or at 18:30 UTC in Kolkata. */
    eventually(time(NULL) % 1800 < 1797);
    gateway_start(&gateway, yaml_of(METERED("limit: 2, per: day"), limited));
    assert_int_equal(ask_status(gateway.port, ANN), 200);
    refused_for_s("rate_limited"); /* and uses none of the quota */
    gateway_publish(&gateway, yaml_of(METERED("limit: 2, per: day"), open), 2);
    assert_int_equal(ask_status(gateway.port, ANN), 200);
    assert_in_range((refused_for_s("quota_exceeded") + time(NULL) + 5) % 86400, 0, 10);
    gateway_publish(&gateway, yaml_of(METERED("limit: 3, per: month"), open), 3);
    assert_int_equal(ask_status(gateway.port, ANN), 200);
    const time_t end = refused_for_s("quota_exceeded") + time(NULL) + 5;
    assert_int_equal(gmtime(&end)->tm_mday, 1);
    gateway_stop(&gateway);

    gateway_start(&gateway,
                  yaml_of(METERED("limit: 1, per: day, timeZone: Asia/Kolkata"), open));
    assert_int_equal(ask_status(gateway.port, ANN), 200);
    assert_in_range((refused_for_s("quota_exceeded") + time(NULL) + 19805) % 86400, 0, 10);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_above_the_limit_are_refused_and_told_when),
        cmocka_unit_test(a_client_of_ipv6_is_its_network),
        cmocka_unit_test(clients_are_told_apart_by_a_header),
        cmocka_unit_test(a_policy_counts_over_the_routes_that_name_it),
        cmocka_unit_test(a_request_that_one_limit_refuses_costs_none_of_the_others),
        cmocka_unit_test(a_dry_run_only_counts),
        cmocka_unit_test(counts_outlive_a_change_of_the_configuration),
        cmocka_unit_test(a_limit_is_the_node_s_whichever_worker_is_asked),
        cmocka_unit_test(a_client_has_so_many_requests_at_once),
        cmocka_unit_test(what_is_refused_for_another_reason_costs_no_rate),
        cmocka_unit_test(requests_at_once_are_counted_by_a_header),
        cmocka_unit_test(as_many_pass_at_once_as_the_burst_says),
        cmocka_unit_test(the_scope_selects_the_nodes_that_share_a_limit),
        cmocka_unit_test(of_a_strict_limit_nothing_passes_without_a_grant),
        cmocka_unit_test(a_consumer_s_quota_lasts_until_its_period_ends),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
