/* Checks come at their interval, however long each takes. */
#include "node/health/interval.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include <cmocka.h>

static void a_silent_endpoint_is_checked_as_often_as_any(void **state)
{
    struct rng rng;
    (void)state;

    rng_init(&rng, 7);
    for (int i = 0; i < 1000; i++) {
        uint64_t quick_ms = interval_next_ms(&rng, 2000, 0, false);
        uint64_t silent_ms = interval_next_ms(&rng, 2000, 500, false);
        assert_in_range(quick_ms, 1800, 2200);
        assert_in_range(silent_ms + 500, 1800, 2200);
    }
}

static void a_slow_one_is_left_in_peace_for_a_moment(void **state)
{
    struct rng rng;
    (void)state;

    rng_init(&rng, 7);
    assert_int_equal(interval_next_ms(&rng, 2000, 5000, false), 201);
}

static void alone_it_is_three_times_as_long_in_the_mean(void **state)
{
    struct rng rng;
    uint64_t sum_ms = 0;
    (void)state;

    rng_init(&rng, 7);
    for (int i = 0; i < 10000; i++)
        sum_ms += interval_next_ms(&rng, 2000, 0, true);
    assert_in_range(sum_ms / 10000, 5800, 6200);
}

static void it_falls_and_rises_by_so_many_checks_in_a_row(void **state)
{
    static const char checks[] = "--+---+-++-", is_up[] = "+++++----++";
    struct interval_streak streak = {0};

    (void)state;
    for (size_t i = 0; checks[i] != '\0'; i++) {
        interval_streak_add(&streak, checks[i] == '+', 3, 2);
        assert_int_equal(streak.has_fallen, is_up[i] == '-');
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_endpoint_is_checked_as_often_as_any),
        cmocka_unit_test(a_slow_one_is_left_in_peace_for_a_moment),
        cmocka_unit_test(alone_it_is_three_times_as_long_in_the_mean),
        cmocka_unit_test(it_falls_and_rises_by_so_many_checks_in_a_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
