/* No request gets past a Route or a rule by exhausting a regex, by another spelling, or
 * through a Route that weakens a mandatory Policy. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/one_origin.h"

#define DOC(kind, name, spec)                                                              \
    "---\napiVersion: gw/v1\nkind: " kind "\nmetadata: {name: " name "}\nspec: {" spec "}" \
    "\n"
#define PROXY(name, spec) DOC("Route", name, "service: one, " spec)
#define BLOCK(name, match) \
    DOC("Route", name, "priority: 1, respond: {status: 403}, match: {" match "}")
#define ALL            PROXY("all", "priority: 0")
#define LISTENER(spec) DOC("Listener", "http", "bind: '127.0.0.1:8080', " spec)
#define PLAIN          LISTENER("limits: {targetBytes: 64KiB, headerBytes: 100KiB}")
#define KEY            "X-Api-Key: first-key\r\n"
#define CONSUMER                     \
    DOC("Consumer", "ann",           \
        "apiKeys: [{id: a, sha256: " \
        "9e24b55356ef2a121ab5fd1a3ee8a3c9191e837f3853e399a369e9044ff183f7}]")

static struct gateway gateway;
static struct answer answer; /* the last one */

static const char *with_service(const char *objects)
{
    static char yaml[8192];

    snprintf(yaml, sizeof yaml,
             DOC("Service", "one", "endpoints: [{name: a, address: '127.0.0.1:%u'}]") "%s",
             (unsigned)origin.port, objects);
    return yaml;
}

static void serve(const char *objects)
{
    gateway_publish(&gateway, with_service(objects), gateway.serves + 1);
}

static int set_up(void **state)
{
    (void)state;
    gateway_shared_counters = shared_counters_new();
    gateway_start(&gateway, with_service(PLAIN));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    answer_free(&answer);
    answer = (struct answer){0};
    gateway_stop(&gateway);
    shared_counters_free(gateway_shared_counters);
    return 0;
}

/* Returns the status once the gateway has closed the connection. */
static int send_with(const char *method, const char *target, const char *headers)
{
    static char request[1 << 17];
    struct visitor visitor;

    const int size = snprintf(request, sizeof request,
                              "%s %s HTTP/1.1\r\nHost: a\r\nConnection: close\r\n%s\r\n",
                              method, target, headers);
    answer_free(&answer);
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, request, (size_t)size);
    visitor_read(&visitor, strcmp(method, "HEAD") == 0, &answer);
    assert_true(visitor_is_closed(&visitor));
    visitor_close(&visitor);
    return answer.status;
}

static int get(const char *target)
{
    return send_with("GET", target, "");
}

static const char *repeat(const char *start, const char *piece, size_t count,
                          const char *end)
{
    static char text[1 << 16];
    char *at = stpcpy(text, start);

    while (count-- > 0)
        at = stpcpy(at, piece);
    stpcpy(at, end);
    return text;
}

static bool upstream_saw(const char *text)
{
    return strcasestr(answer.body, text) != NULL;
}

/* ---- regexes ---- */

static void a_long_subject_gets_its_real_result(void **state)
{
    (void)state;
    serve(PLAIN ALL BLOCK("cubic", "path: {regex: '^/head(.*)/(.*)/(.*)[.]jpg$'}"));
    assert_int_equal(get(repeat("/head/", "a/", 200, "g")), 200);
    /* clang-format off */
    serve(PLAIN
          ALL
          BLOCK("deep", "path: {regex: '^/count/([^/]+/)*admin(/.*)?$'}")
          BLOCK("query", "query: [{name: q, regex: 'z$'}]"));
    /* clang-format on */
    assert_int_equal(get(repeat("/count/", "a/", 30000, "admin/x")), 403);
    assert_int_equal(get(repeat("/count/", "a/", 3000, "admins")), 200);
    assert_int_equal(get(repeat("/count?q=", "a", 20000, "z")), 403);
}

#define RUNAWAY "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!"

static void assert_regex_limit(const char *target, const char *headers)
{
    assert_int_equal(send_with("GET", target, headers), 400);
    assert_header(&answer, "gw-reason", "regex_limit");
}

static void a_regex_without_a_result_rejects_the_request(void **state)
{
    (void)state;
    /* clang-format off */
    serve(PLAIN
          ALL
          BLOCK("path", "path: {regex: '^/head/(a+)+$'}")
          BLOCK("header", "headers: [{name: x-a, regex: '(a+)+$'}]")
          BLOCK("query", "methods: [GET], query: [{name: q, regex: '(*UTF)^x'}]")
          PROXY("rewrite", "match: {path: {prefix: /r}}, "
                "rewrite: {regex: '^/r/(a+)+$', path: /head}"));
    /* clang-format on */
    assert_regex_limit("/head/" RUNAWAY, "");
    assert_regex_limit("/head;x/" RUNAWAY, ""); /* only in another reading */
    assert_regex_limit("/head", "x-a: " RUNAWAY "\r\n");
    assert_regex_limit("/head?q=%FF", "");
    assert_regex_limit("/r/" RUNAWAY, "");
    /* Each start position stays below PCRE2's own limit. */
    assert_regex_limit("/head", repeat("x-a: ", "aaaaaaaaaaaaaaaaaaaa!", 300, "\r\n"));
    assert_int_equal(get("/head/b"), 200);
}

static void a_newline_is_an_ordinary_byte(void **state)
{
    (void)state;
    /* clang-format off */
    serve(PLAIN
          BLOCK("drop", "query: [{name: q, regex: '^drop.*table$'}]")
          PROXY("id", "match: {query: [{name: id, regex: '^[0-9]+$'}]}"));
    /* clang-format on */
    assert_int_equal(get("/head?id=1"), 200);
    assert_int_equal(get("/head?id=1%0A"), 404);
    assert_int_equal(get("/head?id=1&q=drop%0Atable"), 403);
}

/* ---- methods ---- */

static void a_method_matches_in_any_case(void **state)
{
    (void)state;
    /* clang-format off */
    serve(PLAIN
          ALL
          BLOCK("writes", "methods: [DELETE, PURGE]")
          PROXY("patch", "match: {methods: [PATCH, GET]}")
          PROXY("rules", "match: {path: {prefix: /head/rules}}, "
                "authorize: {default: allow, rules: [{effect: deny, methods: [PUT, "
                "MOVE]}]}"));
    /* clang-format on */
    assert_int_equal(send_with("delete", "/head", ""), 403);
    assert_int_equal(send_with("Purge", "/head", ""), 403);
    assert_int_equal(send_with("pUT", "/head/rules", ""), 403);
    assert_int_equal(send_with("move", "/head/rules", ""), 403);
    assert_int_equal(send_with("head", "/head", ""), 400);
    assert_int_equal(send_with("patch", "/head", ""), 200);
    assert_memory_equal(answer.body, "PATCH ", 6);
    assert_int_equal(send_with("Brew", "/head", ""), 200);
    assert_memory_equal(answer.body, "Brew ", 5);
}

static void a_route_for_get_takes_head_unless_one_is_for_head(void **state)
{
    (void)state;
    /* clang-format off */
    serve(PLAIN
          ALL
          BLOCK("a", "methods: [GET], path: {exact: /head/a}")
          BLOCK("b", "methods: [GET], path: {regex: ^/head/b}")
          BLOCK("c", "methods: [GET], path: {prefix: /head/c}")
          PROXY("d", "priority: 1, match: {methods: [HEAD], path: {prefix: /head/c}}"));
    /* clang-format on */
    assert_int_equal(send_with("HEAD", "/head/a", ""), 403);
    assert_int_equal(send_with("HEAD", "/head/b", ""), 403);
    assert_int_equal(send_with("HEAD", "/head/c", ""), 200);
}

static void a_rule_that_denies_get_denies_head(void **state)
{
    (void)state;
    /* clang-format off */
    serve(PLAIN
          PROXY("all", "authorize: {rules: [{methods: [GET], paths: [/head/a/open, "
                "/only-get]}, {methods: [HEAD], paths: [/head/a/probe]}, "
                "{effect: deny, methods: [GET], paths: [/head/a]}, {methods: [GET, "
                "HEAD], paths: [/head]}]}"));
    /* clang-format on */
    assert_int_equal(send_with("HEAD", "/head/a", ""), 403);
    assert_int_equal(send_with("HEAD", "/head/a/open", ""), 200);
    assert_int_equal(send_with("HEAD", "/head/a/probe", ""), 200);
    assert_int_equal(send_with("HEAD", "/only-get", ""), 403);
}

/* ---- path parameters ---- */

/* clang-format off */
#define RESTRICTED \
    ALL \
    BLOCK("a", "path: {exact: /head/a/x}") \
    BLOCK("b", "path: {regex: ^/head/b/x$}") \
    PROXY("c", "match: {path: {prefix: /head/c}}, maintenance: {enabled: true}") \
    PROXY("d", "match: {path: {prefix: /head/d}}, rateLimit: {rate: 1/1h, scope: node}") \
    PROXY("e", "match: {path: {prefix: /head/e}}, inFlight: {max: 1}") \
    PROXY("f", "match: {path: {prefix: /head/f}}, bodyBytes: 1KiB") \
    PROXY("g", "match: {path: {prefix: /head/g}}, headers: {request: {remove: [x-a]}}") \
    PROXY("h", "match: {path: {prefix: /head/h}}, auth: {apiKey: {}}")
/* clang-format on */

static void a_path_parameter_skips_no_restriction(void **state)
{
    char path[32];

    (void)state;
    for (int mode = 0; mode < 2; mode++) {
        serve(mode == 0 ? PLAIN RESTRICTED : LISTENER("paths: normalize") RESTRICTED);
        for (int route = 'a'; route <= 'h'; route++) {
            snprintf(path, sizeof path, "/head/%c;p/x", route);
            assert_int_equal(get(path), 400);
            snprintf(path, sizeof path, "/head%%3Bp/%c/x;q", route);
            assert_int_equal(get(path), 400);
        }
        assert_int_equal(get("/head/z;p/x"), 200);
    }
}

/* ---- header aliases ---- */

#define CHANGES \
    PROXY("all", "headers: {request: {set: {x-tenant: acme}, remove: [x-inner, x_role]}}")

static void aliases_of_changed_and_forwarded_headers_are_dropped(void **state)
{
    (void)state;
    serve(PLAIN CHANGES);
    send_with(
        "GET", "/head",
        "X_Tenant: forged\r\nx.tenant: forged\r\nX_INNER: forged\r\nx-role: forged\r\n"
        "x_forwarded-for: forged\r\nx.forwarded.host: forged\r\nx.consumer: forged\r\n"
        "x_other: kept\r\nx.other: kept\r\n");
    assert_false(upstream_saw("forged"));
    assert_true(upstream_saw("x-tenant: acme") && upstream_saw("x_other: kept") &&
                upstream_saw("x.other: kept"));
}

static void aliases_are_dropped_over_http2_and_from_trailers(void **state)
{
    static struct guest guest;
    const nghttp2_nv fields[] = {GUEST_NV("x_tenant", "forged"), GUEST_NV("x_other", "1")};

    (void)state;
    serve(PLAIN CHANGES);
    send_with(
        "POST", "/echo/trailers",
        "Transfer-Encoding: chunked\r\n\r\n1\r\nb\r\n0\r\nX_Tenant: 1\r\nx_other: 1\r\n");
    assert_string_equal(answer.body, "b+x_other: 1");
    guest_open(&guest, gateway.port);
    struct guest_call *call =
        guest_ask_with(&guest, "GET", "/head", NULL, SIZE_MAX, fields, 2);
    GUEST_WAIT(&guest, call->is_closed);
    assert_non_null(strstr(call->body, "x_other"));
    assert_null(strstr(call->body, "forged"));
    call = guest_ask_with(&guest, "POST", "/echo/trailers", "b", 0, NULL, 0);
    call->late = fields;
    call->late_count = 2;
    GUEST_WAIT(&guest, call->is_closed);
    assert_string_equal(call->body, "b+x_other: 1");
    guest_close(&guest);
}

static void aliases_of_checked_headers_are_dropped(void **state)
{
    (void)state;
    /* clang-format off */
    serve(PLAIN
          CONSUMER
          BLOCK("debug", "headers: [{name: x-debug}]")
          BLOCK("agent", "methods: [GET], headers: [{name: user-agent, exact: forged}]")
          PROXY("own", "priority: 2, match: {headers: [{name: x_debug, exact: own}]}")
          PROXY("all", "auth: {apiKey: {forward: true}}, rateLimit: {rate: 9/1s, "
                "scope: node, key: header, header: x-team}"));
    /* clang-format on */
    send_with("GET", "/head",
              KEY "x_api_key: forged\r\nx_team: forged\r\nx_debug: forged\r\n"
                  "user.agent: forged\r\nx_other: kept\r\n");
    assert_false(upstream_saw("forged"));
    assert_true(upstream_saw("x-api-key: first-key") && upstream_saw("x_other: kept"));
    send_with("GET", "/head", "x_debug: own\r\n");
    assert_true(upstream_saw("x_debug: own"));
}

/* ---- mandatory Policies ---- */

/* Compiles without a review, as after a rollback. */
static void serve_unreviewed(const char *objects)
{
    const uint64_t revision = gateway.serves + 1;
    const struct compile_options options = {.revision = revision,
                                            .compile_filters = filter_list_compile,
                                            .health_state = gateway.health_state};
    struct source source;
    struct diagnostics diagnostics;
    struct change change;
    struct catalog catalog;
    struct runtime_config *runtime;
    struct error err;

    source_init(&source);
    diagnostics_init(&diagnostics);
    change_init(&change);
    catalog_init(&catalog);
    source_add(&source, SLICE("t.yaml"), slice_from_string(with_service(objects)),
               &diagnostics);
    source_decode(&source, &change, &diagnostics);
    assert_true(!diagnostics_failed(&diagnostics) &&
                catalog_apply(&catalog, &change, NULL, NULL));
    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    worker_publish(gateway.worker, runtime, NULL, 0);
    gateway_wait_serves(&gateway, revision);
    catalog_deinit(&catalog);
    change_deinit(&change);
    diagnostics_deinit(&diagnostics);
    source_deinit(&source);
}

static void no_route_weakens_a_mandatory_policy(void **state)
{
    (void)state;
    /* clang-format off */
    serve_unreviewed(
        CONSUMER
        DOC("Listener", "a-first", "bind: '127.0.0.1:8081'")
        LISTENER("mandatoryPolicies: [must]")
        DOC("Policy", "must", "auth: {apiKey: {}}, "
            "headers: {request: {set: {x-tenant: acme}}}")
        PROXY("off", "auth: {}, overridesAuth: true, "
              "headers: {request: {set: {x-tenant: forged, x_tenant: forged}}}")
        PROXY("strict", "match: {path: {prefix: /strict}}, auth: {require: all, "
              "apiKey: {}, basic: {}}")
        PROXY("other", "match: {path: {prefix: /other}}, auth: {basic: {}}"));
    /* clang-format on */
    assert_int_equal(get("/head"), 401);
    assert_int_equal(send_with("GET", "/head", KEY), 200);
    assert_true(upstream_saw("x-tenant: acme") && !upstream_saw("forged"));
    assert_int_equal(send_with("GET", "/strict", KEY), 401);
    assert_int_equal(send_with("GET", "/other", KEY), 403);
}

/* Plans are compiled for one Listener after another, in the order of their names. */
static void a_listeners_policies_do_not_reach_another_listener(void **state)
{
#define AFTER(list)                                                                  \
    PLAIN ALL DOC("Listener", "a-first", "bind: '127.0.0.1:8081', " list ": [must]") \
        DOC("Policy", "must", "auth: {apiKey: {}}")
    (void)state;
    serve(AFTER("policies"));
    assert_int_equal(get("/head"), 200);
    serve(AFTER("mandatoryPolicies"));
    assert_int_equal(get("/head"), 200);
}

static void a_route_does_not_lift_a_mandatory_ban(void **state)
{
    struct ban_candidate strike;

    (void)state;
    /* clang-format off */
    serve(LISTENER("mandatoryPolicies: [must], trustedProxies: [127.0.0.0/8]")
          DOC("Policy", "must", "ban: {after: 1}")
          DOC("Route", "all", "respond: {status: 403}, addresses: {allow: [0.0.0.0/0]}"));
    /* clang-format on */
    send_with("GET", "/", "X-Forwarded-For: 192.0.2.1\r\n");
    assert_true(failure_table_take(&gateway_shared_counters->failures, &strike));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_long_subject_gets_its_real_result),
        TEST(a_regex_without_a_result_rejects_the_request),
        TEST(a_newline_is_an_ordinary_byte),
        TEST(a_method_matches_in_any_case),
        TEST(a_route_for_get_takes_head_unless_one_is_for_head),
        TEST(a_rule_that_denies_get_denies_head),
        TEST(a_path_parameter_skips_no_restriction),
        TEST(aliases_of_changed_and_forwarded_headers_are_dropped),
        TEST(aliases_are_dropped_over_http2_and_from_trailers),
        TEST(aliases_of_checked_headers_are_dropped),
        TEST(no_route_weakens_a_mandatory_policy),
        TEST(a_listeners_policies_do_not_reach_another_listener),
        TEST(a_route_does_not_lift_a_mandatory_ban),
    };
    return cmocka_run_group_tests(tests, one_origin_set_up, one_origin_tear_down);
}
