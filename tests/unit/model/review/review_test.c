/* The review: which changes its errors block, and its warnings about shadowed Routes. */
#include "tests/unit/model/fixture.h"

#include "model/review/catalog_check.h"
#include "model/review/review.h"

#define ROUTE(name, spec) \
    "---\n" GW "kind: Route\nmetadata: {name: " name "}\nspec: {respond: {}, " spec "}\n"
#define LISTENER(name, port) \
    "---\n" GW "kind: Listener\nmetadata: {name: " name "}\nspec: {bind: ':" port "'}\n"
/* An earlier version stored this, although no request can match it. */
#define UNMATCHABLE(more) ROUTE("old", "match: {path: {exact: '/a?x=1'}}" more)

static struct catalog stored;
static struct diagnostics diagnostics;

static int setup(void **state)
{
    (void)state;
    catalog_init(&stored);
    diagnostics_init(&diagnostics);
    return !catalog_index(&stored);
}

static int teardown(void **state)
{
    (void)state;
    catalog_deinit(&stored);
    diagnostics_deinit(&diagnostics);
    return 0;
}

static void decode(struct change *change, const char *text)
{
    struct source source;

    diagnostics_deinit(&diagnostics);
    diagnostics_init(&diagnostics);
    source_init(&source);
    assert_true(
        source_add(&source, SLICE("t.yaml"), slice_from_string(text), &diagnostics));
    source_decode(&source, change, &diagnostics);
    source_deinit(&source);
    assert_int_equal(diagnostics.count, 0);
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
                                          &after, &changed, &diagnostics);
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
    assert_int_equal(diagnostics.warnings, 1);
    store(UNMATCHABLE(""));
    assert_true(is_accepted(APPLY, UNMATCHABLE("") ROUTE("new", "timeout: 1s")));
    assert_int_equal(diagnostics.warnings, 1);
    diagnostics_promote_warnings(&diagnostics);
    assert_true(diagnostics_failed(&diagnostics));
}

static void a_patch_is_blocked_only_by_errors_that_it_adds(void **state)
{
    (void)state;
    store(UNMATCHABLE(""));
    assert_true(is_accepted(PATCH, UNMATCHABLE(", maintenance: {enabled: true}")));
    assert_int_equal(diagnostics.warnings, 1);
    assert_false(is_accepted(PATCH, ROUTE("old", "match: {path: {prefix: '/b?y=1'}}")));
}

static void only_a_patch_may_empty_a_section_that_restricts(void **state)
{
    static const char *const emptied[] = {
        ROUTE("r", "addresses: {}, auth: {require: all, apiKey: {}}"),
        ROUTE("r", "addresses: {allow: [10.0.0.0/8]}, auth: {require: all}"),
    };

    (void)state;
    store(ROUTE("r", "addresses: {allow: [10.0.0.0/8]}, auth: {require: all, apiKey: {}}"));
    for (size_t i = 0; i < sizeof emptied / sizeof *emptied; i++) {
        assert_false(is_accepted(APPLY, emptied[i]));
        assert_true(is_accepted(PATCH, emptied[i]));
        assert_int_equal(diagnostics.warnings, 1);
    }
    store(ROUTE("r", "addresses: {}, auth: {require: all}"));
    assert_true(is_accepted(APPLY, ROUTE("r", "addresses: {}, auth: {require: all}, "
                                              "timeout: 1s")));
}

static void a_stored_object_is_reported_with_its_error(void **state)
{
    (void)state;
    store(UNMATCHABLE(""));
    review_stored(&stored, catalog_get(&stored, KIND_ROUTE, SLICE("old")), &diagnostics);
    assert_int_equal(diagnostics.errors, 1);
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
    PAIR(true, ABOVE "match: {path: {prefix: /a}}", "match: {path: {prefix: /a/}}"),
    PAIR(true, ABOVE "match: {path: {prefix: /a/}}", "match: {path: {exact: /a/}}"),
    PAIR(false, ABOVE "match: {path: {prefix: /a/}}", "match: {path: {prefix: /a}}"),
    PAIR(false, ABOVE "match: {path: {prefix: /a/}}", "match: {path: {exact: /a}}"),
    PAIR(false, "match: {path: {prefix: /a/}}", "match: {path: {regex: '^/a$'}}"),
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
    if (has_problem(&diagnostics, "shadowed_route", "Route/narrow") !=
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
        assert_int_equal(diagnostics.warnings, pairs[i].is_shadowed);
    }
}

static void a_stored_tie_is_reported_once(void **state)
{
    (void)state;
    store(ROUTE("a", "match: {hosts: [b.test.]}") ROUTE("b", "match: {hosts: [b.test]}")
              ROUTE("c", "match: {hosts: [b.test], methods: [GET]}"));
    for (const char *name = "abc"; *name != '\0'; name++)
        review_stored(&stored, catalog_get(&stored, KIND_ROUTE, slice_of(name, 1)),
                      &diagnostics);
    assert_int_equal(diagnostics.count, 1);
    assert_true(has_problem(&diagnostics, "ambiguous_route", "same requests as Route/a"));
}

static void print_route_with_hosts(struct buffer *out, const char *name, size_t count)
{
    buffer_reset(out);
    buffer_printf(out, GW "kind: Route\nmetadata: {name: %s}\n", name);
    buffer_printf(out, "spec: {respond: {}, match: {path: {regex: '^/a b'}, hosts: [");
    for (size_t i = 0; i < count; i++)
        buffer_printf(out, "h%zu.test, ", i);
    buffer_printf(out, "]}}\n");
    buffer_append_byte(out, '\0');
}

/* This takes minutes if all pairs of hosts are compared for each shared one. */
static void a_copy_of_a_route_with_many_hosts_ties_on_each(void **state)
{
    struct buffer text;

    (void)state;
    buffer_init(&text, 0);
    print_route_with_hosts(&text, "a", 500);
    store(buffer_slice(&text).data);
    print_route_with_hosts(&text, "b", 500);
    assert_false(is_accepted(APPLY, buffer_slice(&text).data));
    assert_int_equal(diagnostics.errors, 500);
    buffer_deinit(&text);
}

static void an_invalid_match_is_not_reported_as_lack_of_memory(void **state)
{
    static const char *const texts[] = {
        ROUTE("r", "match: {hosts: ['a.b:80']}"),
        ROUTE("r", "match: {hosts: [a.test, '', [x]]}"),
        ROUTE("r", "match: {hosts: ['*'], path: {prefix: a}}"),
        ROUTE("r", "match: {path: {exact: [a]}}"),
        ROUTE("r", "match: {path: {regex: '('}}"),
    };

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct source source;
        struct change change;
        struct catalog after;
        source_init(&source);
        change_init(&change);
        assert_true(source_add(&source, SLICE("t.yaml"), slice_from_string(texts[i]),
                               &diagnostics));
        source_decode(&source, &change, &diagnostics);
        catalog_clone(&stored, &after);
        assert_true(catalog_apply(&after, &change, NULL, NULL));
        assert_false(catalog_check(&after, &change, NULL, 0, &diagnostics));
        assert_false(has_problem(&diagnostics, "no_memory", ""));
        catalog_deinit(&after);
        change_deinit(&change);
        source_deinit(&source);
    }
}

#define RESOURCE(kind, name, spec) \
    "---\n" GW "kind: " kind "\nmetadata: {name: " name "}\nspec: {" spec "}\n"
#define KEYS                    "auth: {apiKey: {}}"
#define DENY(when)              "authorize: {default: allow, rules: [{effect: deny, " when "}]}"
#define PROXY(name, path, spec) RESOURCE("Route", name, "match: {path: {" path "}}, " spec)

struct applied {
    const char *text;
    const char *warning; /* a part of it; NULL: there is none */
};

/* Each text is applied to a catalog with Listener "a", Services "s" and "t", and Policies.
 */
static void assert_warnings(const char *code, const struct applied *rows, size_t count)
{
    /* clang-format off */
    store(LISTENER("a", "81")
          RESOURCE("Service", "s", "endpoints: [{name: e, address: 'x:1'}]")
          RESOURCE("Service", "t", "endpoints: [{name: e, address: 'x:2'}]")
          RESOURCE("Jwks", "j", "issuer: 'https://i.test', url: 'https://i.test/keys'")
          RESOURCE("Policy", "keys", KEYS)
          RESOURCE("Policy", "staff", "authorize: {rules: [{groups: [staff]}]}")
          RESOURCE("Policy", "block", DENY("groups: [x], paths: [/a]")));
    /* clang-format on */
    for (size_t i = 0; i < count; i++) {
        const char *warning = rows[i].warning;
        if (!is_accepted(APPLY, rows[i].text) ||
            diagnostics.warnings != (warning != NULL) ||
            (warning != NULL && !has_problem(&diagnostics, code, warning)))
            fail_msg("%s%zu warnings, %.*s", rows[i].text, (size_t)diagnostics.warnings,
                     SLICE_ARG(diagnostics_first(&diagnostics)));
    }
}

static void rules_on_an_identity_need_authentication(void **state)
{
    static const struct applied rows[] = {
        {ROUTE("r", DENY("groups: [x]")), "'groups' needs"},
        {ROUTE("r", DENY("consumers: [c]")) RESOURCE("Consumer", "c", ""), "'consumers'"},
        {ROUTE("r", "auth: {forward: {service: s}}, " DENY("groups: [x]")), "'groups'"},
        {ROUTE("r", KEYS ", " DENY("claims: {role: x}")), "'claims' needs JWT"},
        {ROUTE("r", "policies: [keys], " DENY("scopes: [x]")), "'scopes' needs JWT"},
        {ROUTE("r", "policies: [block]"), "Policy 'block'"},
        {ROUTE("r", "policies: [block], match: {path: {prefix: /b}}")},
        {ROUTE("r", "policies: [block, keys]")},
        {ROUTE("r", "policies: [staff]")},
        {ROUTE("r", DENY("sources: [10.0.0.0/8]"))},
        {ROUTE("r",
               "auth: {jwt: {jwks: j, audience: [a]}}, " DENY("scopes: [x], groups: [x]"))},
        {ROUTE("r", DENY("groups: [x]"))
             RESOURCE("Listener", "b", "bind: ':82', policies: [keys]")},
        {ROUTE("r", "match: {listeners: [a]}, " DENY("groups: [x]"))
             RESOURCE("Listener", "b", "bind: ':82', policies: [keys]"),
         "'groups'"},
    };

    (void)state;
    assert_warnings("never_matches", rows, sizeof rows / sizeof *rows);
}

static void a_consumers_rate_needs_a_limit_per_consumer(void **state)
{
#define LIMITED RESOURCE("Consumer", "c", "rateLimit: {rate: 5/1s}")
    static const struct applied rows[] = {
        {LIMITED},
        {LIMITED ROUTE("r", KEYS), "key: consumer"},
        {LIMITED ROUTE("r", KEYS ", rateLimit: {rate: 1/1s, key: route}"), "key: consumer"},
        {LIMITED ROUTE("r", KEYS ", rateLimit: {rate: 1/1s, key: consumer}")},
        {LIMITED ROUTE("r", KEYS ", policies: [p]")
             RESOURCE("Policy", "p", "rateLimit: {rate: 1/1s, key: consumer}")},
    };

    (void)state;
    assert_warnings("no_effect", rows, sizeof rows / sizeof *rows);
}

static void a_protected_prefix_with_a_slash_is_reported_if_it_leaves_a_gap(void **state)
{
#define ALL         PROXY("all", "prefix: /", "service: s")
#define ADMIN(spec) PROXY("admin", "prefix: /admin/", spec)
    static const struct applied rows[] = {
        {ALL ADMIN("service: s, " KEYS), "'/admin', which Route/all"},
        {ALL ADMIN("service: s, addresses: {allow: [10.0.0.0/8]}"), "Route/all"},
        {ALL ADMIN("split: [{service: s, weight: 1}], policies: [keys]"), "Route/all"},
        {ALL ADMIN("service: t, " KEYS)},
        {ALL ADMIN("service: s, timeout: 1s")},
        {ADMIN("service: s, " KEYS)},
        {ALL ADMIN("service: s, " KEYS) PROXY("bare", "exact: /admin", "service: s")},
        {ALL ADMIN("service: s, " KEYS) PROXY("bare", "prefix: /admin", "service: s")},
        {ALL ADMIN("service: s, " KEYS)
             RESOURCE("Listener", "a", "bind: ':81', policies: [keys]")},
    };

    (void)state;
    assert_warnings("unprotected_path", rows, sizeof rows / sizeof *rows);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_error_blocks_new_and_changed_objects),
        TEST(unchanged_objects_and_rollbacks_get_a_warning),
        TEST(a_patch_is_blocked_only_by_errors_that_it_adds),
        TEST(only_a_patch_may_empty_a_section_that_restricts),
        TEST(a_stored_object_is_reported_with_its_error),
        TEST(a_shadowed_route_is_reported_whichever_is_applied_last),
        TEST(a_stored_tie_is_reported_once),
        TEST(a_copy_of_a_route_with_many_hosts_ties_on_each),
        TEST(an_invalid_match_is_not_reported_as_lack_of_memory),
        TEST(rules_on_an_identity_need_authentication),
        TEST(a_consumers_rate_needs_a_limit_per_consumer),
        TEST(a_protected_prefix_with_a_slash_is_reported_if_it_leaves_a_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
