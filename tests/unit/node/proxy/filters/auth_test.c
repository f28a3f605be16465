/* Authentication and authorization: accepted requests, rejected requests, and what the
 * upstream receives. */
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

/* SHA-256 of "first-key" and so on. */
static const char people[] =
    "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\nspec:\n"
    "  groups: [staff, partners]\n  apiKeys:\n"
    "  - {id: a, sha256: "
    "9e24b55356ef2a121ab5fd1a3ee8a3c9191e837f3853e399a369e9044ff183f7}\n"
    "  - {id: b, sha256: f397f260a275cc4d42e7965c556167bf3f068aed491d35a8f5b38c8c2db96bb0, "
    "expires: \"2999-01-01T00:00:00Z\"}\n"
    "  - {id: c, sha256: 762c08fc17a1cc5f00d248f8b50f2f2f4d17ff2934ac31e64deacb3f5bb3f2ec, "
    "expires: \"2020-01-01T00:00:00Z\"}\n"
    "  - {id: d, sha256: d73eeb148e0826b60ea6d03ce9cd5b421566388c0d171c5f16aeb68847b9f744, "
    "notBefore: \"2999-01-01T00:00:00Z\"}\n"
    "  - {id: e, sha256: "
    "43b177cef1898ab7293e8c96f167bc4485a8496641426233e44deff4cbe42f10}\n---\n"
    "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: bob}\nspec:\n  rateLimit: {rate: "
    "1/1h}\n  apiKeys:\n"
    "  - {id: a, sha256: "
    "580843d03d2216ff1a275d0991bad66e4d1af871171d929e9de604b7959f9bca}\n"
    "  - {id: e, sha256: "
    "43b177cef1898ab7293e8c96f167bc4485a8496641426233e44deff4cbe42f10}\n---\n"
    "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: carl}\nspec:\n"
    "  basic: {user: carl, scrypt: "
    "'$scrypt$ln=10,r=8,p=1$c2FsdHNhbHRzYWx0c2FsdA$"
    "IZ8jzfpPfyzD0fc9NyW4XnErzXWViSR0Owu7k1qR6kY'}\n---\n"
    "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: gone}\nspec:\n"
    "  disabled: true\n  apiKeys: [{id: a, sha256: "
    "e096c45c35a8e1c3827c78ffcb664e12611222877e59c1eeebdedf6ffdbba399}]\n---\n";

/* A Route for all, with `route` in its spec, and one for /open without authentication. */
static const char *yaml_of(const char *route)
{
    static char yaml[8192];
    snprintf(yaml, sizeof yaml,
             "%sapiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], "
             "trustedProxies: [127.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: open}\n"
             "spec: {match: {path: {prefix: /head/open}}, service: one}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
             people, (unsigned)origin.port, route);
    return yaml;
}

#define WITH(path, headers) "GET " path " HTTP/1.1\r\nHost: a\r\n" headers "\r\n"
#define KEY(key)            WITH("/head", "X-Api-Key: " key "\r\n")

static void assert_refused(const char *request, unsigned status, const char *reason)
{
    struct answer answer;
    unsigned before = origin.requests;
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, status);
    assert_header(&answer, "gw-reason", reason);
    assert_int_equal(header_of(&answer, "www-authenticate") != NULL, status == 401);
    answer_free(&answer);
    assert_int_equal(origin.requests, before);
}

/* What the upstream got, in lower case names as sent. */
static void assert_upstream(const char *request, const char *has, const char *has_not)
{
    struct answer answer;
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 200);
    if (has != NULL && strcasestr(answer.body, has) == NULL)
        fail_msg("no '%s' in: %s", has, answer.body);
    if (has_not != NULL && strcasestr(answer.body, has_not) != NULL)
        fail_msg("'%s' in: %s", has_not, answer.body);
    answer_free(&answer);
}

static void a_key_lets_its_consumer_pass(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}}\n"));
    assert_refused(WITH("/head", ""), 401, "auth_missing");
    assert_refused(KEY("wrong"), 401, "auth_invalid");
    assert_refused(KEY(""), 401, "auth_invalid");
    assert_upstream(KEY("first-key"), "\r\nx-consumer: ann\r\n", "first-key");
    assert_upstream(KEY("first-key"), "\r\nx-consumer-groups: staff,partners\r\n", NULL);
    assert_upstream(KEY("other-key"), "\r\nx-consumer: bob\r\n", "x-consumer-groups");
    assert_true(gateway_metric(&gateway, "gw_auth_failures_total{policy=\"Route/all\","
                                         "result=\"missing\"}") == 1);
    assert_true(gateway_metric(&gateway, "gw_auth_failures_total{policy=\"Route/all\","
                                         "result=\"invalid\"}") == 2);
    gateway_stop(&gateway);
}

static void keys_overlap_and_run_out(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}}\n"));
    assert_upstream(KEY("second-key"), "\r\nx-consumer: ann\r\n", NULL);
    assert_refused(KEY("old-key"), 401, "auth_invalid");
    assert_refused(KEY("late-key"), 401, "auth_invalid");
    assert_refused(KEY("gone-key"), 401, "auth_invalid"); /* disabled */
    assert_refused(KEY("both-key"), 401, "auth_invalid"); /* whose is it? */
    gateway_stop(&gateway);
}

static void a_key_may_stand_in_the_query(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {query: key}}\n"));
    assert_upstream(WITH("/head?a=1&k%65y=first%2Dkey&b=2", ""), "GET /head?a=1&b=2 HTTP",
                    "first");
    assert_upstream(WITH("/head?key=first-key", ""), "GET /head HTTP", "first");
    assert_refused(WITH("/head?key=first-key&key=other-key", ""), 401, "auth_invalid");
    assert_refused(WITH("/head?key=first-key", "x-api-key: first-key\r\n"), 401,
                   "auth_invalid");
    assert_refused(WITH("/head?keys=first-key", ""), 401, "auth_missing");
    gateway_stop(&gateway);
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {query: key, forward: true}}\n"));
    assert_upstream(WITH("/head?key=first-key", ""), "GET /head?key=first-key HTTP", NULL);
    assert_upstream(KEY("first-key"), "x-api-key: first-key", NULL);
    gateway_stop(&gateway);
}

static void two_keys_are_none(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}}\n"));
    assert_refused(WITH("/head", "X-Api-Key: first-key\r\nX-Api-Key: other-key\r\n"), 401,
                   "auth_invalid");
    gateway_stop(&gateway);
}

#define SPOOF "X-Consumer: root\r\nX_Consumer: root\r\nx-consumer-groups: root\r\n"

static void a_client_cannot_forge_the_consumer_headers(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}, optional: true}\n"));
    assert_upstream(WITH("/head", SPOOF), NULL, "root");
    assert_upstream(WITH("/head", SPOOF "X-Api-Key: first-key\r\n"),
                    "\r\nx-consumer: ann\r\n", "root");
    assert_upstream(WITH("/head/open", SPOOF), NULL, "root");
    assert_refused(KEY("wrong"), 401, "auth_invalid"); /* optional, not any */
    gateway_stop(&gateway);
}

/* Basic of carl:open sesame, carl:open sesam, dora:open sesame. */
#define CARL  "Authorization: Basic Y2FybDpvcGVuIHNlc2FtZQ==\r\n"
#define WRONG "Authorization: Basic Y2FybDpvcGVuIHNlc2Ft\r\n"
#define DORA  "Authorization: Basic ZG9yYTpvcGVuIHNlc2FtZQ==\r\n"

static void a_password_is_asked_for_elsewhere(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {basic: {realm: 'the \"shop'}}\n"));
    assert_refused(WITH("/head", ""), 401, "auth_missing");
    assert_refused(WITH("/head", WRONG), 401, "auth_invalid");
    assert_refused(WITH("/head", DORA), 401, "auth_invalid");
    assert_refused(WITH("/head", "Authorization: Basic !\r\n"), 401, "auth_invalid");
    assert_refused(WITH("/head", CARL CARL), 401, "auth_invalid");
    assert_upstream(WITH("/head?a=1", CARL), "\r\nx-consumer: carl\r\n", "authorization");
    assert_upstream(WITH("/head?a=1", CARL), "GET /head?a=1 HTTP", NULL); /* known by now */
    ask(gateway.port, WITH("/head", ""), &answer);
    assert_header(&answer, "www-authenticate",
                  "Basic realm=\"the shop\", charset=\"UTF-8\"");
    answer_free(&answer);
    gateway_stop(&gateway);
    /* A body that comes meanwhile waits, and so does the next request. */
    gateway_start(&gateway, yaml_of("  auth: {basic: {}}\n"));
    static const char both[] =
        "POST /echo HTTP/1.1\r\nHost: a\r\n" CARL "Content-Length: 5\r\n\r\nhello"
        "POST /echo HTTP/1.1\r\nHost: a\r\n" WRONG
        "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"
        "POST /echo HTTP/1.1\r\nHost: a\r\n" CARL
        "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n";
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, both, sizeof both - 1);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "hello");
    answer_free(&answer);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 401);
    answer_free(&answer);
    visitor_close(&visitor);
    for (int i = 0; i < 20; i++) { /* clients that disconnect are not waited for */
        visitor_open(&visitor, gateway.port);
        write_all(visitor.fd, WITH("/head", WRONG), strlen(WITH("/head", WRONG)));
        visitor_close(&visitor);
    }
    assert_upstream(WITH("/head", CARL), NULL, NULL);
    gateway_stop(&gateway);
}

#define FORWARD(path, more) "  auth: {forward: {service: one, path: " path more "}}\n"

static void a_forward_auth_service_allows_or_denies_a_request(void **state)
{
    static const struct {
        const char *route, *headers;
        int status;
        const char *reason;
    } cases[] = {
        {FORWARD("/head", ""), "", 200, NULL},
        {FORWARD("/status/204", ""), "", 200, NULL},
        {FORWARD("/status/401", ""), "", 401, "auth_missing"},
        {FORWARD("/status/401", ""), "Authorization: x\r\n", 401, "auth_invalid"},
        {FORWARD("/status/302", ""), "Cookie: a=b\r\n", 401, "auth_invalid"},
        {FORWARD("/status/403", ""), "", 403, "forbidden"},
        {FORWARD("/status/500", ""), "", 403, "forbidden"},
        {FORWARD("/reset", ""), "", 403, "forbidden"},
        {FORWARD("/hang", ", timeout: 50ms"), "", 403, "forbidden"},
        {FORWARD("/hang", ", timeout: 50ms, onError: allow"), "", 200, NULL},
        {FORWARD("/status/403", ", onError: allow"), "", 403, "forbidden"},
    };
    char request[256];
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(""));
    for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
        gateway_publish(&gateway, yaml_of(cases[i].route), 2 + i);
        snprintf(request, sizeof request,
                 "POST /echo HTTP/1.1\r\nHost: a\r\n%sContent-Length: 5\r\n\r\nhello",
                 cases[i].headers);
        ask(gateway.port, request, &answer);
        if (answer.status != cases[i].status)
            fail_msg("%s: %d", cases[i].route, answer.status);
        if (cases[i].reason != NULL)
            assert_header(&answer, "gw-reason", cases[i].reason);
        else
            assert_string_equal(answer.body, "hello");
        answer_free(&answer);
    }
    gateway_stop(&gateway);
    eventually(origin.open == 0); /* questions that were given up are counted by now */
}

static void a_service_has_as_long_to_say_it_as_the_policy_gives(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(FORWARD("/slow/800", ", timeout: 10s")));
    assert_upstream(WITH("/head", ""), NULL, NULL);
    gateway_stop(&gateway);
}

static void its_word_is_kept_and_its_headers_go_on(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(FORWARD("/text/4", ", take: [etag], cache: 1m")));
    for (int i = 0; i < 3; i++) {
        unsigned before = origin.requests;
        assert_upstream(WITH("/head", "ETag: root\r\n"), "\r\netag: \"v1\"\r\n", "root");
        assert_int_equal(origin.requests - before, i == 0 ? 2 : 1);
    }
    unsigned before = origin.requests; /* another question */
    assert_upstream(WITH("/head?b", "ETag: root\r\n"), "\r\netag: \"v1\"\r\n", "root");
    assert_int_equal(origin.requests - before, 2);
    gateway_stop(&gateway);
}

static int status_with_cookie(size_t size)
{
    static char request[32768];
    size_t at = (size_t)snprintf(request, sizeof request,
                                 "GET /count HTTP/1.1\r\nHost: a\r\nCookie: ");

    memset(request + at, 'a', size);
    strcpy(request + at + size, "\r\n\r\n");
    return ask_status(gateway.port, request);
}

static void no_client_makes_the_question_fail_by_its_size(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(FORWARD("/status/401", ", onError: allow")));
    assert_int_equal(status_with_cookie(30000), 401);
    gateway_publish(&gateway, yaml_of(FORWARD("/status/204", "")), 2);
    assert_int_equal(status_with_cookie(30000), 200);
    gateway_publish(&gateway,
                    yaml_of(FORWARD("/status/401", ", onError: allow, send: [cookie, "
                                                   "cookie, cookie, cookie]")),
                    3);
    assert_int_equal(status_with_cookie(30000), 403);
    gateway_stop(&gateway);
}

static void a_word_is_kept_for_the_policy_that_asked(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(FORWARD("/text/4", ", cache: 1h")));
    assert_upstream(WITH("/head", ""), NULL, "etag");
    gateway_publish(&gateway, yaml_of(FORWARD("/text/4", ", take: [etag], cache: 1h")), 2);
    assert_upstream(WITH("/head", ""), "\r\netag: \"v1\"\r\n", NULL);
    gateway_publish(&gateway, yaml_of(FORWARD("/text/4", ", take: [etag], cache: 1s")), 3);
    unsigned before = origin.requests;
    assert_upstream(WITH("/head", ""), NULL, NULL);
    assert_int_equal(origin.requests - before, 2);
    gateway_stop(&gateway);
}

static void a_header_that_ends_here_still_tells_clients_apart(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of(
            "  auth: {apiKey: {}}\n"
            "  headers: {request: {set: {x-was: '${header.x-api-key}'}}}\n"
            "  rateLimit: {rate: 1/1h, scope: node, key: header, header: x-api-key}\n"));
    assert_int_equal(ask_status(gateway.port, KEY("first-key")), 200);
    assert_upstream(KEY("second-key"), "x-was: second-key", "x-api-key");
    assert_refused(WITH("/head", "X-Api-Key: first-key\r\nX-Forwarded-For: 192.0.2.1\r\n"),
                   429, "rate_limited");
    gateway_stop(&gateway);
}

static void what_is_wrong_does_not_go_on_beside_what_is_good(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}, basic: {}}\n"));
    assert_upstream(WITH("/head", WRONG "X-Api-Key: first-key\r\n"), "x-consumer: ann",
                    "authorization");
    gateway_publish(&gateway, yaml_of("  auth: {apiKey: {forward: true}, basic: {}}\n"), 2);
    assert_refused(WITH("/head", CARL "X-Api-Key: wrong\r\n"), 401, "auth_invalid");
    gateway_stop(&gateway);
}

static void a_consumer_has_one_rate_limit_across_its_keys(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  auth: {apiKey: {}}\n"
                          "  rateLimit: {rate: 2/1h, scope: node, key: consumer}\n"));
    assert_int_equal(ask_status(gateway.port, KEY("first-key")), 200);
    assert_int_equal(ask_status(gateway.port, KEY("second-key")), 200);
    assert_int_equal(ask_status(gateway.port, KEY("first-key")), 429);
    assert_int_equal(ask_status(gateway.port, KEY("other-key")), 200);
    assert_int_equal(ask_status(gateway.port, KEY("wrong")), 401); /* is not counted */
    gateway_stop(&gateway);
}

static void rules_authorize_by_group_method_and_consumer(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of("  auth: {apiKey: {}}\n"
                "  authorize: {rules: [{groups: [partners], methods: [GET]}]}\n"));
    assert_upstream(KEY("first-key"), "x-consumer: ann", NULL);
    assert_refused(KEY("other-key"), 403, "forbidden");
    assert_refused("DELETE /head HTTP/1.1\r\nHost: a\r\nX-Api-Key: first-key\r\n\r\n", 403,
                   "forbidden");
    assert_true(gateway_metric(&gateway, "gw_auth_failures_total{policy=\"Route/all\","
                                         "result=\"forbidden\"}") == 2);
    gateway_publish(
        &gateway,
        yaml_of("  auth: {apiKey: {}}\n  authorize: {rules: [{consumers: [bob]}]}\n"), 2);
    assert_upstream(KEY("other-key"), "x-consumer: bob", NULL);
    assert_refused(KEY("first-key"), 403, "forbidden");
    gateway_stop(&gateway);
}

static void a_path_is_one_however_it_is_spelt(void **state)
{
    static const char *const paths[] = {"/head/private",    "/head/x/../private/a",
                                        "/head//private",   "/head/%70rivate",
                                        "/head/./private/", NULL};
    char request[200];
    (void)state;
    gateway_start(&gateway, yaml_of("  authorize: {default: allow, rules: "
                                    "[{effect: deny, paths: [/head/private]}]}\n"));
    for (int i = 0; paths[i] != NULL; i++) {
        snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", paths[i]);
        assert_refused(request, 403, "forbidden");
    }
    assert_upstream(WITH("/head/privately", ""), NULL, NULL);
    gateway_stop(&gateway);
}

static void a_dry_run_only_tells(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  authorize: {mode: dry-run}\n"));
    assert_upstream(WITH("/head", ""), NULL, NULL);
    assert_true(gateway_metric(&gateway, "gw_auth_failures_total{policy=\"Route/all\","
                                         "result=\"would_forbid\"}") == 1);
    gateway_stop(&gateway);
}

static void addresses_are_those_a_trusted_proxy_tells(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  authorize: {rules: [{effect: deny, sources: [10.1.0.0/16]}, "
                          "{sources: [10.0.0.0/8]}]}\n"));
    assert_upstream(WITH("/head", "X-Forwarded-For: 10.0.0.1\r\n"), NULL, NULL);
    assert_refused(WITH("/head", "X-Forwarded-For: 10.1.0.1\r\n"), 403, "forbidden");
    assert_refused(WITH("/head", "X-Forwarded-For: nonsense\r\n"), 403, "forbidden");
    assert_refused(WITH("/head", ""), 403, "forbidden");
    gateway_stop(&gateway);
}

static void a_consumer_s_own_limit_replaces_the_policy_s(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}}\n  rateLimit: {rate: 3/1h, key: "
                                    "consumer, scope: node}\n"));
    for (int i = 0; i < 3; i++)
        assert_int_equal(ask_status(gateway.port, KEY("first-key")), 200);
    assert_int_equal(ask_status(gateway.port, KEY("first-key")), 429);
    assert_int_equal(ask_status(gateway.port, KEY("other-key")), 200);
    assert_int_equal(ask_status(gateway.port, KEY("other-key")), 429);
    gateway_stop(&gateway);
}

/* This node has no allowance, so the request waits and is then checked again, with a key
 * that is not forwarded. */
static void a_request_that_waits_for_its_rate_limit_stays_authenticated(void **state)
{
    (void)state;
    gateway_shared_counters = shared_counters_new();
    assert_non_null(gateway_shared_counters);
    gateway_shared_counters->tokens.mode = TOKENS_PARTS;
    gateway_shared_counters->quotas.has_owner = true;
    gateway_start(&gateway, yaml_of("  auth: {apiKey: {}}\n  rateLimit: {rate: 3/1h, key: "
                                    "consumer, strict: true}\n"));
    assert_refused(KEY("first-key"), 429, "rate_limited");
    gateway_stop(&gateway);
    shared_counters_free(gateway_shared_counters);
    gateway_shared_counters = NULL;
}

static void every_reading_of_a_path_has_to_be_allowed(void **state)
{
    static const char *const paths[] = {"/head/private%2Fa",
                                        "/head%2fprivate",
                                        "/head/private;x",
                                        "/head;x/private/a",
                                        "/head/private%3bx",
                                        "/head;x%2Fprivate",
                                        "/head;x%2Fy/private",
                                        "/head%3Bx%2Fy/private",
                                        "/head/all%3Adelete",
                                        "/head/@root",
                                        NULL};
    char request[200];
    (void)state;
    gateway_start(
        &gateway,
        yaml_of("  authorize: {default: allow, rules: [{effect: deny, "
                "paths: [/head/private, '/head/all:delete', /head/%40root]}]}\n"));
    for (int i = 0; paths[i] != NULL; i++) {
        snprintf(request, sizeof request, WITH("%s", ""), paths[i]);
        /* The last path has one reading, which the rule denies. */
        if (paths[i + 1] == NULL)
            assert_refused(request, 403, "forbidden");
        else
            assert_refused(request, 400, "bad_request");
    }
    assert_upstream(WITH("/head/a%2Fprivate;x", ""), "GET /head/a%2Fprivate;x HTTP", NULL);
    gateway_publish(
        &gateway, yaml_of("  authorize: {rules: [{paths: [/head/public, /head/a%2Fb]}]}\n"),
        2);
    assert_upstream(WITH("/head/public/a%2Fb;c", ""), NULL, NULL);
    assert_upstream(WITH("/head/a%2Fb/c", ""), NULL, NULL);
    assert_refused(WITH("/head/a/b", ""), 403, "forbidden");
    assert_refused(WITH("/head/public;x", ""), 400, "bad_request");
    assert_refused(WITH("/head/public%2Fa", ""), 400, "bad_request");
    gateway_stop(&gateway);
}

static void no_parameter_leads_around_a_guarded_route(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: staff}\n"
                          "spec: {match: {path: {prefix: /head/staff}}, service: one, "
                          "auth: {apiKey: {}}}\n"));
    assert_refused(WITH("/head/staff;x/a", ""), 400, "bad_request");
    assert_refused(WITH("/head/staff/a;x", ""), 401, "auth_missing");
    assert_upstream(WITH("/head/open;x", ""), NULL, NULL);
    assert_upstream(WITH("/head/open/a;x", ""), NULL, NULL);
    gateway_stop(&gateway);
}

static void all_ways_may_be_required_and_a_key_stand_in_any_header(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  auth: {require: all, apiKey: {header: x-token}, "
                          "forward: {service: one, path: /badge, send: [x-badge]}}\n"));
    assert_upstream(WITH("/head", "X-Token: first-key\r\nX-Badge: 1\r\n"),
                    "x-consumer: ann", "first-key");
    assert_refused(WITH("/head", "X-Token: wrong\r\nX-Badge: 1\r\n"), 401, "auth_invalid");
    assert_int_equal(ask_status(gateway.port, WITH("/head", "X-Token: first-key\r\n")),
                     401);
    assert_int_equal(
        ask_status(gateway.port, WITH("/head", "X-Api-Key: first-key\r\nX-Badge: 1\r\n")),
        401);
    /* What `send` does not name, the Service does not see. */
    gateway_publish(&gateway, yaml_of(FORWARD("/badge", "")), 2);
    assert_int_equal(ask_status(gateway.port, WITH("/head", "X-Badge: 1\r\n")), 401);
    gateway_stop(&gateway);
}

#define FROM(address) WITH("/head", "X-Forwarded-For: " address "\r\n")

static void where_some_addresses_are_allowed_no_other_is(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  addresses: {allow: [10.1.0.0/16], deny: [10.0.0.0/8]}\n"));
    assert_upstream(FROM("10.1.0.1"), NULL, NULL);
    assert_refused(FROM("192.0.2.1"), 403, "address_denied");
    gateway_stop(&gateway);
}

static void an_address_in_deny_or_the_deny_list_gets_403(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  addresses: {deny: [10.0.0.0/8], denyList: {inline: "
                                    "\"192.0.2.0/24\\n\"}}\n"));
    assert_refused(FROM("10.1.0.1"), 403, "address_denied");
    assert_refused(FROM("192.0.2.1"), 403, "address_denied");
    assert_upstream(FROM("198.51.100.1"), NULL, NULL);
    gateway_stop(&gateway);
}

static void a_request_costs_its_whole_network_what_the_limit_says(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of("  rateLimit: {rate: 10/1h, scope: node, cost: 4, ipv6Prefix: 48}\n"));
    assert_upstream(FROM("2001:db8:1:1::1"), NULL, NULL);
    assert_upstream(FROM("2001:db8:1:2::1"), NULL, NULL);
    assert_refused(FROM("2001:db8:1:3::1"), 429, "rate_limited");
    assert_upstream(FROM("2001:db8:2:1::1"), NULL, NULL);
    gateway_stop(&gateway);
}

static void a_consumer_has_its_own_burst(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of(
            "  auth: {apiKey: {}}\n  rateLimit: {rate: 9/1h, key: consumer, scope: node}\n"
            "---\napiVersion: gw/v1\nkind: Consumer\nmetadata: {name: dora}\n"
            "spec: {rateLimit: {rate: 5/1h, burst: 2}, apiKeys: [{id: a, sha256: "
            "3df50265d17675f77124db6543e67b8e7452beaf8741119581f8dc216367904a}]}\n"));
    for (int i = 0; i < 3; i++)
        assert_int_equal(ask_status(gateway.port, KEY("dora-key")), i < 2 ? 200 : 429);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_consumer_s_own_limit_replaces_the_policy_s),
        cmocka_unit_test(a_request_that_waits_for_its_rate_limit_stays_authenticated),
        cmocka_unit_test(a_key_lets_its_consumer_pass),
        cmocka_unit_test(keys_overlap_and_run_out),
        cmocka_unit_test(a_key_may_stand_in_the_query),
        cmocka_unit_test(two_keys_are_none),
        cmocka_unit_test(a_client_cannot_forge_the_consumer_headers),
        cmocka_unit_test(a_password_is_asked_for_elsewhere),
        cmocka_unit_test(a_forward_auth_service_allows_or_denies_a_request),
        cmocka_unit_test(what_is_wrong_does_not_go_on_beside_what_is_good),
        cmocka_unit_test(its_word_is_kept_and_its_headers_go_on),
        cmocka_unit_test(no_client_makes_the_question_fail_by_its_size),
        cmocka_unit_test(a_word_is_kept_for_the_policy_that_asked),
        cmocka_unit_test(a_header_that_ends_here_still_tells_clients_apart),
        cmocka_unit_test(a_consumer_has_one_rate_limit_across_its_keys),
        cmocka_unit_test(rules_authorize_by_group_method_and_consumer),
        cmocka_unit_test(a_path_is_one_however_it_is_spelt),
        cmocka_unit_test(a_dry_run_only_tells),
        cmocka_unit_test(addresses_are_those_a_trusted_proxy_tells),
        cmocka_unit_test(every_reading_of_a_path_has_to_be_allowed),
        cmocka_unit_test(no_parameter_leads_around_a_guarded_route),
        cmocka_unit_test(all_ways_may_be_required_and_a_key_stand_in_any_header),
        cmocka_unit_test(where_some_addresses_are_allowed_no_other_is),
        cmocka_unit_test(a_request_costs_its_whole_network_what_the_limit_says),
        cmocka_unit_test(a_consumer_has_its_own_burst),
        cmocka_unit_test(a_service_has_as_long_to_say_it_as_the_policy_gives),
        cmocka_unit_test(an_address_in_deny_or_the_deny_list_gets_403),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
