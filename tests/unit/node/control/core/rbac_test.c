/* Authorization of admin API requests. */
#include "node/control/core/admin_routes.h"

#include "tests/unit/model/fixture.h"

#include <openssl/sha.h>

#define NOW_MS 1800000000000u /* 2027-01-15 */

static struct catalog catalog;
static struct rbac rights;
static struct error err;
static struct address home, away;

static void put(struct catalog *into, const char *name, const char *spec)
{
    struct diagnostics diagnostics;
    char text[1024];

    snprintf(text, sizeof text, GW "kind: Admin\nmetadata: {name: %s}\nspec: {%s}\n", name,
             spec);
    diagnostics_init(&diagnostics);
    struct resource *resource = decode_text(text, &diagnostics);
    if (resource == NULL)
        print_diagnostics(&diagnostics);
    assert_non_null(resource);
    assert_true(catalog_put(into, resource));
    resource_unref(resource);
    diagnostics_deinit(&diagnostics);
}

static char hash[65];

/* `tokens: [...]` with the hash of this token. */
static const char *token(const char *text, const char *expires)
{
    static char out[256];
    uint8_t bytes[32];

    SHA256((const unsigned char *)text, strlen(text), bytes);
    slice_to_hex(slice_of(bytes, sizeof bytes), hash);
    snprintf(out, sizeof out, "tokens: [{id: a, sha256: '%s'%s%s}]", hash,
             expires[0] == '\0' ? "" : ", expires: ", expires);
    return out;
}

static int begin(void **state)
{
    (void)state;
    catalog_init(&catalog);
    err = ERROR_NONE;
    assert_int_equal(address_parse(SLICE("10.0.0.1:4000"), &home, &err), GW_OK);
    assert_int_equal(address_parse(SLICE("192.0.2.9:4000"), &away, &err), GW_OK);
    return 0;
}

static int end(void **state)
{
    (void)state;
    catalog_deinit(&catalog);
    return 0;
}

static enum result ask_by_token(const char *text, const struct address *from)
{
    return rbac_find(
        &catalog, &(struct admin_client){.token = slice_from_string(text), .address = from},
        NOW_MS, &rights, &err);
}

static enum result ask_by_certificate(const char *name, const char *subject)
{
    struct identity identity = {.kind = name[0] == '\0' ? IDENTITY_NONE : IDENTITY_ADMIN};

    snprintf(identity.name, sizeof identity.name, "%s", name);
    return rbac_find(&catalog,
                     &(struct admin_client){.identity = &identity,
                                            .subject = slice_from_string(subject),
                                            .address = &home},
                     NOW_MS, &rights, &err);
}

static void a_client_of_the_admin_socket_has_the_admin_role(void **state)
{
    (void)state;
    assert_int_equal(
        rbac_find(NULL, &(struct admin_client){.is_local = true}, NOW_MS, &rights, &err),
        GW_OK);
    assert_int_equal(rights.role, ADMIN_ADMIN);
    assert_string_equal(rights.actor, "socket");
}

static void a_token_is_its_admins_until_it_expires(void **state)
{
    (void)state;
    put(&catalog, "ann", token("secret", ""));
    assert_int_equal(ask_by_token("secret", &home), GW_OK);
    assert_int_equal(rights.role, ADMIN_VIEWER); /* the least, where none is given */
    assert_string_equal(rights.actor, "admin:ann");
    assert_int_equal(ask_by_token("secre", &home), GW_UNAUTHORISED);
    assert_int_equal(ask_by_token("", &home), GW_UNAUTHORISED);
    assert_int_equal(ask_by_token(hash, &home), GW_UNAUTHORISED);
    put(&catalog, "ann", token("secret", "2027-01-15T09:00:00Z"));
    assert_int_equal(ask_by_token("secret", &home), GW_OK);
    put(&catalog, "ann", token("secret", "2027-01-15T07:00:00Z"));
    assert_int_equal(ask_by_token("secret", &home), GW_UNAUTHORISED);
}

static void sources_restrict_the_addresses_of_an_admin(void **state)
{
    char spec[512];

    (void)state;
    snprintf(spec, sizeof spec, "role: admin, sources: [10.0.0.0/8], %s",
             token("secret", ""));
    put(&catalog, "ann", spec);
    assert_int_equal(ask_by_token("secret", &home), GW_OK);
    assert_int_equal(ask_by_token("secret", &away), GW_FORBIDDEN);
}

static void the_first_certificate_is_admin_until_an_admin_says_otherwise(void **state)
{
    (void)state;
    assert_int_equal(ask_by_certificate("init", "CN=init"), GW_OK);
    assert_int_equal(rights.role, ADMIN_ADMIN);
    assert_string_equal(rights.actor, "admin:init");
    put(&catalog, "init", "role: viewer, certificates: [CN=init]");
    assert_int_equal(ask_by_certificate("init", "CN=init"), GW_OK);
    assert_int_equal(rights.role, ADMIN_VIEWER);
    put(&catalog, "init", "role: admin");
    assert_int_equal(ask_by_certificate("init", "CN=init"), GW_UNAUTHORISED);
}

static void other_certificates_need_an_admin_that_lists_them(void **state)
{
    (void)state;
    assert_int_equal(ask_by_certificate("", "CN=ann,O=Shop"), GW_UNAUTHORISED);
    put(&catalog, "ann", "role: operator, certificates: ['CN=ann,O=Shop']");
    assert_int_equal(ask_by_certificate("", "CN=ann,O=Shop"), GW_OK);
    assert_int_equal(rights.role, ADMIN_OPERATOR);
    assert_int_equal(ask_by_certificate("", "CN=ann"), GW_UNAUTHORISED);

    /* A node is no administrator, whatever an Admin lists. */
    struct identity node = {.kind = IDENTITY_NODE, .node_id = 3};
    put(&catalog, "bob", "role: admin, certificates: ['CN=us-1']");
    assert_int_equal(
        rbac_find(&catalog,
                  &(struct admin_client){.identity = &node, .subject = SLICE("CN=us-1")},
                  NOW_MS, &rights, &err),
        GW_UNAUTHORISED);
}

static bool may(const char *spec, enum kind kind)
{
    char text[512];

    snprintf(text, sizeof text, "%s, %s", spec, token("secret", ""));
    put(&catalog, "ann", text);
    assert_int_equal(ask_by_token("secret", &home), GW_OK);
    return rbac_may_write(&rights, kind, &err);
}

static void writes_are_limited_by_role_and_kinds(void **state)
{
    (void)state;
    assert_false(may("role: viewer", KIND_ROUTE));
    assert_int_equal(err.code, GW_FORBIDDEN);
    assert_true(may("role: operator", KIND_ROUTE));
    assert_false(may("role: operator", KIND_ADMIN));
    assert_true(may("role: admin", KIND_ADMIN));
    assert_true(may("role: operator, kinds: [Route, Service]", KIND_SERVICE));
    assert_false(may("role: operator, kinds: [Route, Service]", KIND_LISTENER));
    assert_false(may("role: admin, kinds: [Route]", KIND_ADMIN));
}

static enum result after(const char *name, const char *spec)
{
    struct catalog next;

    catalog_clone(&catalog, &next);
    if (spec == NULL)
        assert_true(catalog_delete(&next, KIND_ADMIN, slice_from_string(name)));
    else
        put(&next, name, spec);
    enum result result = rbac_check_last(&catalog, &next, NOW_MS, &err);
    catalog_deinit(&next);
    return result;
}

static void the_last_admin_stays(void **state)
{
    char ann[512];

    (void)state;
    /* The first certificate is admin: others may come and go, it may not. */
    assert_int_equal(after("view", "role: viewer"), GW_OK);
    assert_int_equal(after("init", "role: admin"), GW_CONFLICT);
    snprintf(ann, sizeof ann, "role: admin, %s", token("secret", ""));
    put(&catalog, "ann", ann);
    assert_int_equal(after("init", "role: admin"), GW_OK);
    assert_int_equal(after("ann", NULL), GW_CONFLICT);
    assert_int_equal(after("ann", "role: admin"), GW_CONFLICT);
    snprintf(ann, sizeof ann, "role: operator, %s", token("secret", ""));
    assert_int_equal(after("ann", ann), GW_CONFLICT);
    snprintf(ann, sizeof ann, "role: admin, %s", token("old", "2027-01-15T07:00:00Z"));
    assert_int_equal(after("ann", ann), GW_CONFLICT);
    put(&catalog, "bob", "role: admin, certificates: [CN=bob]");
    assert_int_equal(after("ann", NULL), GW_OK);
}

static void only_bearer_is_a_token(void **state)
{
    struct slice text;

    (void)state;
    assert_true(rbac_read_bearer(SLICE("bearer abc "), &text));
    assert_true(slice_equal(text, SLICE("abc")));
    assert_false(rbac_read_bearer(SLICE("Basic abc"), &text));
    assert_false(rbac_read_bearer(SLICE("Bearerabc"), &text));
    assert_true(rbac_read_bearer(SLICE("Bearer "), &text) && text.data != NULL);
}

static void an_address_is_throttled_after_wrong_tokens(void **state)
{
    static struct login_throttle login_throttle;

    (void)state;
    for (unsigned i = 0; i < LOGIN_THROTTLE_BURST; i++) {
        assert_true(login_throttle_may_try(&login_throttle, &home, 1000));
        login_throttle_note(&login_throttle, &home, 1000);
    }
    assert_false(login_throttle_may_try(&login_throttle, &home, 1000));
    assert_true(login_throttle_may_try(&login_throttle, &away, 1000));
    assert_false(login_throttle_may_try(&login_throttle, &home, 1999));
    assert_true(login_throttle_may_try(&login_throttle, &home, 2000));
    assert_int_equal(login_throttle.wrong_total, LOGIN_THROTTLE_BURST);
    assert_int_equal(login_throttle.limited_total, 2);
}

/* Every API path is listed here with its minimum role, so a new path needs an explicit
 * decision. */
static void each_address_takes_a_role(void **state)
{
    static const struct {
        const char *role, *method, *path;
    } all[] = {
        {"viewer", "GET", "v1/resources/*"},
        {"viewer", "GET", "v1/resources/*/*"},
        {"viewer", "GET", "v1/history"},
        {"viewer", "GET", "v1/watch"},
        {"viewer", "GET", "v1/cluster/status"},
        {"viewer", "GET", "v1/cluster/members"},
        {"viewer", "GET", "v1/cluster/leader"},
        {"viewer", "GET", "v1/cluster/tokens"},
        {"viewer", "GET", "v1/cluster/upgrade"},
        {"viewer", "GET", "v1/cluster/faults"},
        {"viewer", "GET", "v1/cluster/certs"},
        {"viewer", "GET", "v1/cluster/keys"},
        {"viewer", "GET", "v1/breakers"},
        {"viewer", "GET", "v1/breakers/*"},
        {"viewer", "GET", "v1/bans"},
        {"operator", "POST", "v1/bans"},
        {"operator", "DELETE", "v1/bans/*"},
        {"viewer", "GET", "v1/limits"},
        {"viewer", "GET", "v1/health"},
        {"viewer", "GET", "v1/jwks"},
        {"operator", "POST", "v1/jwks/*/refresh"},
        {"viewer", "GET", "v1/doctor"},
        {"viewer", "GET", "v1/state/*/*"},
        {"viewer", "GET", "v1/events"},
        {"viewer", "GET", "v1/drills"},
        {"viewer", "GET", "v1/drills/*"},
        {"viewer", "GET", "v1/regions"},
        {"viewer", "GET", "v1/regions/*"},
        {"viewer", "POST", "v1/explain"},
        {"viewer", "GET", "v1/explain/requests/*"},
        {"viewer", "GET", "v1/ready"},
        {"viewer", "GET", "v1/listeners"},
        {"viewer", "GET", "v1/drain"},
        {"operator", "POST", "v1/drain"},
        {"operator", "POST", "v1/undrain"},
        {"viewer", "GET", "v1/log"},
        {"operator", "POST", "v1/log"},
        {"viewer", "GET", "v1/metrics"},
        {"viewer", "GET", "openapi.json"},
        {"viewer", "GET", "v1/version"},
        {"viewer", "GET", "v1/traffic"},
        {"operator", "POST", "v1/apply"},
        {"operator", "PUT", "v1/resources/*/*"},
        {"operator", "PATCH", "v1/resources/*/*"},
        {"operator", "DELETE", "v1/resources/*/*"},
        {"operator", "POST", "v1/rollback"},
        {"operator", "POST", "v1/breakers/*/trip"},
        {"operator", "POST", "v1/breakers/*/close"},
        {"operator", "POST", "v1/breakers/*/reset"},
        {"operator", "POST", "v1/health"},
        {"operator", "POST", "v1/drills"},
        {"operator", "POST", "v1/drills/*/abort"},
        {"operator", "POST", "v1/regions/*/drain"},
        {"operator", "POST", "v1/regions/*/evacuate"},
        {"operator", "POST", "v1/regions/*/restore"},
        {"admin", "DELETE", "v1/cluster/members/*"},
        {"admin", "PATCH", "v1/cluster/members/*"},
        {"admin", "POST", "v1/cluster/transfer"},
        {"admin", "POST", "v1/cluster/tokens"},
        {"admin", "DELETE", "v1/cluster/tokens/*"},
        {"admin", "POST", "v1/cluster/upgrade/finalize"},
        {"admin", "POST", "v1/cluster/faults"},
        {"admin", "DELETE", "v1/cluster/faults/*"},
        {"admin", "POST", "v1/cluster/certs/rotate"},
        {"admin", "POST", "v1/cluster/keys/rotate"},
        {"admin", "POST", "v1/cluster/keys/export"},
        {"admin", "GET", "v1/snapshot"},
        {"viewer", "GET", "v1/live"},
        {"viewer", "POST", "v1/dashboard"},
    };
    size_t place = 0;

    (void)state;
    admin_route_each (route) {
        const char *method = route->method, *path = route->path;
        const char *role = admin_route_role(route);
        const char *expected = NULL;
        place++;
        for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
            if (strcmp(all[i].method, method) == 0 && strcmp(all[i].path, path) == 0)
                expected = all[i].role;
        if (expected == NULL || strcmp(expected, role) != 0)
            fail_msg("%s %s takes '%s', and '%s' stands here", method, path, role,
                     expected == NULL ? "nothing" : expected);
    }
    assert_int_equal(place, sizeof all / sizeof all[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_client_of_the_admin_socket_has_the_admin_role,
                                        begin, end),
        cmocka_unit_test_setup_teardown(a_token_is_its_admins_until_it_expires, begin, end),
        cmocka_unit_test_setup_teardown(sources_restrict_the_addresses_of_an_admin, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            the_first_certificate_is_admin_until_an_admin_says_otherwise, begin, end),
        cmocka_unit_test_setup_teardown(other_certificates_need_an_admin_that_lists_them,
                                        begin, end),
        cmocka_unit_test_setup_teardown(writes_are_limited_by_role_and_kinds, begin, end),
        cmocka_unit_test_setup_teardown(the_last_admin_stays, begin, end),
        cmocka_unit_test(only_bearer_is_a_token),
        cmocka_unit_test_setup_teardown(an_address_is_throttled_after_wrong_tokens, begin,
                                        end),
        cmocka_unit_test(each_address_takes_a_role),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
