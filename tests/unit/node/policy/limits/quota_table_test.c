/* A node's allowance of a cluster-wide limit. */
#include "node/policy/limits/quota_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MS     1000000ull
#define SECOND (1000 * MS)

static struct quota_table table;
static const struct quota_rule rule = {.rate = {.interval_ns = SECOND / 100, .burst = 100}};
static const struct quota_rule strict = {
    .rate = {.interval_ns = SECOND / 100, .burst = 100}, .kind = QUOTA_STRICT};

static int set_up(void **state)
{
    (void)state;
    if (!quota_table_init(&table))
        return -1;
    table.start_ms = 5000;
    table.floor = QUOTA_WHOLE / 10;
    table.has_owner = true;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    quota_table_deinit(&table);
    return 0;
}

static unsigned admit(const struct quota_rule *by, uint64_t now_ms)
{
    bool is_hopeful;
    unsigned count = 0;

    while (count < 1000 &&
           quota_table_ask(&table, by, 7, 1, now_ms * MS, &is_hopeful).is_admitted &&
           quota_table_take(&table, by, 7, 1, now_ms * MS))
        count++;
    return count;
}

static void without_a_grant_there_is_the_floor(void **state)
{
    (void)state;
    assert_int_equal(admit(&rule, 4999), 0); /* of another life may be left */
    assert_int_equal(admit(&rule, 7000), 10);
    assert_int_equal(admit(&rule, 7500), 5);
}

static void a_strict_limit_has_no_floor(void **state)
{
    (void)state;
    assert_int_equal(admit(&strict, 9000), 0);
    uint32_t place = quota_table_next(&table);
    assert_int_not_equal(place, UINT32_MAX);
    quota_table_grant(&table, place, QUOTA_WHOLE / 2, 0, 11000, 9000 * MS);
    assert_int_equal(admit(&strict, 9000), 0); /* it starts empty */
    assert_int_equal(admit(&strict, 9500), 25);
    assert_int_equal(admit(&strict, 11000), 0); /* and dies with its lease */
}

static void after_a_grant_the_floor_waits_and_starts_empty(void **state)
{
    (void)state;
    admit(&rule, 9000);
    quota_table_grant(&table, quota_table_next(&table), QUOTA_WHOLE, 0, 11000, 9000 * MS);
    assert_int_equal(admit(&rule, 12999), 0);
    assert_int_equal(admit(&rule, 13500), 5);
}

static void tokens_come_with_a_grant_and_go_back(void **state)
{
    (void)state;
    admit(&strict, 9000);
    uint32_t place = quota_table_next(&table);
    quota_table_grant(&table, place, QUOTA_WHOLE, 400000ull * 1000000, 11000, 9000 * MS);
    bool is_hopeful;
    for (unsigned i = 0; i < 30; i++) {
        assert_true(
            quota_table_ask(&table, &strict, 7, 1, 9000 * MS, &is_hopeful).is_admitted);
        assert_true(quota_table_take(&table, &strict, 7, 1, 9000 * MS));
    }
    assert_int_equal(quota_table_end(&table, place, 9000 * MS), 100000ull * 1000000);
    assert_int_equal(admit(&strict, 9000), 0);
}

static void an_idle_key_returns_its_share_and_is_forgotten(void **state)
{
    struct quota_client *asker = quota_client_new(&table, 3);
    struct quota_ask asks[4];

    (void)state;
    admit(&strict, 9000);
    assert_int_equal(quota_client_take(asker, 9000, asks, 4), 1);
    assert_int_equal(asks[0].key, 7);
    assert_true(asks[0].demand > 0);
    assert_int_equal(quota_client_take(asker, 9010, asks, 4), 0);
    const struct quota_grant grant = {.key = 7, .nonce = 5, .at_ms = 77, .parts = 1000};
    quota_client_granted(asker, &grant, 9000, 9020);
    assert_int_equal(
        quota_table_parts(&table, quota_table_place(&table, 7, 9020 * MS), 9020), 1000);
    assert_int_equal(quota_client_take(asker, 9000 + 400, asks, 4), 1);
    assert_int_equal(asks[0].acked_ms, 77);
    quota_client_granted(asker, &grant, 9400, 9401);
    assert_int_equal(quota_client_take(asker, 13000, asks, 4), 1);
    assert_true(asks[0].is_over);
    assert_int_equal(quota_client_count(asker), 0);
    quota_client_free(asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_a_grant_there_is_the_floor, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_strict_limit_has_no_floor, set_up, tear_down),
        cmocka_unit_test_setup_teardown(after_a_grant_the_floor_waits_and_starts_empty,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(tokens_come_with_a_grant_and_go_back, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_idle_key_returns_its_share_and_is_forgotten,
                                        set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
