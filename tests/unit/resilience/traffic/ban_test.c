/* When the nodes' reports about a client suffice for a cluster-wide ban. */
#include "resilience/traffic/ban.h"

#include "model/formats/units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct ban_rules rules = {
    .after = 5, .window_ms = 60000, .local_ms = 30000, .for_ms = 600000};
static const uint64_t three[] = {1, 2, 3};
static struct ban_reports bench;

static struct ban_case seen(const char *client, uint64_t node, uint64_t count,
                            uint64_t at_ms)
{
    struct ban_case about = {
        .rules = rules, .evidence = {{node, count, at_ms}}, .evidence_count = 1};

    assert_true(cidr_parse(slice_from_string(client), &about.client));
    return about;
}

static void hear(const char *client, uint64_t node, uint64_t at_ms)
{
    const struct ban_case about = seen(client, node, 5, at_ms);

    ban_hear(&bench, &about, SLICE("Policy/partners"), at_ms);
}

static size_t take(uint64_t now_ms)
{
    struct ban_pending out[8];

    return ban_take(&bench, three, 3, now_ms, out, 8);
}

static int begin(void **state)
{
    (void)state;
    memset(&bench, 0, sizeof bench);
    return 0;
}

static void one_node_of_three_is_not_enough(void **state)
{
    (void)state;
    hear("192.0.2.1", 1, 1000);
    hear("192.0.2.1", 1, 2000);
    assert_int_equal(take(2000), 0);
    hear("192.0.2.1", 9, 2000); /* which is none of them */
    assert_int_equal(take(2000), 0);
    hear("192.0.2.2", 2, 2000); /* another client */
    assert_int_equal(take(2000), 0);
    hear("192.0.2.1", 2, 3000);
    assert_int_equal(take(3000), 1);
    assert_int_equal(take(3000), 0);
    assert_int_equal(bench.count, 1);
}

static void alone_its_word_counts(void **state)
{
    const struct ban_case about = seen("192.0.2.1", 1, 5, 1000),
                          few = seen("192.0.2.1", 1, 4, 1000);

    (void)state;
    assert_true(ban_has_evidence(&about, three, 1, 1000));
    assert_false(ban_has_evidence(&about, three, 2, 1000));
    assert_false(ban_has_evidence(&few, three, 1, 1000));
}

static void what_was_seen_grows_old(void **state)
{
    (void)state;
    hear("192.0.2.1", 1, 1000);
    hear("192.0.2.1", 2, 91001);
    assert_int_equal(take(91001), 0);
    hear("192.0.2.1", 1, 91002);
    assert_int_equal(take(91002), 1);
    hear("192.0.2.7", 1, 100000);
    take(190001);
    assert_int_equal(bench.count, 0);
}

static void a_full_bench_forgets_the_oldest_and_counts(void **state)
{
    char client[32];

    (void)state;
    for (unsigned i = 0; i <= BAN_BENCH; i++) {
        snprintf(client, sizeof client, "10.0.%u.%u", i / 256, i % 256);
        hear(client, 1, 1000 + i);
    }
    assert_int_equal(bench.count, BAN_BENCH);
    assert_int_equal(bench.forgotten, 1);
    hear("10.0.0.0", 2, 3000); /* of the first nothing is known any more */
    assert_int_equal(take(3000), 0);
    hear("10.0.1.1", 2, 3000);
    assert_int_equal(take(3000), 1);
}

static bool meets(const char *a, const char *b)
{
    struct cidr left, right;

    assert_true(cidr_parse(slice_from_string(a), &left));
    assert_true(cidr_parse(slice_from_string(b), &right));
    assert_int_equal(ban_meets(&left, &right), ban_meets(&right, &left));
    return ban_meets(&left, &right);
}

static void prefixes_meet_where_one_contains_the_other(void **state)
{
    (void)state;
    assert_true(meets("10.0.0.0/8", "10.1.2.3"));
    assert_true(meets("0.0.0.0/0", "10.0.0.0/8"));
    assert_false(meets("10.0.0.0/16", "10.1.0.0/16"));
    assert_false(meets("10.0.0.0/8", "2001:db8::/32"));
    assert_true(meets("2001:db8::/32", "2001:db8:1::1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(one_node_of_three_is_not_enough, begin),
        cmocka_unit_test(alone_its_word_counts),
        cmocka_unit_test_setup(what_was_seen_grows_old, begin),
        cmocka_unit_test_setup(a_full_bench_forgets_the_oldest_and_counts, begin),
        cmocka_unit_test(prefixes_meet_where_one_contains_the_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
