/* The warning about settings that a Listener in mode tcp or tls-passthrough ignores. */
#include "tests/unit/model/fixture.h"

#include "model/review/review.h"

#define OBJECT(kind, name, spec) \
    "---\n" GW "kind: " kind "\nmetadata: {name: " name "}\nspec: {" spec "}\n"
#define SERVICE        OBJECT("Service", "s", "endpoints: [{name: a, address: 'a:1'}]")
#define POLICY(spec)   OBJECT("Policy", "p", spec)
#define LISTENER(spec) OBJECT("Listener", "l", "bind: ':1', " spec)
#define TCP(spec)      LISTENER("mode: tcp, service: s, " spec)
#define PASSTHROUGH    LISTENER("mode: tls-passthrough")
#define ROUTE(spec)    OBJECT("Route", "r", "service: s, match: {listeners: [l]}, " spec)
#define LIMITS         "rateLimit: {rate: 1/1s}, inFlight: {max: 1}"

static void decode_change(const char *text, struct source *source, struct change *change,
                          struct diagnostics *diagnostics)
{
    source_init(source);
    change_init(change);
    assert_true(source_add(source, SLICE("t.yaml"), slice_from_string(text), diagnostics));
    source_decode(source, change, diagnostics);
}

/* Applies `text` over `stored`. `expected` is the only warning; NULL: there is none. */
static void assert_warning(const char *stored, const char *text, const char *expected)
{
    struct source sources[2];
    struct change changes[2];
    struct diagnostics diagnostics;
    struct catalog before, after;

    diagnostics_init(&diagnostics);
    catalog_init(&before);
    decode_change(stored, &sources[0], &changes[0], &diagnostics);
    decode_change(text, &sources[1], &changes[1], &diagnostics);
    assert_true(catalog_apply(&before, &changes[0], NULL, NULL));
    for (size_t i = 0; i < changes[1].count; i++) {
        struct change_item *item = &changes[1].items[i];
        const struct resource *old = catalog_get(&before, item->kind, item->resource->name);
        item->stored = old == NULL ? NULL : resource_ref(old);
    }
    catalog_clone(&before, &after);
    assert_true(catalog_apply(&after, &changes[1], NULL, NULL));
    review_change(&after, &changes[1], &diagnostics);
    assert_int_equal(diagnostics.errors, 0);
    assert_int_equal(diagnostics.warnings, expected != NULL);
    assert_true(expected == NULL || has_problem(&diagnostics, "no_effect", expected));
    catalog_deinit(&after);
    catalog_deinit(&before);
    for (size_t i = 0; i < 2; i++) {
        change_deinit(&changes[i]);
        source_deinit(&sources[i]);
    }
    diagnostics_deinit(&diagnostics);
}

static void a_listener_gets_a_warning_for_the_policies_that_it_names(void **state)
{
    (void)state;
    assert_warning(SERVICE, POLICY(LIMITS) TCP("policies: [p]"),
                   "Listener/l spec.policies[0]: Listener/l has mode tcp, so it ignores "
                   "rateLimit, inFlight of Policy/p");
    assert_warning(SERVICE POLICY("timeout: 1s"), TCP("mandatoryPolicies: [p]"),
                   "spec.mandatoryPolicies[0]");
}

static void a_route_gets_a_warning_if_it_names_a_passthrough_listener(void **state)
{
    (void)state;
    assert_warning(SERVICE PASSTHROUGH, ROUTE(LIMITS ", mirror: {service: s}"),
                   "has mode tls-passthrough, so it ignores rateLimit, inFlight, mirror");
    assert_warning(SERVICE PASSTHROUGH POLICY(LIMITS), ROUTE("policies: [p]"),
                   "Route/r spec.policies[0]");
}

static void a_policy_that_gains_such_a_section_gets_one_warning(void **state)
{
    (void)state;
    assert_warning(SERVICE POLICY("idle: 1s") TCP("policies: [p]"), POLICY(LIMITS),
                   "Policy/p spec: Listener/l has mode tcp");
    assert_warning(SERVICE POLICY("idle: 1s") PASSTHROUGH ROUTE("policies: [p]"),
                   POLICY(LIMITS), "Policy/p spec: Listener/l has mode tls-passthrough");
    assert_warning(SERVICE POLICY("idle: 1s"), POLICY(LIMITS) TCP("policies: [p]"),
                   "Listener/l spec.policies[0]");
}

static void settings_that_apply_get_no_warning(void **state)
{
    (void)state;
    assert_warning(
        SERVICE,
        POLICY("idle: 1s, addresses: {deny: [192.0.2.1]}, fault: {abort: {share: 100%}}")
            TCP("policies: [p]"),
        NULL);
    assert_warning(SERVICE, POLICY(LIMITS) LISTENER("policies: [p]") ROUTE(LIMITS), NULL);
    assert_warning(SERVICE PASSTHROUGH, OBJECT("Route", "r", "service: s, " LIMITS), NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_listener_gets_a_warning_for_the_policies_that_it_names),
        cmocka_unit_test(a_route_gets_a_warning_if_it_names_a_passthrough_listener),
        cmocka_unit_test(a_policy_that_gains_such_a_section_gets_one_warning),
        cmocka_unit_test(settings_that_apply_get_no_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
