/* What apply accepts of issuers and password hashes, and the stored format that it needs.
 */
#include "tests/unit/model/fixture.h"

#define JWKS(spec) GW "kind: Jwks\nmetadata: {name: a}\nspec: {" spec "}\n"
#define BASIC(spec) \
    GW "kind: Consumer\nmetadata: {name: a}\nspec: {basic: {user: a" spec "}}\n"
#define POLICY(spec) GW "kind: Policy\nmetadata: {name: a}\nspec: {" spec "}\n"
#define ROUTE(spec)  GW "kind: Route\nmetadata: {name: a}\nspec: {" spec "}\n"
#define BCRYPT(prefix) \
    ", bcrypt: '" prefix "dhc9yCut9zjf8JWJ6jRAiumcbJh7RG9pZg4LbnexI4J3To84flqLy'"

#define KEYS(padding)                                   \
    "issuer: 'https://id', keys: {inline: "             \
    "'{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\"," \
    "\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo" padding "\"}]}'}"
#define CLAIMS(map) POLICY("auth: {jwt: {jwks: a, claimsToHeaders: {" map "}}}")

static void a_reversed_claims_to_headers_is_accepted_with_a_warning(void **state)
{
    static const struct {
        const char *yaml;
        bool warns;
    } cases[] = {{CLAIMS("x-user: sub"), true},
                 {CLAIMS("sub: x-a, X-Org: org"), true},
                 {CLAIMS("remote-user: preferred_username"), true},
                 {CLAIMS("remote-email: email"), true},
                 {CLAIMS("sub: x-user, email: email"), false},
                 {CLAIMS("x-hasura-role: x-role, org-id: org"), false},
                 {CLAIMS("'https://my-shop/email': email"), false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct diagnostics diagnostics;
        diagnostics_init(&diagnostics);
        struct resource *resource = decode_text(cases[i].yaml, &diagnostics);
        assert_non_null(resource);
        if (has_problem(&diagnostics, "looks_reversed", "CLAIM: HEADER") != cases[i].warns)
            fail_msg("wrong result for %s", cases[i].yaml);
        resource_unref(resource);
        diagnostics_deinit(&diagnostics);
    }
}

static void a_ban_without_statuses_is_accepted_with_a_warning(void **state)
{
    struct diagnostics diagnostics;

    (void)state;
    diagnostics_init(&diagnostics);
    resource_unref(decode_text(POLICY("ban: {after: 2}"), &diagnostics));
    assert_int_equal(diagnostics.count, 0);
    struct resource *resource =
        decode_text(POLICY("ban: {after: 2, status: []}"), &diagnostics);
    assert_non_null(resource);
    assert_true(has_problem(&diagnostics, "no_effect", "no client is banned"));
    resource_unref(resource);
    diagnostics_deinit(&diagnostics);
}

static void a_rate_of_zero_is_one_error(void **state)
{
    struct diagnostics diagnostics;

    (void)state;
    diagnostics_init(&diagnostics);
    assert_null(decode_text(POLICY("rateLimit: {rate: 0/1s}"), &diagnostics));
    assert_int_equal(diagnostics.count, 1);
    assert_true(has_problem(&diagnostics, "out_of_bounds", "at least one request"));
    diagnostics_deinit(&diagnostics);
}

static void a_rejection_names_its_cause(void **state)
{
    static const char *const cases[][2] = {
        {JWKS("issuer: shop-auth"), "set url or keys"},
        {BASIC(BCRYPT("$2y$15$")), "cost 15 is above the limit of 14"},
        {BASIC(BCRYPT("$2x$10$")), "$2a$, $2b$ or $2y$"},
        {BASIC(BCRYPT("ann:$2y$10$")), "after the colon"},
        {BASIC(""), "exactly one of scrypt and bcrypt"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct diagnostics diagnostics;
        diagnostics_init(&diagnostics);
        resource_unref(decode_text(cases[i][0], &diagnostics));
        if (!has_problem(&diagnostics, "bad_value", cases[i][1]))
            fail_msg("no '%s' for %s", cases[i][1], cases[i][0]);
        diagnostics_deinit(&diagnostics);
    }
}

static void count_field(void *context, const char *path, uint64_t needed)
{
    (void)path;
    assert_int_equal(needed, 7);
    ++*(unsigned *)context;
}

static void what_an_older_node_cannot_enforce_needs_format_7(void **state)
{
    static const struct {
        const char *yaml;
        unsigned newer_count;
    } cases[] = {
        {JWKS("issuer: 'https://id'"), 0},
        {JWKS("issuer: 'urn:shop', url: 'https://id/keys'"), 1},
        {JWKS("issuer: 'https://id', algorithms: [ES256, ES384, ES512]"), 2},
        {JWKS(KEYS("")), 0},
        {JWKS(KEYS("=")), 1},
        {BASIC(BCRYPT("$2b$14$")), 1},
        {POLICY("authorize: {rules: [{claims: {realm.roles: a}}]}"), 1},
        {POLICY("authorize: {rules: [{claims: {'https://e.com/roles': a}}]}"), 0},
        {POLICY("auth: {jwt: {jwks: a, claimsToHeaders: {a.b: x-b}}}"), 1},
        {POLICY("auth: {forward: {service: a, take: [x-b, authorization]}}"), 1},
        {POLICY("auth: {forward: {service: a, host: endpoint, relay: false}}"), 0},
        {POLICY("auth: {forward: {service: a, host: client, relay: true}}"), 2},
        {POLICY("headers: {request: {set: {a: '${jwt.sub}', b: '$${jwt.a.b}'}}}"), 0},
        {POLICY("headers: {request: {set: {a: b, c: 'x${jwt.a.b}'}}}"), 1},
        {ROUTE("service: a, rewrite: {path: '/${jwt.a.b}'}"), 1},
        {ROUTE("respond: {body: {inline: '${jwt.a.b}'}}"), 1}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct diagnostics diagnostics;
        unsigned count = 0;
        diagnostics_init(&diagnostics);
        struct resource *resource = decode_text(cases[i].yaml, &diagnostics);
        print_diagnostics(&diagnostics);
        assert_non_null(resource);
        schema_newer_fields(kind_schema(resource->kind), resource->spec, "spec", 6,
                            count_field, &count);
        if (count != cases[i].newer_count)
            fail_msg("%u newer fields in %s", count, cases[i].yaml);
        resource_unref(resource);
        diagnostics_deinit(&diagnostics);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reversed_claims_to_headers_is_accepted_with_a_warning),
        cmocka_unit_test(a_ban_without_statuses_is_accepted_with_a_warning),
        cmocka_unit_test(a_rate_of_zero_is_one_error),
        cmocka_unit_test(a_rejection_names_its_cause),
        cmocka_unit_test(what_an_older_node_cannot_enforce_needs_format_7),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
