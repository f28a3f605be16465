/* Compares the incremental reviews, of a change and of the stored resources, with a review
 * of every resource. */
#include "tests/unit/model/fixture.h"

#include "base/rng.h"
#include "model/review/review.h"
#include "model/review/stored_review.h"

#define ROUTES 150
#define ROUNDS 600

static struct resource *make_route(const char *name, const char *match, int priority)
{
    struct diagnostics diagnostics;
    char text[512];

    snprintf(text, sizeof text,
             GW "kind: Route\nmetadata: {name: %s}\n"
                "spec: {match: %s, priority: %d, respond: {status: 200}}\n",
             name, match, priority);
    diagnostics_init(&diagnostics);
    struct resource *route = decode_text(text, &diagnostics);
    assert_non_null(route);
    diagnostics_deinit(&diagnostics);
    return route;
}

static void put_route(struct catalog *catalog, struct resource *route)
{
    assert_true(catalog_put(catalog, route));
    resource_unref(route);
}

static struct resource *random_route(struct rng *rng, const char *name)
{
    static const char *const hosts[] = {"",         "a.test",         "b.test",
                                        "x.a.test", "'*.test'",       "'*.a.test'",
                                        "A.test.",  "a.test, c.test", "d.test"};
    static const char *const forms[][2] = {
        {"prefix: '", ""},  {"prefix: '", "/"},      {"exact: '", ""},  {"exact: '", "/"},
        {"regex: '^", "$"}, {"regex: '^", "/[0-9]"}, {"regex: '", ".*"}};
    static const int priorities[] = {0, 0, 0, 0, 1, 2, -1, -20, -21, 300, 301};
    const char *const *form = forms[rng_below(rng, 7)];
    char path[32] = "/", match[256];

    for (size_t i = 0, count = rng_below(rng, 5); i < count; i++)
        snprintf(path + 2 * i, 3, "/%c", (char)('a' + rng_below(rng, 2)));
    snprintf(match, sizeof match, "{hosts: [%s], path: {%s%s%s'}%s}",
             hosts[rng_below(rng, 9)], form[0], path,
             path[1] == '\0' && form[1][0] == '/' ? form[1] + 1 : form[1],
             rng_below(rng, 2) ? "" : ", methods: [POST]");
    return make_route(name, match, priorities[rng_below(rng, 11)]);
}

static bool mentions(const struct diagnostics *diagnostics, const char *text)
{
    for (size_t i = 0; i < diagnostics->count; i++)
        if (slice_find(diagnostics->items[i].message, slice_from_string(text)) != SIZE_MAX)
            return true;
    return false;
}

/* Returns how many stored Routes the Route "a-new" shadows. Its name sorts first, so that
 * the review prefers it to other Routes with the same host and path. */
static unsigned assert_shadowed_are_reported(const struct catalog *after,
                                             const struct diagnostics *of_change)
{
    const struct resource *other;
    unsigned count = 0;

    catalog_each(after, KIND_ROUTE, other)
    {
        struct diagnostics own;
        char text[96];
        diagnostics_init(&own);
        review_stored(after, other, &own);
        const bool is_shadowed = mentions(&own, "because Route/a-new shadows it");
        snprintf(text, sizeof text, "shadows Route/%.*s,", SLICE_ARG(other->name));
        /* With several hosts, the stored review names the Route that hides the first. */
        if (is_shadowed || other->route->match.hosts.count < 2)
            assert_int_equal(mentions(of_change, text), is_shadowed);
        count += is_shadowed;
        diagnostics_deinit(&own);
    }
    return count;
}

static void a_change_reports_the_routes_that_it_shadows(void **state)
{
    struct catalog catalog;
    struct rng rng;
    unsigned shadowed = 0;

    (void)state;
    rng_init(&rng, 11);
    catalog_init(&catalog);
    assert_true(catalog_index(&catalog));
    for (int round = 0; round < ROUNDS; round++) {
        struct diagnostics diagnostics;
        struct change change;
        char name[16];

        snprintf(name, sizeof name, "r%u", (unsigned)rng_below(&rng, ROUTES));
        put_route(&catalog, random_route(&rng, name));
        change_init(&change);
        diagnostics_init(&diagnostics);
        assert_true(change_put(&change, random_route(&rng, "a-new"), 1));
        assert_true(catalog_apply(&catalog, &change, NULL, NULL));
        review_change(&catalog, &change, &diagnostics);
        shadowed += assert_shadowed_are_reported(&catalog, &diagnostics);
        diagnostics_deinit(&diagnostics);
        change_deinit(&change);
    }
    assert_true(shadowed > ROUNDS / 10);
    catalog_deinit(&catalog);
}

static void list_problem(void *context, const struct resource *resource,
                         const struct problem *problem)
{
    buffer_printf(context, "%.*s:%.*s ", SLICE_ARG(resource->name),
                  SLICE_ARG(problem->code));
}

static void assert_update(struct stored_review *review, const struct catalog *catalog,
                          bool is_full, size_t reviewed_count, const char *problems)
{
    struct buffer found;

    buffer_init(&found, 0);
    assert_true(stored_review_update(review, catalog, is_full, list_problem, &found));
    buffer_append_byte(&found, '\0');
    assert_string_equal(found.data, problems);
    assert_int_equal(review->reviewed_count, reviewed_count);
    buffer_deinit(&found);
}

static void an_update_reviews_only_changed_and_failing_resources(void **state)
{
    struct stored_review review = {0};
    struct catalog catalog;

    (void)state;
    catalog_init(&catalog);
    for (int i = 0; i < ROUTES; i++) {
        char name[16], match[64];
        snprintf(name, sizeof name, "r%d", i);
        snprintf(match, sizeof match, "{path: {prefix: /p%d}}", i);
        put_route(&catalog, make_route(name, match, 0));
    }
    assert_update(&review, &catalog, false, ROUTES, "");
    put_route(&catalog, make_route("low", "{path: {prefix: /p1/x}}", -1));
    assert_update(&review, &catalog, false, 1, "low:shadowed_route ");
    put_route(&catalog, make_route("high", "{path: {prefix: /p2}}", 1));
    assert_update(&review, &catalog, false, 2, "low:shadowed_route ");
    assert_update(&review, &catalog, true, ROUTES + 2,
                  "low:shadowed_route r2:shadowed_route ");
    assert_true(catalog_delete(&catalog, KIND_ROUTE, SLICE("r1")));
    assert_true(catalog_delete(&catalog, KIND_ROUTE, SLICE("r2")));
    assert_update(&review, &catalog, false, 1, "");
    assert_update(&review, &catalog, false, 0, "");
    stored_review_deinit(&review);
    catalog_deinit(&catalog);
}

static void the_review_keeps_an_index_only_if_the_catalog_has_none(void **state)
{
    struct stored_review review = {0};
    struct catalog catalog;

    (void)state;
    catalog_init(&catalog);
    put_route(&catalog, make_route("all", "{path: {prefix: /a}}", 0));
    assert_update(&review, &catalog, false, 1, "");
    assert_true(review.catalog.is_indexed);
    assert_false(stored_review_duplicates_index(&review, &catalog));

    assert_true(catalog_index(&catalog)); /* the node has become the leader */
    assert_true(stored_review_duplicates_index(&review, &catalog));
    assert_update(&review, &catalog, false, 0, "");
    assert_false(review.catalog.is_indexed);
    assert_false(stored_review_duplicates_index(&review, &catalog));
    put_route(&catalog, make_route("low", "{path: {prefix: /a/x}}", -1));
    assert_update(&review, &catalog, false, 1, "low:shadowed_route ");

    catalog_drop_index(&catalog);
    assert_update(&review, &catalog, false, 1, "low:shadowed_route ");
    stored_review_deinit(&review);
    catalog_deinit(&catalog);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_reports_the_routes_that_it_shadows),
        cmocka_unit_test(an_update_reviews_only_changed_and_failing_resources),
        cmocka_unit_test(the_review_keeps_an_index_only_if_the_catalog_has_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
