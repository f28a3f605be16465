/* The review: which changes its errors block, and its warnings about shadowed Routes. */
#include "fixture.h"

#include "model/review.h"

#define ROUTE(name, spec) \
    "---\n" GW "kind: Route\nmetadata: {name: " name "}\nspec: {respond: {}, " spec "}\n"
#define LISTENER(name, port) \
    "---\n" GW "kind: Listener\nmetadata: {name: " name "}\nspec: {bind: ':" port "'}\n"
/* An earlier version stored this, although no request can match it. */
#define UNMATCHABLE(more) ROUTE("old", "match: {path: {exact: '/a?x=1'}}" more)

static struct catalog stored;
static struct problems problems;

static int setup(void **state)
{
    (void)state;
    catalog_init(&stored);
    problems_init(&problems);
    return !catalog_index(&stored);
}

static int teardown(void **state)
{
    (void)state;
    catalog_deinit(&stored);
    problems_deinit(&problems);
    return 0;
}

static void decode(struct change *change, const char *text)
{
    struct source source;

    problems_deinit(&problems);
    problems_init(&problems);
    source_init(&source);
    assert_true(source_add(&source, SLICE("t.yaml"), slice_from_string(text), &problems));
    source_decode(&source, change, &problems);
    source_deinit(&source);
    assert_int_equal(problems.count, 0);
}

/* Replaces what is stored, without any check. */
static void store(const char *text)
{
    struct change change;

    catalog_deinit(&stored);
    catalog_init(&stored);
    change_init(&change);
    decode(&change, text);
    assert_true(catalog_apply(&stored, &change, NULL, NULL) && catalog_index(&stored));
    change_deinit(&change);
}

enum way { APPLY, PATCH, ROLLBACK };

static bool is_accepted(enum way way, const char *text)
{
    struct catalog after;
    struct change change;
    size_t changed;

    change_init(&change);
    decode(&change, text);
    change.is_merged = way == PATCH;
    change.is_restore = way == ROLLBACK;
    const bool is_valid = change_validate(&change, &stored, NULL, 0, 1000, SLICE("me"),
                                          &after, &changed, &problems);
    catalog_deinit(&after);
    change_deinit(&change);
    return is_valid;
}

static void an_error_blocks_new_and_changed_objects(void **state)
{
    (void)state;
    assert_false(is_accepted(APPLY, UNMATCHABLE("")));
    store(UNMATCHABLE(""));
    assert_false(is_accepted(APPLY, UNMATCHABLE(", timeout: 1s")));
}

static void unchanged_objects_and_rollbacks_get_a_warning(void **state)
{
    (void)state;
    assert_true(is_accepted(ROLLBACK, UNMATCHABLE("")));
    assert_int_equal(problems.warnings, 1);
    store(UNMATCHABLE(""));
    assert_true(is_accepted(APPLY, UNMATCHABLE("") ROUTE("new", "timeout: 1s")));
    assert_int_equal(problems.warnings, 1);
    problems_promote_warnings(&problems);
    assert_true(problems_failed(&problems));
}

static void a_patch_is_blocked_only_by_errors_that_it_adds(void **state)
{
    (void)state;
    store(UNMATCHABLE(""));
    assert_true(is_accepted(PATCH, UNMATCHABLE(", maintenance: {enabled: true}")));
    assert_int_equal(problems.warnings, 1);
    assert_false(is_accepted(PATCH, ROUTE("old", "match: {path: {prefix: '/b?y=1'}}")));
}

static void a_stored_object_is_reported_with_its_error(void **state)
{
    (void)state;
    store(UNMATCHABLE(""));
    review_stored(&stored, catalog_get(&stored, KIND_ROUTE, SLICE("old")), &problems);
    assert_int_equal(problems.errors, 1);
}

#define PAIR(is_shadowed, wide, narrow)                           \
    {                                                             \
        is_shadowed, ROUTE("wide", wide), ROUTE("narrow", narrow) \
    }
#define ABOVE "priority: 1, "

static const struct {
    bool is_shadowed;
    const char *wide, *narrow;
} pairs[] = {
    PAIR(true, "", "match: {path: {regex: admin}}"),
    PAIR(false, "", ABOVE "match: {path: {regex: admin}}"),
    PAIR(false, "", "match: {hosts: [a.test], path: {regex: admin}}"),
    PAIR(false, "", "match: {path: {prefix: /a}}"),
    PAIR(true, "", "priority: -1, match: {path: {prefix: /a}}"),
    PAIR(true, "match: {path: {prefix: /api/}}", "match: {path: {regex: '^/api/v[12]/x'}}"),
    PAIR(true, "match: {path: {prefix: /api}}", "match: {path: {regex: '^/api$'}}"),
    PAIR(false, "match: {path: {prefix: /api}}", "match: {path: {regex: '^/api.*'}}"),
    PAIR(false, "match: {path: {prefix: /api}}", "match: {path: {regex: '^/api/?x'}}"),
    PAIR(false, "match: {path: {prefix: /api}}", "match: {path: {regex: '^/api/x|^/b'}}"),
    PAIR(false, "match: {path: {prefix: /api}}", "match: {path: {regex: '/api/x'}}"),
    PAIR(true, ABOVE "match: {path: {prefix: /a}}", "match: {path: {exact: /a/b}}"),
    PAIR(false, ABOVE "match: {path: {prefix: /a}}", "match: {path: {prefix: /ab}}"),
    PAIR(false, ABOVE "match: {path: {exact: /a}}", "match: {path: {prefix: /a}}"),
    PAIR(true, ABOVE "match: {path: {exact: /ü}}", "match: {path: {exact: /%c3%bc}}"),
    PAIR(true, ABOVE "match: {path: {regex: a+}}", "match: {path: {regex: a+}}"),
    PAIR(true, ABOVE "match: {hosts: ['*.test']}",
         "match: {hosts: [a.b.test, '*.c.test']}"),
    PAIR(false, ABOVE "match: {hosts: ['*.test']}", "match: {hosts: [a.test, a.example]}"),
    PAIR(false, ABOVE "match: {hosts: ['*.a.test']}", "match: {hosts: [a.test]}"),
    PAIR(false, ABOVE "match: {hosts: [a.test]}", ""),
    PAIR(true, ABOVE "match: {methods: [GET, PUT]}", "match: {methods: [PUT]}"),
    PAIR(true, ABOVE "match: {methods: [GET]}", "match: {methods: [HEAD]}"),
    PAIR(false, ABOVE "match: {methods: [GET]}", ""),
    PAIR(true, ABOVE "match: {listeners: [a]}", "match: {listeners: [a]}"),
    PAIR(false, ABOVE "match: {listeners: [a]}", "match: {listeners: [a, b]}"),
    PAIR(true, ABOVE "match: {headers: [{name: x, prefix: v}]}",
         "match: {headers: [{name: x, exact: v2}]}"),
    PAIR(false, ABOVE "match: {headers: [{name: x, exact: v1}]}",
         "match: {headers: [{name: x, exact: v2}]}"),
    PAIR(false, ABOVE "match: {headers: [{name: x}]}", "match: {query: [{name: x}]}"),
    PAIR(true, ABOVE "match: {query: [{name: x}]}",
         "match: {query: [{name: x, exact: a}]}"),
};

static void assert_warned(const char *before, const char *applied, size_t index)
{
    char text[1024];

    snprintf(text, sizeof text, LISTENER("a", "81") LISTENER("b", "82") "%s", before);
    store(text);
    assert_true(is_accepted(APPLY, applied));
    if (has_problem(&problems, "shadowed_route", "Route/narrow") !=
        pairs[index].is_shadowed)
        fail_msg("pair %zu: stored\n%sapplied\n%s", index, before, applied);
}

static void a_shadowed_route_is_reported_whichever_is_applied_last(void **state)
{
    char both[1024];

    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        assert_warned(pairs[i].wide, pairs[i].narrow, i);
        assert_warned(pairs[i].narrow, pairs[i].wide, i);
        snprintf(both, sizeof both, "%s%s", pairs[i].wide, pairs[i].narrow);
        assert_warned("", both, i);
        assert_int_equal(problems.warnings, pairs[i].is_shadowed);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_error_blocks_new_and_changed_objects),
        TEST(unchanged_objects_and_rollbacks_get_a_warning),
        TEST(a_patch_is_blocked_only_by_errors_that_it_adds),
        TEST(a_stored_object_is_reported_with_its_error),
        TEST(a_shadowed_route_is_reported_whichever_is_applied_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
