/* The warning about a fallback or mirror that `locality: strict` leaves without endpoints.
 */
#include "tests/unit/model/fixture.h"

#include "model/review/review.h"

#define OBJECT(kind, name, spec) \
    "---\n" GW "kind: " kind "\nmetadata: {name: " name "}\nspec: {" spec "}\n"
#define IN(region) "endpoints: [{name: a, address: 'a:1', region: " region "}]"

static size_t warnings_of(const char *route)
{
    char text[2048];
    struct source source;
    struct diagnostics diagnostics;
    struct change change;
    struct catalog catalog;

    snprintf(text, sizeof text,
             OBJECT("Service", "strict", "locality: strict, " IN("eu"))
                 OBJECT("Service", "near", IN("eu")) OBJECT("Service", "far", IN("us"))
                     OBJECT("Route", "r", "%s"),
             route);
    source_init(&source);
    diagnostics_init(&diagnostics);
    change_init(&change);
    catalog_init(&catalog);
    assert_true(
        source_add(&source, SLICE("t.yaml"), slice_from_string(text), &diagnostics));
    source_decode(&source, &change, &diagnostics);
    assert_true(catalog_apply(&catalog, &change, NULL, NULL) && catalog_index(&catalog));
    review_stored(&catalog, catalog_get(&catalog, KIND_ROUTE, SLICE("r")), &diagnostics);
    const size_t count = diagnostics.warnings;
    assert_int_equal(diagnostics.errors, 0);
    catalog_deinit(&catalog);
    change_deinit(&change);
    diagnostics_deinit(&diagnostics);
    source_deinit(&source);
    return count;
}

static void only_a_service_that_cannot_be_used_gets_a_warning(void **state)
{
    (void)state;
    assert_int_equal(warnings_of("service: strict, fallback: {service: far}"), 1);
    assert_int_equal(warnings_of("split: [{service: strict, weight: 1}, {service: near, "
                                 "weight: 1}], mirror: {service: far}"),
                     1);
    assert_int_equal(warnings_of("service: strict, fallback: {service: near}"), 0);
    assert_int_equal(warnings_of("service: strict, fallback: {respond: {status: 503}}"), 0);
    assert_int_equal(warnings_of("service: near, fallback: {service: far}"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_service_that_cannot_be_used_gets_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
