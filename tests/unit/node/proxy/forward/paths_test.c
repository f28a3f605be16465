/* The path that an upstream gets, and the paths that are rejected
 * (docs/reference/paths.md). */
#include "tests/unit/node/proxy/fixture.h"

#include "base/rng.h"
#include "node/runtime_config/request_path.h"
#include "tests/unit/node/proxy/spy.h"

#define ROUTE(name, spec) \
    "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: " name "}\nspec: {" spec "}\n"
#define PREFIX(name, prefix, more) \
    ROUTE(name, "match: {path: {prefix: '" prefix "'}}, service: one" more)
#define REGEX(name, regex, more) \
    ROUTE(name, "priority: 1, match: {path: {regex: '" regex "'}}, service: one" more)
#define ALL PREFIX("all", "/", "")
/* Makes a Route stricter than ALL, and still lets the test's requests through. */
#define STRICT ", addresses: {deny: [192.0.2.0/24]}"

static struct gateway gateway;
static uint64_t revision = 1;

static const char *yaml_of(const char *listener, const char *routes)
{
    static char yaml[4096];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n%s",
             listener, (unsigned)spy.port, routes);
    return yaml;
}

static void configure(const char *listener, const char *routes)
{
    gateway_publish(&gateway, yaml_of(listener, routes), ++revision);
}

static void get(const char *target, struct answer *answer)
{
    char request[9000];

    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: a.example\r\n\r\n", target);
    ask(gateway.port, request, answer);
}

/* `forwarded` NULL: the upstream gets nothing. */
static void expect(const char *target, int status, const char *forwarded)
{
    struct answer answer;
    char wanted[9000] = "";
    bool is_unfinished;

    get(target, &answer);
    const int got = answer.status;
    answer_free(&answer);
    get("/last", &answer);
    answer_free(&answer);
    char *seen = spy_take(&is_unfinished);
    if (forwarded != NULL)
        snprintf(wanted, sizeof wanted, "GET %s HTTP/1.1\n", forwarded);
    if (got != status || seen == NULL || strcmp(seen, wanted) != 0)
        fail_msg("%s: status %d, and the upstream saw '%s'", target, got, seen);
    free(seen);
}

#define FORWARDED(target, as) expect(target, 200, as)
#define UNCHANGED(target)     expect(target, 200, target)
#define REJECTED(target)      expect(target, 400, NULL)

static void the_upstream_gets_the_bytes_that_the_client_sent(void **state)
{
    (void)state;
    configure("", ALL PREFIX("app", "/app", ""));
    UNCHANGED("/resize/http://img.example//a.png");
    UNCHANGED("//a///b//");
    UNCHANGED("/app/page;jsessionid=X");
    UNCHANGED("/app/;jsessionid=X");
    UNCHANGED("/app/DOMAIN%5cuser/a\\b");
    UNCHANGED("/%7euser/%c3%a9/%61?%zz&%");
    UNCHANGED("/a|{}[]^\"<>`?");
    UNCHANGED("/caf\xc3\xa9/\xe9t\xe9?q=\xc3\xa9\xff");
    UNCHANGED("/%C0%20la/%C1%A4%BA%B8/%C0%BB/%C0%B4/%82%C1%82%A4/%95%5C");
    UNCHANGED("/.well-known/.../..a/a..;b");
}

static void dot_segments_are_resolved_or_rejected_in_every_spelling(void **state)
{
    (void)state;
    configure("", ALL);
    FORWARDED("/a/%2e%2E//b/./%7e\xe9", "/b/~%E9");
    REJECTED("/a/..;x/b");
    REJECTED("/a/%2e%2e%3b/b");
    REJECTED("/a/..%2fb");
    REJECTED("/a/..%5cb");
    REJECTED("/a\\..\\b");
    REJECTED("/a;x%2F../b");
    REJECTED("/a/%c0%ae%c0%ae/b");
    REJECTED("/a/..\xc0\xaf"
             "b");
    REJECTED("/%B0%A1%C1%9C");
    REJECTED("/%f8%80%80%80%ae");
    REJECTED("/a%00");
    REJECTED("/a%c0%80");
}

static void a_path_that_could_select_another_route_is_rejected(void **state)
{
    (void)state;
    configure("", ALL PREFIX("admin", "/admin", STRICT) PREFIX("colon", "/a:b", STRICT)
                      PREFIX("bar", "/a%7Cb", STRICT)
                          REGEX("png", "\\.png$", ", bodyBytes: 1GiB"));
    REJECTED("/admin;x/users");
    REJECTED("/;x/admin");
    REJECTED("/admin%3Bx");
    REJECTED("/admin%2Fusers");
    REJECTED("/admin%5Cusers");
    REJECTED("/\\admin");
    REJECTED("/\\host/admin");
    REJECTED("/%C1%A1dmin");
    REJECTED("/a%3ab");
    REJECTED("/a|b");
    REJECTED("/secret;.png");
    UNCHANGED("/admin/a%2Fb;c");
    UNCHANGED("/a%7cb/c");
}

static void a_regex_with_an_escape_also_protects_the_decoded_path(void **state)
{
    static const char *const cases[][3] = {
        {"^/u/%40admin", "/u/%40admin", "/u/@admin"},
        {"^/v1/[^/]+%3adelete$", "/v1/x%3Adelete", "/v1/x:delete"},
        {"^/a:%40b%2C", "/a:%40b%2c", "/a%3A@b%2C"},
        {"^/\\Q%2B\\E1$", "/%2b1", "/+1"},
        {"^/\\x2540a", "/%40a", "/@a"},
        {"^/x%3[Aa]y", "/x%3ay", "/x:y"},
        {"^/x%(40|3A)y", "/x%40y", "/x:y"},
        {"(?<=%40)a$", "/%40a", "/@a"},
        {"^/a%3Bb", "/a%3Bb", "/a;b"},
    };
    char routes[512];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(routes, sizeof routes, ALL REGEX("r", "%s", STRICT), cases[i][0]);
        configure("", routes);
        UNCHANGED(cases[i][1]);
        REJECTED(cases[i][2]);
        UNCHANGED("/other/@b:c");
    }
    configure("", PREFIX("all", "/", STRICT) REGEX("open", "^/(?!%40admin)", ""));
    REJECTED("/@admin");
    UNCHANGED("/@ann");
    configure("", ALL REGEX("encoded", "%[0-9A-F]{2}", STRICT));
    UNCHANGED("/a:b");
    configure("", REGEX("only", "^/(last|u/[a-z0-9%]+)$", ""));
    UNCHANGED("/u/a%40b");
}

#define POLICY(name, spec) \
    "---\napiVersion: gw/v1\nkind: Policy\nmetadata: {name: " name "}\nspec: {" spec "}\n"
#define CACHE(value) ", headers: {response: {set: {Cache-Control: " value "}}}"
#define LIMIT(key)   "rateLimit: {rate: 1000/1s, scope: node, key: " key "}"
#define POLICIES                                          \
    POLICY("shared", LIMIT("client-ip"))                  \
    POLICY("each", LIMIT("route"))                        \
    POLICY("strict", "addresses: {deny: [192.0.2.0/24]}") \
    POLICY("keys", "auth: {apiKey: {}}")

static void another_reading_may_select_a_route_that_enforces_nothing_more(void **state)
{
    static const struct {
        const char *all, *login; /* fields of the two Routes */
        int status;
    } cases[] = {
        {"", "", 200},
        {"", ", priority: 3, retry: {max: 1}, maintenance: {enabled: false}", 200},
        {STRICT, "", 200},
        {STRICT, STRICT, 200},
        {", " LIMIT("client-ip") ", timeout: 9s", ", timeout: 9s", 200},
        {", policies: [strict, shared]", ", policies: [shared]", 200},
        {", policies: [keys]", "", 401},
        {", auth: {apiKey: {}}", ", auth: {apiKey: {}}", 401},
        {"", STRICT, 400},
        {"", ", policies: [strict]", 400},
        {"", ", auth: {apiKey: {}}", 400},
        {"", ", bodyBytes: 1KiB", 400},
        {"", ", headers: {request: {remove: [x-role]}}", 400},
        {"", ", mirror: {service: one}", 400},
        {"", ", upgrades: []", 400},
        {STRICT, ", addresses: {deny: [198.51.100.0/24]}", 400},
        /* Settings that protect no resource. */
        {"", ", timeout: 5m, idle: 5m, responseHeaderTimeout: 5m", 200},
        {"", ", compress: {}" CACHE("'public, max-age=3600'"), 200},
        {", compress: {}", ", compress: {}" CACHE("max-age=60"), 200},
        {CACHE("max-age=60"), CACHE("max-age=60"), 200},
        {"", CACHE("no-store"), 400},
        {"", CACHE("'max-age=60, private'"), 400},
        {"", CACHE("max-age=0"), 400},
        {"", CACHE("max-age=60") STRICT, 400},
        {"", ", headers: {response: {set: {Cache-Control: public, X-Frame-Options: DENY}}}",
         400},
        /* The chosen Route permits more. */
        {CACHE("max-age=60"), "", 400},
        {", bodyBytes: 1GiB", "", 400},
        {", addresses: {allow: [127.0.0.0/8]}", "", 400},
        {", policies: [keys], auth: {basic: {}}", ", policies: [keys]", 400},
        /* Equal fields with different effects. */
        {", " LIMIT("client-ip"), ", " LIMIT("client-ip"), 400},
        {", bulkhead: {inFlight: 9}", ", bulkhead: {inFlight: 9}", 400},
        {", policies: [each]", ", policies: [each]", 400},
        {", rewrite: {prefix: /v}", ", rewrite: {prefix: /v}", 400},
        {", headers: {request: {set: {x-r: '${route}'}}}",
         ", headers: {request: {set: {x-r: '${route}'}}}", 400},
    };
    char routes[2048];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(routes, sizeof routes,
                 POLICIES PREFIX("last", "/last", "") PREFIX("all", "/", "%s")
                     PREFIX("login", "/login", "%s"),
                 cases[i].all, cases[i].login);
        configure("", routes);
        const char *target = i % 2 == 0 ? "/login;jsessionid=AB" : "/login%2Fa";
        expect(target, cases[i].status, cases[i].status == 200 ? target : NULL);
    }
    configure("", ALL "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: two}\n"
                      "spec: {endpoints: [{name: a, address: '127.0.0.1:1'}]}\n" ROUTE(
                          "login", "match: {path: {prefix: /login}}, service: two"));
    REJECTED("/login;jsessionid=AB");
}

static void a_regex_admits_an_encoded_slash_that_leads_to_no_other_route(void **state)
{
    (void)state;
    configure(
        "",
        PREFIX("last", "/last", "") REGEX("pkg", "^/pkg/[^/]+(/issues)?$", "")
            REGEX("png", "\\.png$", "") PREFIX("private", "/pkg/private/a", STRICT) ROUTE(
                "post",
                "match: {path: {prefix: /pkg/post/a}, methods: [POST]}, service: one"));
    UNCHANGED("/pkg/@scope%2fname");
    UNCHANGED("/pkg/%40scope%2Fname/issues");
    UNCHANGED("/pkg/CORP%5Cann");
    REJECTED("/pkg/private%2Fa");
    REJECTED("/pkg/post%2Fa");
    REJECTED("/secret;.png");
    REJECTED("/a%2Fsecret;.png");
}

static void slashes_are_merged_only_where_they_change_the_route_or_a_rule(void **state)
{
    (void)state;
    configure("", PREFIX("all", "/",
                         ", authorize: {default: deny, rules: [{effect: deny, paths: "
                         "[/x/secret]}, {paths: [/x, /last, /y/z]}]}")
                      PREFIX("admin", "/admin", ""));
    FORWARDED("//admin//%7e", "/admin/%7e");
    UNCHANGED("/admin//a");
    UNCHANGED("/x//a");
    FORWARDED("/y//z", "/y/z");
    expect("/x//secret", 403, NULL);
    REJECTED("/x/;a/secret");
    configure("", ALL PREFIX("admin", "/admin", ""));
    UNCHANGED("//host/admin");
    configure("", ALL PREFIX("admin", "/admin", STRICT));
    FORWARDED("//host/admin", "/host/admin");
}

static void a_route_may_name_unusual_bytes_itself(void **state)
{
    (void)state;
    configure("", ALL PREFIX("project", "/p/a%2Fb",
                             "") PREFIX("user", "/u/a%40b", "") PREFIX("twin", "/u/a@b", "")
                      ROUTE("closed",
                            "match: {path: {prefix: /caf%C3%A9}}, respond: {status: 403}"));
    UNCHANGED("/p/a%2fb/issues");
    UNCHANGED("/u/a%40b");
    UNCHANGED("/u/a@b");
    expect("/caf\xc3\xa9/x", 403, NULL);
}

static void a_prefix_is_stripped_by_segment_from_the_original_bytes(void **state)
{
    (void)state;
    configure(", forwarded: none",
              ALL PREFIX("api", "/api", ", rewrite: {prefix: /}")
                  PREFIX("admin", "/api/admin", "")
                      PREFIX("dir", "/d/%C3%A9/", ", rewrite: {prefix: /v2}"));
    FORWARDED("/%61pi/%7e//x;y?%", "/%7e//x;y?%");
    FORWARDED("/api", "/");
    FORWARDED("/api//x", "//x");
    FORWARDED("/api//x/admin", "/x/admin");
    FORWARDED("/d/\xc3%a9/%5c", "/v2/%5c");
    FORWARDED("/d/%c3%a9/", "/v2");
    UNCHANGED("/apix/a");
    REJECTED("/api/\\x/admin");
}

static void captures_and_redirects_keep_the_original_bytes(void **state)
{
    struct answer answer;
    (void)state;
    configure(
        "", ALL PREFIX("img", "/img",
                       ", rewrite: {regex: '^/img(/.*)', path: '/v/${capture.1}'}")
                ROUTE("old", "match: {path: {prefix: /old}}, redirect: {host: b.example}"));
    FORWARDED("/%69mg/http://a/%7e\xe9", "/v/http://a/%7e\xe9");
    FORWARDED("/img/a", "/v/a");
    get("/old//%7e;a?", &answer);
    assert_string_equal(header_of(&answer, "location"), "http://b.example/old//%7e;a?");
    answer_free(&answer);

    configure("",
              ROUTE("slash", "respond: {status: 301, headers: {location: '${path}/'}}"));
    get("/\\b.example", &answer);
    assert_string_equal(header_of(&answer, "location"), "/%5Cb.example/");
    answer_free(&answer);
}

static void a_rewrite_makes_no_path_that_starts_with_a_host(void **state)
{
    (void)state;
    configure("", ALL PREFIX("api", "/api",
                             ", rewrite: {regex: '^/api(/.*)', path: '${capture.1}'}")
                      PREFIX("admin", "/api/admin", ""));
    FORWARDED("/api///x/admin//a?b", "/x/admin//a?b");
    FORWARDED("/api/\\x/admin", "/%5Cx/admin");
    FORWARDED("/api//\\x/admin", "/%5Cx/admin");
    configure("", PREFIX("all", "/", ", rewrite: {regex: '^/x', path: '${path}?a'}"));
    FORWARDED("//x/y", "//x/y?a");
}

static void a_host_stays_one_value_in_a_rewritten_target(void **state)
{
    bool is_unfinished;
    (void)state;
    configure("", ALL PREFIX("site", "/site", ", rewrite: {path: '/${host}/a?h=${host}'}"));
    assert_int_equal(ask_status(gateway.port, "GET /site HTTP/1.1\r\nHost: a;&b=1\r\n\r\n"),
                     200);
    assert_int_equal(
        ask_status(gateway.port, "GET /site HTTP/1.1\r\nHost: [::1%2f]\r\n\r\n"), 200);
    assert_int_equal(
        ask_status(gateway.port, "GET /last HTTP/1.1\r\nHost: a.example\r\n\r\n"), 200);
    char *seen = spy_take(&is_unfinished);
    assert_non_null(seen);
    assert_string_equal(seen, "GET /a%3B%26b%3D1/a?h=a%3B%26b%3D1 HTTP/1.1\nhost: a;&b=1\n"
                              "GET /[::1%252f]/a?h=[::1%252f] HTTP/1.1\nhost: [::1%2f]\n");
    free(seen);
}

#define MANY_READINGS ";b/%2F/%5C/%3B/%C1%A4//\\"

static void too_many_readings_are_rejected_only_where_they_could_matter(void **state)
{
    (void)state;
    configure("", ALL);
    UNCHANGED("/" MANY_READINGS);
    UNCHANGED("//a" MANY_READINGS);
    configure(
        "", PREFIX("all", "/",
                   ", authorize: {default: allow, rules: [{effect: deny, paths: [/r/s]}]}")
                PREFIX("admin", "/admin", STRICT) PREFIX("colon", "/c%3Ad", STRICT)
                    ROUTE("exact", "match: {path: {exact: /e/}}, service: one" STRICT));
    UNCHANGED("/a;b/%2F/%5C/%3A//\\");
    UNCHANGED("/other" MANY_READINGS);
    UNCHANGED("/admin/" MANY_READINGS);
    UNCHANGED("/r/t" MANY_READINGS);
    REJECTED("/admin" MANY_READINGS);
    REJECTED("/" MANY_READINGS);
    REJECTED("/c:d/" MANY_READINGS);
    REJECTED("/e/" MANY_READINGS);
    REJECTED("/r/" MANY_READINGS);
    configure("", ALL REGEX("png", "png$", STRICT));
    REJECTED("/other" MANY_READINGS);
    configure("", ALL REGEX("png", "png$", "") PREFIX("login", "/login", ""));
    UNCHANGED("/login" MANY_READINGS);
}

static void a_listener_may_forward_the_normal_form(void **state)
{
    (void)state;
    configure(", paths: normalize", ALL PREFIX("admin", "/admin", ""));
    FORWARDED("/a//%7e%3a;b", "/a/~%3A;b");
    UNCHANGED("/admin;x");
    REJECTED("/admin%2Fx");
    REJECTED("/a/;jsessionid=X");
    REJECTED("/a%5Cb");
    REJECTED("/%C1lvaro");
    REJECTED("/a?\xc3\xa9");
}

/* ---- models of servers, written without the product's code ---- */

static void model_decode(char *path, bool decodes_slashes)
{
    char *to = path;

    for (const char *at = path; *at != '\0'; at++) {
        uint64_t byte = 0;
        if (*at == '%' && slice_parse_hex(slice_of(at + 1, 2), &byte) &&
            (decodes_slashes || (byte != '/' && byte != '\\'))) {
            *to++ = (char)byte;
            at += 2;
        } else {
            *to++ = *at;
        }
    }
    *to = '\0';
}

static void model_cut(char *path)
{
    for (char *at = path; (at = strchr(at, ';')) != NULL;) {
        const char *end = at + strcspn(at, "/");
        memmove(at, end, strlen(end) + 1);
    }
}

static void model_read(char *path, unsigned server)
{
    if ((server & 1) != 0)
        model_cut(path);
    model_decode(path, (server & 2) != 0);
    for (char *at = path; (server & 4) != 0 && (at = strchr(at, '\\')) != NULL;)
        *at = '/';
    if ((server & 8) != 0)
        model_cut(path);
    for (char *at = path; (server & 16) != 0 && (at = strstr(at, "//")) != NULL;)
        memmove(at, at + 1, strlen(at));
}

static const struct plan *plan_for(const struct runtime_config *runtime,
                                   struct route_query query, const char *path)
{
    uint32_t allowed;

    query.path = slice_from_string(path);
    return runtime_config_plan(runtime, &query, &allowed);
}

static bool is_allowed(const struct plan *plan, struct slice path, struct arena *arena)
{
    const struct principal nobody = {0};
    const struct authorize_request call = {
        .method = SLICE("GET"), .path = path, .principal = &nobody, .arena = arena};

    return plan->policy->auth == NULL ||
           authorize_allows(&plan->policy->auth->authorize[0], &call);
}

static void no_server_reads_a_forwarded_path_as_another_route_or_rule(void **state)
{
    static const char *const pieces[] = {"/",   "/",    "/",   "/",   "/a",  "/b", "/a",
                                         "/b",  "a",    "b",   "%61", ";",   ";x", "%3b",
                                         ".",   "..",   "%2e", "%2f", "%5C", "\\", ":",
                                         "%3A", ".png", "/c",  "/c",  "\xe9"};
    const struct http_message message = {.method = HTTP_METHOD_GET};
    struct runtime_config *runtime = gateway_compile(
        &gateway,
        yaml_of(
            "",
            PREFIX("all", "/",
                   ", authorize: {default: allow, rules: [{effect: deny, paths: [/c/c]}]}")
                PREFIX("a", "/a", ", bodyBytes: 1KiB") PREFIX("ab", "/a/b/",
                                                              ", bodyBytes: 2KiB")
                    PREFIX("colon", "/b:", ", bodyBytes: 3KiB")
                        ROUTE("exact",
                              "match: {path: {exact: /b/a}}, service: one, bodyBytes: 4KiB")
                            REGEX("png", "^/b/[^/]*\\.png$", ", bodyBytes: 5KiB")),
        ++revision);
    unsigned forwarded = 0, rejected = 0, merged = 0;
    struct arena arena;
    struct rng rng;
    (void)state;

    arena_init(&arena, 0, 0);
    rng_init(&rng, 1);
    for (unsigned round = 0; round < 20000; round++) {
        struct route_query query = {.host = SLICE("a"), .message = &message};
        char raw[64] = "/", read[200];
        size_t size = round % 2;
        uint32_t allowed;
        arena_reset(&arena);
        for (unsigned i = 0; i < 2 + round / 2 % 5; i++)
            size +=
                (size_t)snprintf(raw + size, sizeof raw - size, "%s",
                                 pieces[rng_next(&rng) % (sizeof pieces / sizeof *pieces)]);
        if (request_path_parse(&query, slice_of(raw, size), &arena) != GW_OK)
            continue;
        const struct plan *plan = runtime_config_plan(runtime, &query, &allowed);
        const size_t before = route_query_sent_path(&query).size;
        if (request_path_check(runtime, &query, plan, &arena) != GW_OK ||
            !is_allowed(plan, query.path, &arena)) {
            rejected++;
            continue;
        }
        forwarded++;
        merged += route_query_sent_path(&query).size < before;
        for (unsigned server = 0; server < 32; server++) {
            snprintf(read, sizeof read, "%.*s", SLICE_ARG(route_query_sent_path(&query)));
            model_read(read, server);
            const bool is_denied =
                strcmp(read, "/c/c") == 0 || strncmp(read, "/c/c/", 5) == 0;
            const struct slice text = slice_from_string(read);
            if (plan_for(runtime, query, read) != plan || is_denied ||
                strstr(read, "/../") != NULL || strstr(read, "/./") != NULL ||
                slice_ends_with(text, SLICE("/..")) || slice_ends_with(text, SLICE("/.")))
                fail_msg("'%s' is forwarded, and server %u reads '%s'", raw, server, read);
        }
    }
    assert_true(forwarded > 5000 && rejected > 500 && merged > 200);
    arena_deinit(&arena);
    runtime_config_unref(runtime);
}

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(spy_start(), 0);
    gateway_start(&gateway, yaml_of("", ALL));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    spy_stop();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_upstream_gets_the_bytes_that_the_client_sent),
        cmocka_unit_test(dot_segments_are_resolved_or_rejected_in_every_spelling),
        cmocka_unit_test(a_path_that_could_select_another_route_is_rejected),
        cmocka_unit_test(a_regex_with_an_escape_also_protects_the_decoded_path),
        cmocka_unit_test(another_reading_may_select_a_route_that_enforces_nothing_more),
        cmocka_unit_test(a_regex_admits_an_encoded_slash_that_leads_to_no_other_route),
        cmocka_unit_test(slashes_are_merged_only_where_they_change_the_route_or_a_rule),
        cmocka_unit_test(a_route_may_name_unusual_bytes_itself),
        cmocka_unit_test(a_prefix_is_stripped_by_segment_from_the_original_bytes),
        cmocka_unit_test(captures_and_redirects_keep_the_original_bytes),
        cmocka_unit_test(a_rewrite_makes_no_path_that_starts_with_a_host),
        cmocka_unit_test(a_host_stays_one_value_in_a_rewritten_target),
        cmocka_unit_test(too_many_readings_are_rejected_only_where_they_could_matter),
        cmocka_unit_test(a_listener_may_forward_the_normal_form),
        cmocka_unit_test(no_server_reads_a_forwarded_path_as_another_route_or_rule),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
