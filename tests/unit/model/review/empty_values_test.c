/* Null, [], {}, "" and empty environment variables never weaken a check silently. */
#include "tests/unit/model/reviewed.h"

static void empty_policy_values_are_errors(void **state)
{
    static const struct reviewed rows[] = {
        {"auth: ", ERROR, "spec.auth: the value is empty"},
        {"auth: {require: all}", ERROR, "no method"},
        {"auth: {require: , apiKey: {}}", ERROR, "require"},
        {"auth: {jwt: }", ERROR, "jwks is required"},
        {"auth: {forward: }", ERROR, "service is required"},
        {"auth: {jwt: {jwks: k, audience: }}", ERROR, "audience"},
        {"auth: {jwt: {jwks: k, audience: []}}", ERROR, "audience"},
        {"auth: {jwt: {jwks: k, scopes: [a, '']}}", ERROR, "scopes[1]"},
        {"authorize: ", ERROR, "authorize"},
        {"authorize: {default: allow, rules: }", ERROR, "rules"},
        {"authorize: {default: allow, rules: []}", ERROR, "every request"},
        {"authorize: {rules: [{}]}", ERROR, "every request"},
        {"authorize: {rules: [{effect: , paths: [/a]}]}", ERROR, "effect"},
        {"authorize: {rules: [{groups: }]}", ERROR, "groups"},
        {"authorize: {rules: [{consumers: []}]}", ERROR, "rules[0].consumers"},
        {"authorize: {rules: [{claims: {}}]}", ERROR, "claims"},
        {"authorize: {rules: [{claims: {role: ''}}]}", ERROR, "'role'"},
        {"addresses: ", ERROR, "addresses"},
        {"addresses: {}", ERROR, "addresses"},
        {"addresses: {allow: }", ERROR, "allow"},
        {"addresses: {allow: []}", ERROR, "allow"},
        {"addresses: {denyList: }", ERROR, "denyList"},
        {"rateLimit: ", ERROR, "rateLimit"},
        {"inFlight: ", ERROR, "inFlight"},
        {"ban: ", ERROR, "ban"},
        {"fault: {abort: }", ERROR, "share is required"},
        {"fault: {abort: {}}", ERROR, "share is required"},
        {"fault: {abort: {share: }}", ERROR, "share is required"},
        {"fault: {delay: }", ERROR, "is required"},
        {"fault: {delay: {duration: 1s}}", ERROR, "share is required"},
        {"fault: {delay: {duration: 1s, share: }}", ERROR, "share is required"},
        {"addresses: {deny: []}", SILENT},
        {"authorize: {rules: []}", SILENT},
        {"authorize: {rules: [{effect: allow}]}", SILENT},
        {"timeout: , retry: , headers: , compress: ", SILENT},
    };

    (void)state;
    ASSERT_ROWS("Policy", "", "", rows);
    ASSERT_ROWS("Route", "service: s, ", "", rows);
}

static void empty_values_of_other_kinds_are_errors(void **state)
{
    static const struct reviewed routes[] = {
        {"match: ", ERROR, "match"},
        {"match: {hosts: }", ERROR, "hosts"},
        {"match: {path: }", ERROR, "path"},
        {"match: {path: {regex: ''}}", ERROR, "regex"},
        {"match: {headers: [{name: a, exact: }]}", ERROR, "exact"},
        {"match: {headers: [{name: a, prefix: ''}]}", ERROR, "prefix"},
        {"match: {hosts: []}", WARNING, "restricts nothing"},
        {"policies: ", ERROR, "policies"},
        {"policies: [], match: {}", SILENT},
    };
    static const struct reviewed listeners[] = {
        {"tls: ", ERROR, "tls"},
        {"tls: {certificates: [c], clientAuth: }", ERROR, "clientAuth"},
        {"tls: {certificates: [c], clientCa: }", ERROR, "clientCa"},
        {"tls: {certificates: [c], clientCa: {nodeFile: /ca.pem}}", WARNING, "clientAuth"},
        {"policies: ", ERROR, "policies"},
        {"mandatoryPolicies: ", ERROR, "mandatoryPolicies"},
    };
    static const struct reviewed services[] = {
        {"tls: ", ERROR, "tls"}, {"tls: {ca: }", ERROR, "ca"}, {"tls: {}", SILENT}};
    static const struct reviewed admins[] = {{"sources: ", ERROR, "sources"},
                                             {"kinds: []", ERROR, "kinds"}};

    (void)state;
    ASSERT_ROWS("Route", "service: s, ", "", routes);
    ASSERT_ROWS("Listener", "bind: ':443', ", "", listeners);
    ASSERT_ROWS("Service", "endpoints: [{name: a, address: 'a:1'}], ", "", services);
    ASSERT_ROWS("Admin", "", "", admins);
}

static void a_policy_with_a_null_spec_is_an_error(void **state)
{
    struct diagnostics diagnostics;

    (void)state;
    diagnostics_init(&diagnostics);
    assert_null(decode_text(GW "kind: Policy\nmetadata: {name: p}\nspec:\n", &diagnostics));
    assert_true(has_problem(&diagnostics, "empty_value", "check nothing"));
    diagnostics_deinit(&diagnostics);
}

static void a_null_method_is_on_with_its_defaults(void **state)
{
    static const char text[] =
        GW "kind: Route\nmetadata: {name: r}\nspec:\n  service: s\n"
           "  auth:\n    apiKey:\n    basic: null\n    clientCert: ~\n";
    struct diagnostics diagnostics;
    struct source source;
    struct buffer sent;
    struct json_writer writer;

    (void)state;
    diagnostics_init(&diagnostics);
    struct resource *route = decode_text(text, &diagnostics);
    const struct auth_policy *auth = route->route->own_policy->auth;
    assert_true(auth->api_key != NULL && auth->basic != NULL && auth->client_cert != NULL);
    assert_true(slice_equal(auth->api_key->header, SLICE("x-api-key")));
    resource_unref(route);

    /* An older node would read null as "off". */
    source_init(&source);
    buffer_init(&sent, 0);
    json_writer_init(&writer, &sent, false);
    assert_true(
        source_add(&source, SLICE("r.yaml"), slice_from_string(text), &diagnostics));
    source_emit_objects(&writer, &source);
    assert_int_not_equal(
        slice_find(buffer_slice(&sent),
                   SLICE("{\"apiKey\":{},\"basic\":{},\"clientCert\":{}}")),
        SIZE_MAX);
    buffer_deinit(&sent);
    source_deinit(&source);
    diagnostics_deinit(&diagnostics);
}

static const char *get_empty(void *context, const char *name)
{
    (void)context;
    (void)name;
    return "";
}

/* Whether a Route with `fields` passes when every environment variable is empty. */
static bool passes_with_empty_variables(const char *fields)
{
    const struct environment environment = {.get = get_empty};
    struct diagnostics diagnostics;
    struct source source;
    struct change change;
    char text[512];

    snprintf(text, sizeof text,
             GW "kind: Route\nmetadata: {name: r}\nspec: {service: s, %s}", fields);
    diagnostics_init(&diagnostics);
    source_init(&source);
    change_init(&change);
    assert_true(
        source_add(&source, SLICE("r.yaml"), slice_from_string(text), &diagnostics));
    const bool passes =
        source_substitute(&source, &environment, &diagnostics) &&
        source_load_content(&source, NULL, NULL, &environment, &diagnostics) &&
        source_decode(&source, &change, &diagnostics);
    change_deinit(&change);
    source_deinit(&source);
    diagnostics_deinit(&diagnostics);
    return passes;
}

static void a_variable_that_expands_to_nothing_is_an_error(void **state)
{
    (void)state;
    assert_false(
        passes_with_empty_variables("match: {headers: [{name: a, exact: '${GW_A}'}]}"));
    assert_false(
        passes_with_empty_variables("match: {query: [{name: a, exact: '${GW_A}'}]}"));
    assert_false(
        passes_with_empty_variables("auth: {jwt: {jwks: k, audience: ['${GW_A}']}}"));
    assert_false(passes_with_empty_variables("fault: {abort: {share: '${GW_A}'}}"));
    assert_false(passes_with_empty_variables("addresses: {denyList: {env: GW_A}}"));
    assert_true(
        passes_with_empty_variables("match: {query: [{name: a, exact: '${GW_A:-}'}]}"));
    assert_true(passes_with_empty_variables("auth: {basic: {realm: '${GW_A}'}}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_policy_values_are_errors),
        cmocka_unit_test(empty_values_of_other_kinds_are_errors),
        cmocka_unit_test(a_policy_with_a_null_spec_is_an_error),
        cmocka_unit_test(a_null_method_is_on_with_its_defaults),
        cmocka_unit_test(a_variable_that_expands_to_nothing_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
