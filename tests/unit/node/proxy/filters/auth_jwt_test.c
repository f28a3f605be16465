/* JWT authentication in the proxy: accepted tokens, forged tokens, and what the upstream
 * receives. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/pki/issuer.h"

static struct origin origin;
static struct gateway gateway;
static struct issuer issuer, other;
static const char *jwks_more = ""; /* fields of the Jwks */

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    issuer_init(&issuer);
    issuer_init(&other);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    issuer_deinit(&issuer);
    issuer_deinit(&other);
    origin_stop(&origin);
    return 0;
}

/* A Route for all with `route` in its spec, and one for /head/open without
 * authentication. */
static const char *yaml_of(const struct issuer *of, const char *route)
{
    static char yaml[8192];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Jwks\nmetadata: {name: id}\n"
             "spec: {issuer: \"https://id\", keys: {inline: '%s'}, %s}\n---\n"
             "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\n"
             "spec: {groups: [staff], jwtSubjects: [\"https://id|a-1\"]}\n---\n"
             "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: gone}\n"
             "spec: {disabled: true, jwtSubjects: [\"https://id|g-1\"]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: open}\n"
             "spec: {match: {path: {prefix: /head/open}}, service: one}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
             of->jwks, jwks_more, (unsigned)origin.port, route);
    return yaml;
}

#define PLAIN "  auth: {jwt: {jwks: id, audience: [shop]}}\n"

/* "Bearer …", good for an hour, with `more` in its payload: `"sub":"bob"`. */
static const char *bearer(const struct issuer *of, const char *more)
{
    static char text[4096];
    char payload[2048];
    snprintf(payload, sizeof payload,
             "{\"iss\":\"https://id\",\"aud\":\"shop\",\"exp\":%llu%s%s}",
             (unsigned long long)time_wall_ms() / 1000 + 3600, more[0] == '\0' ? "" : ",",
             more);
    char *token = issuer_token(of->ec, SLICE(""), EVP_sha256(), false,
                               "{\"alg\":\"ES256\",\"kid\":\"ec\"}", payload);
    snprintf(text, sizeof text, "Authorization: Bearer %s\r\n", token);
    free(token);
    return text;
}

static void get(const char *path, const char *headers, struct answer *answer)
{
    char request[8192];
    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: a\r\n%s\r\n", path,
             headers);
    ask(gateway.port, request, answer);
}

static void assert_refused(const char *headers, unsigned status)
{
    struct answer answer;
    unsigned before = origin.requests;
    get("/head", headers, &answer);
    assert_int_equal(answer.status, status);
    if (status == 401)
        assert_non_null(strstr(header_of(&answer, "www-authenticate"), "Bearer"));
    answer_free(&answer);
    assert_int_equal(origin.requests, before);
}

static void assert_upstream(const char *path, const char *headers, const char *has,
                            const char *has_not)
{
    struct answer answer;
    get(path, headers, &answer);
    assert_int_equal(answer.status, 200);
    if (has != NULL && strcasestr(answer.body, has) == NULL)
        fail_msg("no '%s' in: %s", has, answer.body);
    if (has_not != NULL && strcasestr(answer.body, has_not) != NULL)
        fail_msg("'%s' in: %s", has_not, answer.body);
    answer_free(&answer);
}

static void a_token_lets_its_bearer_pass(void **state)
{
    char twice[8192];
    (void)state;
    gateway_start(&gateway, yaml_of(&issuer, PLAIN));
    assert_refused("", 401);
    assert_refused("Authorization: Basic YTpi\r\n", 401);
    assert_refused("Authorization: Bearer\r\n", 401);
    assert_refused("Authorization: Bearer a.b.c\r\n", 401);
    for (int i = 0; i < 3; i++) /* from the second on its signature is known */
        assert_upstream("/head", bearer(&issuer, "\"sub\":\"bob\""),
                        "\r\nx-consumer: jwt:bob\r\n", NULL);
    assert_upstream("/head", bearer(&issuer, "\"sub\":\"bob\""),
                    "\r\nauthorization: bearer ", NULL);
    assert_upstream("/head", bearer(&issuer, "\"sub\":\"a-1\""),
                    "\r\nx-consumer: ann\r\nx-consumer-groups: staff\r\n", NULL);
    assert_refused(bearer(&issuer, "\"sub\":\"g-1\""), 401); /* disabled */
    assert_refused(bearer(&issuer, "\"sub\":\"a\\r\\nx-evil: 1\""), 401);
    assert_refused(bearer(&other, "\"sub\":\"bob\""), 401);
    snprintf(twice, sizeof twice, "%s", bearer(&issuer, "\"sub\":\"bob\""));
    snprintf(twice + strlen(twice), sizeof twice - strlen(twice), "%s",
             bearer(&issuer, "\"sub\":\"a-1\""));
    assert_refused(twice, 401);
    gateway_stop(&gateway);
}

static void other_keys_make_old_tokens_bad(void **state)
{
    char old[4096];
    (void)state;
    gateway_start(&gateway, yaml_of(&issuer, PLAIN));
    snprintf(old, sizeof old, "%s", bearer(&issuer, "\"sub\":\"bob\""));
    assert_upstream("/head", old, NULL, NULL);
    assert_upstream("/head", old, NULL, NULL);
    gateway_publish(&gateway, yaml_of(&other, PLAIN), 2);
    assert_refused(old, 401);
    assert_upstream("/head", bearer(&other, "\"sub\":\"bob\""), NULL, NULL);
    gateway_stop(&gateway);
}

/* What a token gets that is signed by ES256 and ends in so many seconds. */
static unsigned status_of(const char *iss, int64_t left_s)
{
    char payload[256], request[2048];
    snprintf(payload, sizeof payload,
             "{\"iss\":\"%s\",\"aud\":\"shop\",\"sub\":\"bob\",\"exp\":%lld}", iss,
             (long long)(time_wall_ms() / 1000) + left_s);
    char *token = issuer_token(issuer.ec, SLICE(""), EVP_sha256(), false,
                               "{\"alg\":\"ES256\",\"kid\":\"ec\"}", payload);
    snprintf(request, sizeof request,
             "GET /head HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer %s\r\n\r\n", token);
    free(token);
    return ask_status(gateway.port, request);
}

static const char *yaml_with_jwks(const char *more)
{
    jwks_more = more;
    const char *yaml = yaml_of(&issuer, PLAIN);
    jwks_more = "";
    return yaml;
}

static void a_token_has_to_name_the_issuer_to_the_letter(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_with_jwks(""));
    assert_int_equal(status_of("https://other", 3600), 401);
    assert_int_equal(status_of("https://id/", 3600), 401);
    assert_int_equal(status_of("https://id", 3600), 200);
    gateway_stop(&gateway);
}

static void only_the_algorithms_that_are_listed_count(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_with_jwks("algorithms: [RS256, EdDSA]"));
    assert_int_equal(status_of("https://id", 3600), 401);
    gateway_publish(&gateway, yaml_with_jwks("algorithms: [ES256]"), 2);
    assert_int_equal(status_of("https://id", 3600), 200);
    gateway_stop(&gateway);
}

static void a_token_that_has_expired_passes_within_the_leeway(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_with_jwks("leeway: 30m"));
    assert_int_equal(status_of("https://id", -600), 200);
    assert_int_equal(status_of("https://id", -1802), 401);
    gateway_stop(&gateway);
}

static void claims_become_headers_that_a_client_cannot_forge(void **state)
{
    char spoofed[4096];
    (void)state;
    gateway_start(&gateway,
                  yaml_of(&issuer,
                          "  auth: {jwt: {jwks: id, forward: false, claimsToHeaders: "
                          "{sub: x-user, roles: x-roles, n: x-n}}}\n"
                          "  headers: {request: {set: {x-mail: \"${jwt.mail}\"}}}\n"));
    snprintf(spoofed, sizeof spoofed, "X-User: root\r\nX_User: root\r\nx-roles: root\r\n%s",
             bearer(&issuer,
                    "\"sub\":\"bob\",\"roles\":[\"a\",\"b\"],\"n\":7,\"mail\":\"b@b\""));
    assert_upstream("/head", spoofed, "\r\nx-user: bob\r\n", "root");
    assert_upstream("/head", spoofed, "\r\nx-roles: a,b\r\n", "bearer");
    assert_upstream("/head", spoofed, "\r\nx-mail: b@b\r\n", NULL);
    assert_upstream("/head/open", "X-User: root\r\nx_user: root\r\n", NULL, "root");
    gateway_stop(&gateway);
}

static void scopes_and_claims_authorize_a_request(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of(&issuer, "  auth: {jwt: {jwks: id, scopes: [read]}}\n"
                                   "  authorize: {rules: [{claims: {role: admin}}, "
                                   "{scopes: [all, some]}]}\n"));
    assert_refused(bearer(&issuer, "\"sub\":\"bob\",\"role\":\"admin\""), 403);
    assert_refused(bearer(&issuer, "\"scope\":\"read\",\"role\":\"admins\""), 403);
    assert_refused(bearer(&issuer, "\"scope\":\"readall\""), 403);
    assert_upstream("/head",
                    bearer(&issuer, "\"scope\":\"read\",\"role\":[\"a\",\"admin\"]"), NULL,
                    NULL);
    assert_upstream("/head", bearer(&issuer, "\"scp\":[\"read\",\"some\"]"), NULL, NULL);
    gateway_stop(&gateway);
}

static void nested_claims_work_in_rules_headers_and_templates(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of(&issuer,
                "  auth: {jwt: {jwks: id, claimsToHeaders: {realm.roles: x-roles}}}\n"
                "  authorize: {rules: [{claims: {realm.roles: admin}}]}\n"
                "  headers: {request: {set: {x-level: \"${jwt.realm.level}\"}}}\n"));
    assert_refused(bearer(&issuer, "\"realm\":{\"roles\":[\"user\"]}"), 403);
    const char *admin =
        bearer(&issuer, "\"realm\":{\"roles\":[\"a\",\"admin\"],\"level\":3}");
    assert_upstream("/head", admin, "\r\nx-roles: a,admin\r\n", NULL);
    assert_upstream("/head", admin, "\r\nx-level: 3\r\n", NULL);
    gateway_stop(&gateway);
}

static void a_token_is_looked_for_where_the_policy_says(void **state)
{
    char token[2048], text[2100];
    (void)state;
    gateway_start(&gateway, yaml_of(&issuer, "  auth: {jwt: {jwks: id, audience: [shop], "
                                             "from: [header.x-token, query.t]}}\n"));
    const char *usual = bearer(&issuer, "\"sub\":\"bob\"");
    assert_refused(usual, 401);
    assert_int_equal(sscanf(usual, "Authorization: Bearer %2047s", token), 1);
    snprintf(text, sizeof text, "X-Token: %s\r\n", token);
    assert_upstream("/head", text, "x-consumer: jwt:bob", NULL);
    snprintf(text, sizeof text, "/head?t=%s", token);
    assert_upstream(text, "", "x-consumer: jwt:bob", NULL);
    gateway_stop(&gateway);
}

static void a_token_for_another_audience_is_refused(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of(&issuer, "  auth: {jwt: {jwks: id, audience: [bank]}}\n"));
    assert_refused(bearer(&issuer, "\"sub\":\"bob\""), 401);
    gateway_publish(&gateway,
                    yaml_of(&issuer, "  auth: {jwt: {jwks: id, audience: [bank, shop]}}\n"),
                    2);
    assert_upstream("/head", bearer(&issuer, "\"sub\":\"bob\""), NULL, NULL);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_lets_its_bearer_pass),
        cmocka_unit_test(other_keys_make_old_tokens_bad),
        cmocka_unit_test(a_token_has_to_name_the_issuer_to_the_letter),
        cmocka_unit_test(only_the_algorithms_that_are_listed_count),
        cmocka_unit_test(a_token_that_has_expired_passes_within_the_leeway),
        cmocka_unit_test(claims_become_headers_that_a_client_cannot_forge),
        cmocka_unit_test(nested_claims_work_in_rules_headers_and_templates),
        cmocka_unit_test(scopes_and_claims_authorize_a_request),
        cmocka_unit_test(a_token_is_looked_for_where_the_policy_says),
        cmocka_unit_test(a_token_for_another_audience_is_refused),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
