/* Flap damping: a target that flaps takes longer to be trusted again. */
#include "resilience/breaker/flap_damping.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MINUTE 60000u

static const struct damping_rules rules = {.penalty = 1000,
                                           .suppress = 2000,
                                           .reuse = 750,
                                           .cap = 12000,
                                           .half_life_ms = 15 * MINUTE};

static void a_penalty_is_halved_every_half_life(void **state)
{
    struct damping damping = {0};

    (void)state;
    damping_add(&damping, &rules, 1000);
    assert_int_equal(damping_value(&damping, &rules, 1000), 1000);
    assert_int_equal(damping_value(&damping, &rules, 1000 + 15 * MINUTE), 500);
    assert_int_equal(damping_value(&damping, &rules, 1000 + 30 * MINUTE), 250);
    /* 2^-0.5, and 2^-0.75 */
    assert_in_range(damping_value(&damping, &rules, 1000 + 15 * MINUTE / 2), 706, 708);
    assert_in_range(damping_value(&damping, &rules, 1000 + 15 * MINUTE * 3 / 4), 594, 595);
    assert_int_equal(damping_value(&damping, &rules, 1000 + 1000ull * MINUTE), 0);
}

static void one_change_is_forgiven(void **state)
{
    struct damping damping = {0};

    (void)state;
    damping_add(&damping, &rules, 0);
    assert_false(damping_is_suppressed(&damping, &rules, 0));
}

static void a_third_change_in_a_row_is_not(void **state)
{
    struct damping damping = {0};

    (void)state;
    for (uint64_t i = 0; i < 3; i++)
        damping_add(&damping, &rules, i * MINUTE);
    assert_true(damping_is_suppressed(&damping, &rules, 2 * MINUTE));
    /* 2,900 falls below 2,000 after 8 minutes, and is suppressed all the same … */
    assert_true(damping_is_suppressed(&damping, &rules, 12 * MINUTE));
    /* … until it is below 750. */
    assert_true(damping_is_suppressed(&damping, &rules, 30 * MINUTE));
    assert_false(damping_is_suppressed(&damping, &rules, 33 * MINUTE));
}

static void a_storm_is_forgotten_within_an_hour(void **state)
{
    struct damping damping = {0};

    (void)state;
    for (int i = 0; i < 1000; i++)
        damping_add(&damping, &rules, 0);
    assert_int_equal(damping_value(&damping, &rules, 0), 12000);
    assert_true(damping_is_suppressed(&damping, &rules, 59 * MINUTE));
    assert_false(damping_is_suppressed(&damping, &rules, 61 * MINUTE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_penalty_is_halved_every_half_life),
        cmocka_unit_test(one_change_is_forgiven),
        cmocka_unit_test(a_third_change_in_a_row_is_not),
        cmocka_unit_test(a_storm_is_forgotten_within_an_hour),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
