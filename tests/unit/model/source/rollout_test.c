/* A change in parts: every state between two parts is tried with a simple router. */
#include "model/source/rollout.h"

#include "base/rng.h"
#include "model/catalog/effective.h"
#include "model/formats/match_form.h"
#include "model/review/catalog_check.h"
#include "tests/unit/model/fixture.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ITEMS_MAX    64
#define TEST(name)   cmocka_unit_test(name)

#define GUARD "addresses: {allow: [10.0.0.0/8]}"
#define OBJECT(kind, name, spec)                                                        \
    "---\n{apiVersion: gw/v1, kind: " kind ", metadata: {name: " name "}, spec: {" spec \
    "}}\n"
#define SERVICE(name, port) \
    OBJECT("Service", name, "endpoints: [{name: e, address: '127.0.0.1:" port "'}]")
#define LISTENER(name, spec) OBJECT("Listener", name, "bind: ':80', " spec)
#define ROUTE(name, prefix, spec) \
    OBJECT("Route", name, "match: {path: {prefix: " prefix "}}, service: s, " spec)

struct trial {
    struct catalog before, after;
    struct change change;
    struct rollout rollout;
    struct error err;
};

static void decode_all(const char *text, struct change *change)
{
    struct diagnostics diagnostics;
    struct source source;

    diagnostics_init(&diagnostics);
    source_init(&source);
    change_init(change);
    if (!source_add(&source, SLICE("test.yaml"), slice_from_string(text), &diagnostics) ||
        !source_decode(&source, change, &diagnostics))
        print_diagnostics(&diagnostics);
    assert_false(diagnostics_failed(&diagnostics));
    source_deinit(&source);
    diagnostics_deinit(&diagnostics);
}

/* Makes `catalog` what `text` says. False: that is not a valid configuration. */
static bool replace_all(const struct catalog *catalog, const char *text,
                        struct change *change, struct catalog *ret_after)
{
    struct diagnostics diagnostics;
    size_t changed;

    decode_all(text, change);
    change->is_restore = true;
    assert_true(change_prune(change, catalog, SLICE("none!=x")));
    diagnostics_init(&diagnostics);
    const bool is_valid = change_validate(change, catalog, NULL, 0, 0, SLICE(""), ret_after,
                                          &changed, &diagnostics);
    diagnostics_deinit(&diagnostics);
    return is_valid;
}

/* Plans the smallest parts there can be. False: one of the texts is not valid. */
static bool plan(struct trial *trial, const char *before, const char *after, size_t most)
{
    struct rollout_size sizes[ITEMS_MAX];
    struct catalog empty;
    struct change first;

    *trial = (struct trial){.err = ERROR_NONE};
    catalog_init(&empty);
    bool is_valid = replace_all(&empty, before, &first, &trial->before);
    change_deinit(&first);
    is_valid &= replace_all(&trial->before, after, &trial->change, &trial->after);
    assert_true(trial->change.count <= ITEMS_MAX);
    for (size_t i = 0; i < trial->change.count; i++)
        sizes[i] = (struct rollout_size){.objects = 1};
    if (is_valid)
        rollout_plan(&(struct rollout_input){.before = &trial->before,
                                             .change = &trial->change,
                                             .sizes = sizes,
                                             .usual = {.objects = 1},
                                             .most = {.objects = most}},
                     &trial->rollout, &trial->err);
    return is_valid;
}

static void trial_deinit(struct trial *trial)
{
    rollout_deinit(&trial->rollout);
    change_deinit(&trial->change);
    catalog_deinit(&trial->before);
    catalog_deinit(&trial->after);
}

static size_t part_of(const struct trial *trial, enum kind kind, const char *name)
{
    const struct change_item *item =
        change_find(&trial->change, kind, slice_from_string(name));

    for (size_t i = 0, part = 0; i < trial->rollout.item_count; i++) {
        part += i == trial->rollout.ends[part];
        if (&trial->change.items[trial->rollout.items[i]] == item)
            return part;
    }
    fail_msg("'%s' is in no part", name);
    return 0;
}

/* ---- a router ---- */

/* Higher is better; 0: no match. */
static uint64_t score(const struct route_spec *route, struct slice host, struct slice path)
{
    const struct path_match *match = route->match.path;
    uint64_t host_score = route->match.hosts.count == 0, path_score = 0;

    for (size_t i = 0; i < route->match.hosts.count; i++) {
        const struct slice name = route->match.hosts.items[i];
        if (slice_equal(name, host))
            host_score = 99;
        else if (name.data[0] == '*' && slice_ends_with(host, slice_from(name, 1)) &&
                 name.size > host_score)
            host_score = name.size;
    }
    if (match->exact.size > 0)
        path_score = slice_equal(match->exact, path) ? 99 : 0;
    else if (match->regex.size > 0) /* always "^.*TEXT$" */
        path_score =
            slice_ends_with(path, slice_sub(match->regex, 3, match->regex.size - 4));
    else if (match_form_covers(match->prefix, path))
        path_score = 1 + match->prefix.size;
    return host_score == 0 || path_score == 0
               ? 0
               : (uint64_t)route->priority * 10000 + host_score * 100 + path_score;
}

enum outcome { NOT_FOUND, REJECTED, PASSED };

static enum outcome request(const struct catalog *catalog, const char *host,
                            const char *path)
{
    const struct resource *route, *best = NULL;
    struct effective effective;
    uint64_t best_score = 0;
    struct arena arena;

    catalog_each(catalog, KIND_ROUTE, route)
    {
        const uint64_t own =
            score(route->route, slice_from_string(host), slice_from_string(path));
        if (own > best_score) {
            best = route;
            best_score = own;
        }
    }
    if (best == NULL || catalog_count(catalog, KIND_LISTENER) == 0)
        return NOT_FOUND;
    arena_init(&arena, 0, 0);
    assert_true(effective_policy(&arena, catalog, catalog_any(catalog, KIND_LISTENER), best,
                                 &effective));
    arena_deinit(&arena);
    return effective.addresses.count > 0 ? REJECTED : PASSED;
}

static bool is_closed(const struct trial *trial, const struct catalog *state)
{
    static const char *const hosts[] = {"a.test", "b.test", "c.a.test", "other"};
    static const char *const paths[] = {"/", "/a", "/a/b", "/a/b/c", "/a/c", "/b", "/c"};

    for (size_t i = 0; i < COUNT(hosts) * COUNT(paths); i++) {
        const char *host = hosts[i % COUNT(hosts)], *path = paths[i / COUNT(hosts)];
        const enum outcome before = request(&trial->before, host, path);
        const enum outcome after = request(&trial->after, host, path);
        if (before != PASSED && after != PASSED &&
            (before == REJECTED || after == REJECTED) &&
            request(state, host, path) == PASSED) {
            print_message("%s%s is open\n", host, path);
            return false;
        }
    }
    return true;
}

/* Whether no part opens anything, and the last one arrives. */
static bool is_safe(const struct trial *trial)
{
    const struct resource *resource;
    struct catalog state;
    bool is_so = true;

    catalog_clone(&trial->before, &state);
    for (size_t part = 0; part < trial->rollout.part_count && is_so; part++) {
        struct change change;
        change_init(&change);
        assert_true(rollout_part_change(&trial->rollout, &trial->change, part, &change));
        assert_true(catalog_apply(&state, &change, NULL, NULL));
        change_deinit(&change);
        is_so = is_closed(trial, &state);
    }
    for (enum kind kind = 0; kind < KIND_COUNT && is_so; kind++) {
        assert_int_equal(catalog_count(&state, kind), catalog_count(&trial->after, kind));
        catalog_each(&trial->after, kind, resource)
        {
            assert_true(
                resource_equal(resource, catalog_get(&state, kind, resource->name)));
        }
    }
    catalog_deinit(&state);
    return is_so;
}

static void plan_safely(struct trial *trial, const char *before, const char *after,
                        size_t most)
{
    assert_true(plan(trial, before, after, most));
    assert_string_equal(trial->err.text, "");
    assert_true(is_safe(trial));
}

/* ---- cases ---- */

#define BASE SERVICE("s", "1") LISTENER("http", "")

static void a_change_that_fits_is_one_part(void **state)
{
    struct trial trial;

    (void)state;
    plan_safely(&trial, BASE, BASE ROUTE("a", "/", "") ROUTE("b", "/a", GUARD), 2);
    assert_int_equal(trial.rollout.part_count, 1);
    assert_int_equal(trial.rollout.item_count, 2);
    trial_deinit(&trial);
}

static void an_import_splits_into_single_objects(void **state)
{
    struct trial trial;

    (void)state;
    plan_safely(&trial, "",
                ROUTE("a", "/", "") ROUTE("b", "/a", "policies: [p]")
                    BASE OBJECT("Policy", "p", GUARD),
                1);
    assert_true(part_of(&trial, KIND_POLICY, "p") < part_of(&trial, KIND_ROUTE, "b"));
    assert_true(part_of(&trial, KIND_ROUTE, "b") < part_of(&trial, KIND_ROUTE, "a"));
    trial_deinit(&trial);
}

static void deletes_come_last_and_referrers_go_first(void **state)
{
    struct trial trial;

    (void)state;
    plan_safely(&trial,
                BASE OBJECT("Policy", "p", GUARD) ROUTE("old", "/a", "policies: [p]"),
                BASE ROUTE("new", "/b", "") OBJECT("Consumer", "c", ""), 1);
    assert_int_equal(part_of(&trial, KIND_ROUTE, "old"), 2);
    assert_int_equal(part_of(&trial, KIND_POLICY, "p"), 3);
    trial_deinit(&trial);
}

static void a_renamed_route_and_a_renamed_listener_each_take_one_part(void **state)
{
    struct trial trial;

    (void)state;
    plan_safely(&trial, BASE ROUTE("old", "/a", ""),
                SERVICE("s", "1") LISTENER("web", "") ROUTE("new", "/a", ""), 2);
    assert_int_equal(part_of(&trial, KIND_ROUTE, "old"),
                     part_of(&trial, KIND_ROUTE, "new"));
    assert_int_equal(part_of(&trial, KIND_LISTENER, "http"),
                     part_of(&trial, KIND_LISTENER, "web"));
    trial_deinit(&trial);
}

static void a_service_moves_together_with_the_protection_of_its_route(void **state)
{
    struct trial trial;

    (void)state;
    plan_safely(&trial, BASE ROUTE("a", "/a", ""),
                SERVICE("s", "2") LISTENER("http", "") ROUTE("a", "/a", GUARD)
                    OBJECT("Consumer", "c", ""),
                2);
    assert_int_equal(part_of(&trial, KIND_SERVICE, "s"), part_of(&trial, KIND_ROUTE, "a"));
    trial_deinit(&trial);
}

static void regions_that_fail_over_to_each_other_stay_together(void **state)
{
    struct trial trial;

    (void)state;
    plan_safely(&trial, "",
                LISTENER("http", "regions: [eu]") OBJECT("Region", "eu", "failover: [us]")
                    OBJECT("Region", "us", "failover: [eu]"),
                2);
    assert_int_equal(part_of(&trial, KIND_REGION, "eu"), 0);
    assert_int_equal(part_of(&trial, KIND_REGION, "us"), 0);
    trial_deinit(&trial);
}

static void what_can_only_change_together_and_does_not_fit_is_refused(void **state)
{
    struct trial trial;

    (void)state;
    assert_true(plan(
        &trial,
        SERVICE("s", "1") OBJECT("Policy", "p", GUARD) LISTENER("http", "policies: [p]")
            ROUTE("a", "/a", "") ROUTE("b", "/b", ""),
        BASE OBJECT("Policy", "p", GUARD) ROUTE("a", "/a", GUARD) ROUTE("b", "/b", GUARD),
        2));
    assert_int_equal(trial.err.code, GW_TOO_LARGE);
    assert_non_null(strstr(trial.err.text, "Listener/http and 2 other objects"));
    trial_deinit(&trial);
}

#define PICK(rng, array) ((array)[rng_below(rng, COUNT(array))])

static void write_route(struct buffer *out, size_t name, uint64_t match_seed,
                        uint64_t guard_seed)
{
    static const char *const hosts[] = {
        "", "", "a.test", "'*.test'", "'*.a.test'", "a.test, '*.test'", "b.test"};
    static const char *const paths[] = {
        "prefix: /", "prefix: /",     "prefix: /a",      "prefix: /a/b",    "prefix: /b",
        "exact: /a", "exact: /a/b/c", "regex: '^.*/c$'", "regex: '^.*b/c$'"};
    static const char *const guards[] = {
        "", "", GUARD, "policies: [p]", "policies: [q]", "policies: [p, q]"};
    struct rng match, guard;

    rng_init(&match, match_seed);
    rng_init(&guard, guard_seed);
    const char *host = PICK(&match, hosts), *path = PICK(&match, paths);
    buffer_printf(out,
                  OBJECT("Route", "r%zu",
                         "match: {hosts: [%s], path: {%s}}, priority: %d, service: s, %s"),
                  name, host, path, rng_chance(&match, 150), PICK(&guard, guards));
}

/* Objects take their choices from `seeds`, so two texts differ where those do. */
static void write_configuration(struct buffer *out, const uint64_t *seeds, size_t count)
{
    buffer_printf(out, SERVICE("s", "1") LISTENER("http", "%s"),
                  seeds[0] % 4 == 0 ? "policies: [q]" : "");
    buffer_printf(out, OBJECT("Policy", "p", "%s") OBJECT("Policy", "q", "%s"),
                  seeds[1] % 2 == 0 ? GUARD : "", seeds[2] % 2 == 0 ? GUARD : "");
    for (size_t i = 3; i + 3 <= count; i += 3)
        if (seeds[i] % 3 != 0)
            write_route(out, i, seeds[i + 1], seeds[i + 2]);
    buffer_append_byte(out, '\0');
}

static void no_part_of_a_random_change_opens_a_protected_path(void **state)
{
    size_t split_count = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++) {
        struct buffer before, after;
        struct trial trial;
        uint64_t seeds[24];
        struct rng rng;
        rng_init(&rng, seed);
        buffer_init(&before, 0);
        buffer_init(&after, 0);
        for (size_t i = 0; i < COUNT(seeds); i++)
            seeds[i] = rng_next(&rng);
        if (seed % 8 != 0)
            write_configuration(&before, seeds, COUNT(seeds));
        buffer_append_byte(&before, '\0');
        for (size_t i = 0; i < COUNT(seeds); i++)
            seeds[i] = rng_chance(&rng, 300) ? rng_next(&rng) : seeds[i];
        write_configuration(&after, seeds, COUNT(seeds));
        if (plan(&trial, before.data, after.data, 3 + seed % 3)) {
            const bool is_refused = strstr(trial.err.text, "only change together") != NULL;
            if (!is_refused && (trial.err.code != GW_OK || !is_safe(&trial)))
                fail_msg("%s\nbefore:\n%s\nafter:\n%s", trial.err.text, before.data,
                         after.data);
            split_count += !is_refused && trial.rollout.part_count > 1;
        }
        trial_deinit(&trial);
        buffer_deinit(&before);
        buffer_deinit(&after);
    }
    print_message("%zu changes were split\n", split_count);
    assert_true(split_count > 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_change_that_fits_is_one_part),
        TEST(an_import_splits_into_single_objects),
        TEST(deletes_come_last_and_referrers_go_first),
        TEST(a_renamed_route_and_a_renamed_listener_each_take_one_part),
        TEST(a_service_moves_together_with_the_protection_of_its_route),
        TEST(regions_that_fail_over_to_each_other_stay_together),
        TEST(what_can_only_change_together_and_does_not_fit_is_refused),
        TEST(no_part_of_a_random_change_opens_a_protected_path),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
