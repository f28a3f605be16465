/* Usage on one node: changed limits, calendar periods, eviction, and checkpoint pages. */
#include "node/policy/limits/usage_table.h"

#include "resilience/quota/quota.h"
#include "resilience/quota/usage_page.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HOUR_MS  UINT64_C(3600000)
#define BEGIN_MS UINT64_C(1800000000000)
#define KEY      7u

static struct usage_table table;
static struct usage_time now;

static int set_up(void **state)
{
    (void)state;
    now = (struct usage_time){USAGE_CLOCK_BASE_NS, BEGIN_MS};
    return usage_table_init(&table, 1) ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    usage_table_deinit(&table);
    return 0;
}

static void pass(uint64_t ms)
{
    now.now_ns += ms * NS_IN_MS;
    now.wall_ms += ms;
}

static void apply(void)
{
    pass(1);
    usage_table_configured(&table, now.now_ns);
}

static struct usage_rule rate(uint64_t count, uint64_t per_ms)
{
    return (struct usage_rule){.rate = {per_ms * NS_IN_MS / count, count}};
}

static struct usage_rule quota(uint64_t limit, uint64_t end_hours)
{
    return (struct usage_rule){.rate = {BEGIN_MS + end_hours * HOUR_MS, PERIOD_DAY_HOURS},
                               .quota = limit};
}

static unsigned admitted(struct usage_rule rule, uint64_t key, unsigned most)
{
    unsigned count = 0;

    while (count < most && usage_table_ask(&table, &rule, key, 1, now).is_admitted &&
           usage_table_take(&table, &rule, key, 1, false, now))
        count++;
    return count;
}

static void a_changed_limit_keeps_the_requests_that_were_used(void **state)
{
    (void)state;
    assert_int_equal(admitted(rate(100, HOUR_MS), KEY, 1000), 100);
    apply();
    assert_int_equal(admitted(rate(150, HOUR_MS), KEY, 1000), 50);
    apply();
    assert_int_equal(admitted(rate(160, 24 * HOUR_MS), KEY, 1000), 10);
}

static void a_raised_rate_refills_from_the_moment_of_the_apply(void **state)
{
    (void)state;
    assert_int_equal(admitted(rate(100, 24 * HOUR_MS), KEY, 1000), 100);
    pass(60000);
    apply();
    pass(300);
    apply(); /* of something else */
    assert_int_equal(admitted(rate(100, 1000), KEY, 1000), 30);
}

static void a_lowered_limit_leaves_no_debt_and_can_be_raised_again(void **state)
{
    const struct usage_rule low = rate(10, HOUR_MS);

    (void)state;
    assert_int_equal(admitted(rate(100, HOUR_MS), KEY, 80), 80);
    apply();
    const struct rate_decision answer = usage_table_ask(&table, &low, KEY, 1, now);
    assert_false(answer.is_admitted);
    assert_int_equal(answer.retry_ns, 360 * NS_IN_SECOND);
    apply();
    assert_int_equal(admitted(rate(100, HOUR_MS), KEY, 1000), 20);
}

static void usage_that_has_refilled_does_not_return_with_a_lower_limit(void **state)
{
    (void)state;
    assert_int_equal(admitted(rate(1000, 1000), KEY, 1000), 1000);
    pass(2000);
    apply();
    assert_int_equal(admitted(rate(10, HOUR_MS), KEY, 1000), 10);
}

static struct usage_item report_one(struct usage_rule rule)
{
    struct usage_item item;
    enum usage_scope scope;

    assert_int_equal(admitted(rule, KEY, 1), 1);
    usage_table_commit(&table, &rule, KEY, 1, now.now_ns);
    assert_true(usage_table_next(&table, &item, &scope));
    return item;
}

static void the_first_request_under_a_short_window_replaces_the_checkpoint(void **state)
{
    struct usage_rule fast = rate(20, 2000);

    (void)state;
    assert_int_equal(admitted(rate(20, 24 * HOUR_MS), KEY, 100), 20);
    apply();
    pass(4000);
    assert_true(report_one(fast).is_durable); /* also in the scope of one node */
    table.nodes = 3;
    fast.scope = USAGE_CLUSTER;
    assert_false(report_one(fast).is_durable);
}

static void a_quota_starts_again_with_its_next_period(void **state)
{
    const struct usage_rule today = quota(3, 5);

    (void)state;
    assert_int_equal(admitted(today, KEY, 10), 3);
    assert_int_equal(usage_table_ask(&table, &today, KEY, 1, now).retry_ns,
                     5 * HOUR_MS * NS_IN_MS);
    assert_int_equal(admitted(quota(4, 7), KEY, 10), 1); /* raised, in another time zone */
    pass(7 * HOUR_MS);
    assert_int_equal(admitted(quota(4, 31), KEY, 10), 4);
}

static void reports_of_other_periods_are_not_counted(void **state)
{
    struct usage_item item = {.key = KEY,
                              .interval_ns = BEGIN_MS - HOUR_MS,
                              .burst = PERIOD_DAY_HOURS,
                              .amount = 2,
                              .type = USAGE_CALENDAR};

    (void)state;
    assert_int_equal(admitted(quota(10, 23), KEY, 1), 1);
    usage_table_add(&table, &item, now);
    item.interval_ns = BEGIN_MS + 1000 * HOUR_MS; /* from a node whose clock is wrong */
    usage_table_add(&table, &item, now);
    item.interval_ns = BEGIN_MS + 23 * HOUR_MS;
    usage_table_add(&table, &item, now);
    assert_int_equal(admitted(quota(10, 23), KEY, 10), 7);
}

static void a_flood_of_keys_is_admitted_and_evicts_no_heavy_user(void **state)
{
    (void)state;
    assert_int_equal(admitted(quota(3, 5), KEY, 10), 3);
    assert_int_equal(admitted(rate(10, HOUR_MS), KEY + 1, 100), 10);
    for (uint64_t key = 100; key < 200; key++)
        assert_int_equal(admitted(rate(10, HOUR_MS), key, 9), 9);
    assert_int_equal(table.evicted, 100 - (USAGE_TABLE_WAYS - 2));
    assert_int_equal(admitted(quota(3, 5), KEY, 10), 0);
    assert_int_equal(admitted(rate(10, HOUR_MS), KEY + 1, 100), 0);
}

static void a_region_has_its_share_unless_the_limit_is_too_small(void **state)
{
    struct usage_rule rule = rate(100, 1000), small = rate(4, 1000);

    (void)state;
    rule.scope = small.scope = USAGE_CLUSTER;
    table.share = table.least_share = QUOTA_WHOLE / 5;
    assert_true(usage_table_apply_share(&table, &rule, 1));
    assert_int_equal(admitted(rule, KEY, 1000), 20);
    pass(500);
    assert_int_equal(admitted(rule, KEY, 1000), 10);
    assert_true(usage_table_apply_share(&table, &small, 1));
    assert_int_equal(small.scope, USAGE_CLUSTER);
    table.share = 0;
    assert_false(usage_table_apply_share(&table, &small, 1));
}

static void *take_often(void *count)
{
    const struct usage_rule rule = rate(50000, 50000 * HOUR_MS / 100);

    for (int i = 0; i < 50000; i++)
        *(uint64_t *)count += usage_table_take(&table, &rule, KEY, 1, false, now);
    return NULL;
}

static void threads_share_one_bucket_exactly(void **state)
{
    pthread_t threads[4];
    uint64_t counts[4] = {0};

    (void)state;
    assert_int_equal(admitted(rate(50000, 50000 * HOUR_MS / 100), KEY, 1), 1);
    for (int i = 0; i < 4; i++)
        pthread_create(&threads[i], NULL, take_often, &counts[i]);
    for (int i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(counts[0] + counts[1] + counts[2] + counts[3], 49999);
}

static void a_checkpoint_page_is_bounded_keeps_heavy_users_and_expires(void **state)
{
    struct usage_item item = {.key = KEY,
                              .interval_ns = 36 * NS_IN_SECOND,
                              .burst = 100,
                              .amount = 90,
                              .at_ns = BEGIN_MS * NS_IN_MS};
    static struct usage_page page;

    (void)state;
    assert_true(usage_page_add(&page, &item, 3, BEGIN_MS));
    item.amount = 1;
    for (item.key = 100; item.key < 300; item.key++)
        assert_int_equal(usage_page_add(&page, &item, 3, BEGIN_MS),
                         item.key < 99 + USAGE_PAGE_ROWS);
    pass(HOUR_MS / 10);
    assert_true(usage_page_expire(&page, now.wall_ms));
    assert_int_equal(page.count, 1);
    const struct bucket bucket = usage_row_bucket(&page.rows[0], now);
    usage_table_raise(&table, KEY, USAGE_RATE, &bucket, now);
    assert_int_equal(admitted(rate(100, HOUR_MS), KEY, 100), 20);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_changed_limit_keeps_the_requests_that_were_used),
        TEST(a_raised_rate_refills_from_the_moment_of_the_apply),
        TEST(a_lowered_limit_leaves_no_debt_and_can_be_raised_again),
        TEST(usage_that_has_refilled_does_not_return_with_a_lower_limit),
        TEST(the_first_request_under_a_short_window_replaces_the_checkpoint),
        TEST(a_quota_starts_again_with_its_next_period),
        TEST(reports_of_other_periods_are_not_counted),
        TEST(a_flood_of_keys_is_admitted_and_evicts_no_heavy_user),
        TEST(a_region_has_its_share_unless_the_limit_is_too_small),
        TEST(threads_share_one_bucket_exactly),
        TEST(a_checkpoint_page_is_bounded_keeps_heavy_users_and_expires),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
