/* A node's local ejection expires soon, unless there is a reason to extend it. */
#include "resilience/breaker/local_eject.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct breaker_rules rules = {.local_eject_ms = 10000, .consecutive = 5};

static void it_ends_by_itself_after_ten_seconds(void **state)
{
    struct local_eject local_eject = {0};
    (void)state;

    assert_false(local_eject_is_on(&local_eject, 0));
    local_eject_begin(&local_eject, &rules, 1000);
    assert_true(local_eject_is_on(&local_eject, 10999));
    assert_true(local_eject_is_bad(&local_eject, &rules, 10999));
    assert_false(local_eject_is_on(&local_eject, 11000));
    assert_false(local_eject_is_bad(&local_eject, &rules, 11000));
}

static void one_trial_goes_a_second(void **state)
{
    struct local_eject local_eject = {0};
    unsigned trials = 0;
    (void)state;

    assert_false(local_eject_try(&local_eject, 5000));
    local_eject_begin(&local_eject, &rules, 0);
    for (uint64_t now_ms = 0; now_ms < 5000; now_ms += 10)
        trials += local_eject_try(&local_eject, now_ms);
    assert_int_equal(trials, 4);
}

static void a_failed_trial_keeps_it(void **state)
{
    struct local_eject local_eject = {0};
    (void)state;

    local_eject_begin(&local_eject, &rules, 0);
    local_eject_tried(&local_eject, &rules, false, 9000);
    assert_true(local_eject_is_bad(&local_eject, &rules, 18999));
    assert_false(local_eject_is_on(&local_eject, 19000));
    local_eject_tried(&local_eject, &rules, false, 19000); /* too late to bring it back */
    assert_false(local_eject_is_on(&local_eject, 19000));
}

static void the_first_success_takes_the_vote_back_and_three_end_it(void **state)
{
    struct local_eject local_eject = {0};
    (void)state;

    local_eject_begin(&local_eject, &rules, 0);
    local_eject_tried(&local_eject, &rules, true, 1000);
    assert_false(local_eject_is_bad(&local_eject, &rules, 1000));
    assert_true(local_eject_is_on(&local_eject, 1000));
    local_eject_tried(&local_eject, &rules, true, 2000);
    local_eject_tried(&local_eject, &rules, false, 3000); /* three in a row */
    assert_false(local_eject_is_bad(&local_eject, &rules, 3000));
    for (uint64_t i = 0; i < 2; i++)
        local_eject_tried(&local_eject, &rules, true, 4000);
    assert_true(local_eject_is_on(&local_eject, 4000));
    local_eject_tried(&local_eject, &rules, true, 4000);
    assert_false(local_eject_is_on(&local_eject, 4000));
}

static void an_endpoint_that_keeps_failing_after_one_success_is_bad_again(void **state)
{
    struct local_eject local_eject = {0};
    (void)state;

    local_eject_begin(&local_eject, &rules, 0);
    local_eject_tried(&local_eject, &rules, true, 1000);
    for (uint64_t i = 0; i < 4; i++)
        local_eject_tried(&local_eject, &rules, false, 2000 + i * 1000);
    assert_false(local_eject_is_bad(&local_eject, &rules, 5000));
    local_eject_tried(&local_eject, &rules, false, 6000);
    assert_true(local_eject_is_bad(&local_eject, &rules, 6000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_ends_by_itself_after_ten_seconds),
        cmocka_unit_test(one_trial_goes_a_second),
        cmocka_unit_test(a_failed_trial_keeps_it),
        cmocka_unit_test(the_first_success_takes_the_vote_back_and_three_end_it),
        cmocka_unit_test(an_endpoint_that_keeps_failing_after_one_success_is_bad_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
