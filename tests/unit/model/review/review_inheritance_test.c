/* Warnings and errors for Routes that weaken what they inherit. */
#include "tests/unit/model/fixture.h"

#include "model/review/catalog_check.h"
#include "model/review/review.h"

#define DOC(kind, name, spec) \
    "---\n" GW "kind: " kind "\nmetadata: {name: " name "}\nspec: {" spec "}\n"
#define ROUTE(spec)        DOC("Route", "team", "respond: {}, " spec)
#define POLICY(name, spec) DOC("Policy", name, spec)
#define LISTENER(spec)     DOC("Listener", "http", "bind: ':80', " spec)
#define KEY                POLICY("must", "auth: {apiKey: {}}")
#define OTHERS                                      \
    DOC("Jwks", "a", "issuer: 'https://a.example'") \
    DOC("Jwks", "b", "issuer: 'https://b.example'") \
    DOC("Service", "s", "endpoints: [{name: e, address: '127.0.0.1:1'}]")

static struct catalog stored;
static struct diagnostics diagnostics;

static int set_up(void **state)
{
    (void)state;
    catalog_init(&stored);
    diagnostics_init(&diagnostics);
    return !catalog_index(&stored);
}

static int tear_down(void **state)
{
    (void)state;
    catalog_deinit(&stored);
    diagnostics_deinit(&diagnostics);
    return 0;
}

/* Stores the objects if they are accepted. */
static bool apply(const char *text)
{
    struct source source;
    struct catalog after;
    struct change change;
    size_t changed;

    diagnostics_deinit(&diagnostics);
    diagnostics_init(&diagnostics);
    change_init(&change);
    source_init(&source);
    source_add(&source, SLICE("t.yaml"), slice_from_string(text), &diagnostics);
    source_decode(&source, &change, &diagnostics);
    assert_int_equal(diagnostics.errors, 0);
    const bool is_valid = change_validate(&change, &stored, NULL, 0, 1, SLICE("me"), &after,
                                          &changed, &diagnostics);
    if (is_valid)
        assert_true(catalog_apply(&stored, &change, NULL, NULL));
    catalog_deinit(&after);
    change_deinit(&change);
    source_deinit(&source);
    return is_valid;
}

static void assert_reported(const char *code, const char *part)
{
    if (!has_problem(&diagnostics, code, part)) {
        print_diagnostics(&diagnostics);
        fail_msg("no %s with '%s'", code, part);
    }
}

static void assert_quiet(const char *text)
{
    assert_true(apply(text));
    if (diagnostics.count > 0) {
        print_diagnostics(&diagnostics);
        fail_msg("unexpected problems with:\n%s", text);
    }
}

static void each_way_of_weakening_is_named(void **state)
{
    static const struct {
        const char *base, *own, *why; /* why NULL: not weaker */
    } cases[] = {
        {"apiKey: {}", "", "authentication is off"},
        {"apiKey: {}", "apiKey: {}, optional: true", "optional"},
        {"apiKey: {}", "basic: {}", "does not require apiKey"},
        {"apiKey: {}", "apiKey: {}, basic: {}", "accepts basic"},
        {"apiKey: {}", "apiKey: {query: key}", "another place"},
        {"apiKey: {}", "apiKey: {forward: true}", "forwards the API key"},
        {"require: all, apiKey: {}, basic: {}", "apiKey: {}, basic: {}", "instead of all"},
        {"require: all, apiKey: {}, basic: {}", "apiKey: {}", "does not require basic"},
        {"jwt: {jwks: a}", "jwt: {jwks: b}", "jwt.jwks"},
        {"jwt: {jwks: a, audience: [x]}", "jwt: {jwks: a}", "jwt.audience"},
        {"jwt: {jwks: a, scopes: [x]}", "jwt: {jwks: a, scopes: [y]}", "jwt.scopes"},
        {"jwt: {jwks: a, claimsToHeaders: {sub: x-u}}", "jwt: {jwks: a}",
         "claimsToHeaders"},
        {"clientCert: {}", "clientCert: {consumer: none}", "clientCert.consumer"},
        {"forward: {service: s}", "forward: {service: s, path: /x}", "auth service"},
        {"forward: {service: s}", "forward: {service: s, onError: allow}", "fails"},
        {"forward: {service: s}", "forward: {service: s, cache: 1m}", "caches"},
        {"apiKey: {}", "apiKey: {}", NULL},
        {"apiKey: {}", "require: all, apiKey: {}, basic: {}", NULL},
        {"apiKey: {}, basic: {}", "basic: {realm: x}", NULL},
        {"apiKey: {}, optional: true", "basic: {}", NULL},
        {"jwt: {jwks: a, audience: [x, y]}", "jwt: {jwks: a, audience: [x], scopes: [z]}",
         NULL},
    };
    char text[512];

    (void)state;
    assert_true(apply(OTHERS KEY LISTENER("policies: [must]")));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(text, sizeof text, POLICY("must", "auth: {%s}") ROUTE("auth: {%s}"),
                 cases[i].base, cases[i].own);
        assert_true(apply(text));
        if (cases[i].why != NULL)
            assert_reported("weakens_auth", cases[i].why);
        else
            assert_false(has_problem(&diagnostics, "weakens_auth", ""));
    }
}

static void overrides_auth_ends_the_warning(void **state)
{
    (void)state;
    assert_true(apply(KEY LISTENER("policies: [must]") ROUTE("auth: {}")));
    assert_int_equal(diagnostics.warnings, 1);
    review_stored(&stored, catalog_get(&stored, KIND_ROUTE, SLICE("team")), &diagnostics);
    assert_int_equal(diagnostics.warnings, 2);
    assert_quiet(ROUTE("auth: {}, overridesAuth: true"));
}

static void a_named_policy_can_weaken_or_be_weakened(void **state)
{
    (void)state;
    assert_true(apply(KEY LISTENER("drain: 1s") ROUTE("policies: [must], auth: {}")));
    assert_reported("weakens_auth", "Policy 'must'");
    assert_true(apply(POLICY("open", "auth: {}") LISTENER("policies: [must]")
                          ROUTE("policies: [open]")));
    assert_reported("weakens_auth", "takes from Policy 'open'");
}

static void a_change_to_another_object_names_the_route(void **state)
{
    (void)state;
    assert_quiet(KEY POLICY("own", "auth: {basic: {}}") LISTENER("drain: 1s")
                     ROUTE("policies: [own]"));
    assert_true(apply(DOC("Cluster", "c", "defaults: {policies: [must]}")));
    assert_reported("weakens_auth", "Cluster/c: the 'auth' that Route 'team'");
    assert_true(apply(LISTENER("policies: [must]")));
    assert_reported("weakens_auth", "Listener/http: the 'auth' that Route 'team'");
    assert_quiet(LISTENER("policies: [must], drain: 2s"));
    assert_quiet(POLICY("own", "auth: {apiKey: {}}"));
    assert_true(apply(POLICY("own", "auth: {apiKey: {}, optional: true}")));
    assert_reported("weakens_auth", "Policy/own: ");
    assert_true(apply(POLICY("must", "auth: {basic: {}}")));
    assert_reported("weakens_auth", "Policy/must: ");
}

static void a_route_on_another_listener_inherits_nothing(void **state)
{
    (void)state;
    assert_quiet(KEY LISTENER("mandatoryPolicies: [must]") DOC(
        "Listener", "inner", "bind: ':81'") ROUTE("match: {listeners: [inner]}, auth: {}"));
}

static void a_route_cannot_override_a_mandatory_policy(void **state)
{
    (void)state;
    assert_quiet(POLICY(
        "must", "auth: {apiKey: {}}, timeout: 5s, headers: {request: {remove: [x-a]}}")
                     LISTENER("mandatoryPolicies: [must]"));
    assert_false(apply(ROUTE("auth: {}, overridesAuth: true")));
    assert_reported("mandatory_policy", "spec.auth");
    assert_false(apply(ROUTE("auth: {basic: {}}")));
    assert_reported("mandatory_policy", "403");
    assert_false(apply(ROUTE("timeout: 9s")));
    assert_reported("mandatory_policy", "spec.timeout");
    assert_false(apply(ROUTE("headers: {request: {set: {x-a: b}}}")));
    assert_reported("mandatory_policy", "'x-a'");
    assert_quiet(ROUTE("policies: [must], timeout: 5s, idle: 1s, "
                       "auth: {require: all, apiKey: {}, basic: {}}"));
}

static void a_listener_is_blocked_only_if_it_would_close_a_route(void **state)
{
    (void)state;
    assert_quiet(KEY LISTENER("drain: 1s") ROUTE("auth: {basic: {}}"));
    assert_false(apply(LISTENER("mandatoryPolicies: [must]")));
    assert_false(apply(LISTENER("mandatoryPolicies: [must]") ROUTE("auth: {basic: {}}")));
    assert_quiet(ROUTE("auth: {basic: {}, optional: true}"));
    assert_true(apply(LISTENER("mandatoryPolicies: [must]")));
    assert_reported("mandatory_policy", "Route 'team'");
}

static void a_mandatory_auth_that_replaces_the_listeners_own_is_reported(void **state)
{
    (void)state;
    assert_true(apply(KEY POLICY("own", "auth: {basic: {}}")
                          LISTENER("policies: [own], mandatoryPolicies: [must]")));
    assert_reported("weakens_auth", "spec.mandatoryPolicies");
}

static void one_mandatory_auth_cannot_replace_another(void **state)
{
    (void)state;
    assert_quiet(KEY POLICY("more", "timeout: 1s")
                     LISTENER("mandatoryPolicies: [must, more]"));
    assert_false(apply(POLICY("more", "auth: {basic: {}}")));
    assert_reported("mandatory_policy", "replaces that of Policy 'must'");
    assert_quiet(POLICY("more", "auth: {require: all, apiKey: {}, basic: {}}"));
    assert_false(apply(LISTENER("mandatoryPolicies: [more, must]")));
    assert_reported("mandatory_policy", "does not require basic");
}

/* The Route's list is applied without the mandatory Policy, so its `auth` is basic. */
static void naming_the_mandatory_policy_does_not_hide_a_conflict(void **state)
{
    (void)state;
    assert_true(apply(KEY POLICY("own", "auth: {basic: {}}") LISTENER("drain: 1s")
                          ROUTE("policies: [own, must]")));
    assert_false(apply(LISTENER("mandatoryPolicies: [must]")));
    assert_reported("mandatory_policy", "403");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_way_of_weakening_is_named),
        TEST(overrides_auth_ends_the_warning),
        TEST(a_named_policy_can_weaken_or_be_weakened),
        TEST(a_change_to_another_object_names_the_route),
        TEST(a_route_on_another_listener_inherits_nothing),
        TEST(a_route_cannot_override_a_mandatory_policy),
        TEST(a_listener_is_blocked_only_if_it_would_close_a_route),
        TEST(a_mandatory_auth_that_replaces_the_listeners_own_is_reported),
        TEST(one_mandatory_auth_cannot_replace_another),
        TEST(naming_the_mandatory_policy_does_not_hide_a_conflict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
