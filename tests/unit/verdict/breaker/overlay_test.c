/* What a node does on its own account ends soon, or goes on for a reason. */
#include "verdict/breaker/overlay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct breaker_rules rules = {.overlay_ms = 10000, .consecutive = 5};

static void it_ends_by_itself_after_ten_seconds(void **state)
{
    struct overlay overlay = {0};
    (void)state;

    assert_false(overlay_is_on(&overlay, 0));
    overlay_begin(&overlay, &rules, 1000);
    assert_true(overlay_is_on(&overlay, 10999));
    assert_true(overlay_is_bad(&overlay, &rules, 10999));
    assert_false(overlay_is_on(&overlay, 11000));
    assert_false(overlay_is_bad(&overlay, &rules, 11000));
}

static void one_trial_goes_a_second(void **state)
{
    struct overlay overlay = {0};
    unsigned trials = 0;
    (void)state;

    assert_false(overlay_try(&overlay, 5000));
    overlay_begin(&overlay, &rules, 0);
    for (uint64_t now_ms = 0; now_ms < 5000; now_ms += 10)
        trials += overlay_try(&overlay, now_ms);
    assert_int_equal(trials, 4);
}

static void a_failed_trial_keeps_it(void **state)
{
    struct overlay overlay = {0};
    (void)state;

    overlay_begin(&overlay, &rules, 0);
    overlay_tried(&overlay, &rules, false, 9000);
    assert_true(overlay_is_bad(&overlay, &rules, 18999));
    assert_false(overlay_is_on(&overlay, 19000));
    overlay_tried(&overlay, &rules, false, 19000); /* too late to bring it back */
    assert_false(overlay_is_on(&overlay, 19000));
}

static void the_first_success_takes_the_vote_back_and_three_end_it(void **state)
{
    struct overlay overlay = {0};
    (void)state;

    overlay_begin(&overlay, &rules, 0);
    overlay_tried(&overlay, &rules, true, 1000);
    assert_false(overlay_is_bad(&overlay, &rules, 1000));
    assert_true(overlay_is_on(&overlay, 1000));
    overlay_tried(&overlay, &rules, true, 2000);
    overlay_tried(&overlay, &rules, false, 3000); /* three in a row */
    assert_false(overlay_is_bad(&overlay, &rules, 3000));
    for (uint64_t i = 0; i < 2; i++)
        overlay_tried(&overlay, &rules, true, 4000);
    assert_true(overlay_is_on(&overlay, 4000));
    overlay_tried(&overlay, &rules, true, 4000);
    assert_false(overlay_is_on(&overlay, 4000));
}

static void who_fails_on_after_one_success_is_voted_bad_again(void **state)
{
    struct overlay overlay = {0};
    (void)state;

    overlay_begin(&overlay, &rules, 0);
    overlay_tried(&overlay, &rules, true, 1000);
    for (uint64_t i = 0; i < 4; i++)
        overlay_tried(&overlay, &rules, false, 2000 + i * 1000);
    assert_false(overlay_is_bad(&overlay, &rules, 5000));
    overlay_tried(&overlay, &rules, false, 6000);
    assert_true(overlay_is_bad(&overlay, &rules, 6000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_ends_by_itself_after_ten_seconds),
        cmocka_unit_test(one_trial_goes_a_second),
        cmocka_unit_test(a_failed_trial_keeps_it),
        cmocka_unit_test(the_first_success_takes_the_vote_back_and_three_end_it),
        cmocka_unit_test(who_fails_on_after_one_success_is_voted_bad_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
