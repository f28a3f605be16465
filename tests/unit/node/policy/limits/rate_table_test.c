/* Per-client rate limits: bursts, rates and eviction. */
#include "node/policy/limits/rate_table.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECOND UINT64_C(1000000000)

static struct rate_table table;
static const struct rate_rule ten_a_second = {.interval_ns = SECOND / 10, .burst = 10};

static int start(void **state)
{
    (void)state;
    return rate_table_init(&table) ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    rate_table_deinit(&table);
    return 0;
}

static bool call(const struct rate_rule *rule, uint64_t key, uint64_t now_ns)
{
    struct rate_decision answer = rate_table_ask(&table, rule, key, 1, now_ns);
    if (answer.is_admitted)
        rate_table_take(&table, rule, key, 1, now_ns);
    return answer.is_admitted;
}

static void a_burst_passes_and_then_the_rate(void **state)
{
    uint64_t now = 5 * SECOND;
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_true(call(&ten_a_second, 7, now));
    assert_false(call(&ten_a_second, 7, now));
    assert_false(call(&ten_a_second, 7, now + SECOND / 10 - 1));
    assert_true(call(&ten_a_second, 7, now + SECOND / 10));
    assert_false(call(&ten_a_second, 7, now + SECOND / 10));
}

static void no_window_lets_more_through_than_rate_and_burst(void **state)
{
    uint64_t admitted = 0;
    (void)state;
    for (uint64_t now = SECOND; now < 11 * SECOND; now += SECOND / 1000)
        admitted += call(&ten_a_second, 7, now);
    assert_in_range(admitted, 109, 110);
}

static void callers_are_told_apart(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_true(call(&ten_a_second, 7, SECOND));
    assert_false(call(&ten_a_second, 7, SECOND));
    assert_true(call(&ten_a_second, 8, SECOND));
    assert_true(call(&ten_a_second, 0, SECOND)); /* a hash may be 0 as well */
    for (int i = 0; i < 9; i++)
        assert_true(call(&ten_a_second, 0, SECOND));
    assert_false(call(&ten_a_second, 0, SECOND));
}

static void a_response_says_what_is_left_and_when_to_come_again(void **state)
{
    struct rate_decision answer = rate_table_ask(&table, &ten_a_second, 7, 4, SECOND);
    (void)state;
    assert_true(answer.is_admitted);
    assert_int_equal(answer.remaining, 6);
    assert_int_equal(answer.reset_ns, 4 * (SECOND / 10));
    rate_table_take(&table, &ten_a_second, 7, 4, SECOND);
    answer = rate_table_ask(&table, &ten_a_second, 7, 8, SECOND);
    assert_false(answer.is_admitted);
    assert_int_equal(answer.remaining, 6);
    assert_int_equal(answer.retry_ns, 2 * (SECOND / 10));
    answer = rate_table_ask(&table, &ten_a_second, 7, 8, SECOND + answer.retry_ns);
    assert_true(answer.is_admitted);
    assert_int_equal(answer.remaining, 0);
}

static void a_refused_call_costs_nothing(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_true(call(&ten_a_second, 7, SECOND));
    for (int i = 0; i < 1000; i++)
        assert_false(call(&ten_a_second, 7, SECOND + SECOND / 20));
    assert_true(call(&ten_a_second, 7, SECOND + SECOND / 10));
}

static void a_tighter_limit_applies_to_keys_admitted_under_the_old_one(void **state)
{
    const struct rate_rule one_a_second = {.interval_ns = SECOND, .burst = 1};
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_true(call(&ten_a_second, 7, SECOND));
    assert_true(call(&one_a_second, 8, SECOND));
    assert_false(call(&one_a_second, 7, SECOND)); /* a second of debt */
    assert_true(call(&one_a_second, 7, 2 * SECOND));
}

static void the_client_nearest_to_its_end_gives_way_and_is_counted(void **state)
{
    (void)state;
    /* Five keys of one set: the first takes least, so it goes. */
    for (uint64_t key = 1; key <= 5; key++)
        for (uint64_t i = 0; i < (key == 1 ? 1 : 10); i++)
            assert_true(call(&ten_a_second, key, SECOND));
    assert_int_equal(table.evicted, 1);
    assert_false(call(&ten_a_second, 2, SECOND));
    assert_false(call(&ten_a_second, 5, SECOND));
    /* Whose time has passed gives way uncounted. */
    assert_true(call(&ten_a_second, 6, 10 * SECOND));
    assert_int_equal(table.evicted, 1);
}

static void *call_often(void *admitted)
{
    for (int i = 0; i < 100000; i++)
        *(uint64_t *)admitted +=
            rate_table_take(&table, &(struct rate_rule){SECOND, 50000}, 7, 1, SECOND);
    return NULL;
}

static void threads_share_one_limit_to_the_request(void **state)
{
    pthread_t threads[4];
    uint64_t admitted[4] = {0};
    (void)state;
    for (int i = 0; i < 4; i++)
        pthread_create(&threads[i], NULL, call_often, &admitted[i]);
    for (int i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(admitted[0] + admitted[1] + admitted[2] + admitted[3], 50000);
}

static void what_is_given_back_can_be_taken(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_true(call(&ten_a_second, 7, SECOND));
    rate_table_give(&table, &ten_a_second, 7, 1);
    assert_true(call(&ten_a_second, 7, SECOND));
    assert_false(rate_table_take(&table, &ten_a_second, 7, 1, SECOND));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_burst_passes_and_then_the_rate, start, end),
        cmocka_unit_test_setup_teardown(no_window_lets_more_through_than_rate_and_burst,
                                        start, end),
        cmocka_unit_test_setup_teardown(callers_are_told_apart, start, end),
        cmocka_unit_test_setup_teardown(a_response_says_what_is_left_and_when_to_come_again,
                                        start, end),
        cmocka_unit_test_setup_teardown(a_refused_call_costs_nothing, start, end),
        cmocka_unit_test_setup_teardown(
            a_tighter_limit_applies_to_keys_admitted_under_the_old_one, start, end),
        cmocka_unit_test_setup_teardown(
            the_client_nearest_to_its_end_gives_way_and_is_counted, start, end),
        cmocka_unit_test_setup_teardown(threads_share_one_limit_to_the_request, start, end),
        cmocka_unit_test_setup_teardown(what_is_given_back_can_be_taken, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
