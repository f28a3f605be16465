/* One client must not get an endpoint ejected, and heavy traffic must not hide an
 * outage. */
#include "resilience/breaker/window.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ALICE 11
#define BOB   12
#define CAROL 13

static struct breaker_rules rules = {.window_ms = 10000,
                                     .min_requests = 20,
                                     .consecutive = 5,
                                     .ratio = 5000,
                                     .client_share = 5000};

static struct window_sum sum_of(const struct window *window, uint64_t now_ms)
{
    return window_sum(&window, 1, &rules, now_ms);
}

static bool is_bad(const struct window *window, uint64_t now_ms)
{
    struct window_sum sum = sum_of(window, now_ms);
    return window_sum_is_bad(&sum, &rules);
}

static void half_of_twenty_requests_failing_is_bad(void **state)
{
    struct window window = {0};
    (void)state;

    window_bad(&window, &rules, 5, BOB, 1000);
    window_bad(&window, &rules, 4, CAROL, 1000);
    window_good(&window, &rules, 10, ALICE, 1500);
    assert_false(is_bad(&window, 1500));
    window_bad(&window, &rules, 1, CAROL, 1600);
    assert_true(is_bad(&window, 1600));
    window_deinit(&window);
}

static void outcomes_are_forgotten_after_the_window(void **state)
{
    struct window window = {0};
    (void)state;

    window_bad(&window, &rules, 20, ALICE, 1000);
    window_bad(&window, &rules, 20, BOB, 1000);
    assert_true(is_bad(&window, 10999));
    assert_int_equal(sum_of(&window, 11000).requests, 0);
    window_good(&window, &rules, 1, ALICE, 11000);
    assert_int_equal(sum_of(&window, 11000).requests, 1);
    assert_int_equal(sum_of(&window, 11000).clients, 0);
    window_good(&window, &rules, 1, ALICE, 500000);
    assert_int_equal(sum_of(&window, 500000).requests, 1);
    window_deinit(&window);
}

static void few_requests_need_five_failures_in_a_row(void **state)
{
    struct window window = {0};
    (void)state;

    for (int i = 0; i < 4; i++)
        window_bad(&window, &rules, 1, i % 2 ? ALICE : BOB, 1000 + 1000 * (uint64_t)i);
    assert_false(is_bad(&window, 5000));
    window_good(&window, &rules, 1, ALICE, 5000);
    for (int i = 0; i < 4; i++)
        window_bad(&window, &rules, 1, i % 2 ? ALICE : BOB, 6000);
    assert_false(is_bad(&window, 6000));
    /* Consecutive failures count however far apart they are, even one a minute. */
    window_bad(&window, &rules, 1, ALICE, 66000);
    assert_true(is_bad(&window, 66000));
    window_deinit(&window);
}

static void a_busy_endpoint_does_not_fall_for_five_in_a_row(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 100, ALICE, 1000);
    window_bad(&window, &rules, 5, ALICE, 1000);
    window_bad(&window, &rules, 5, BOB, 1000);
    assert_false(is_bad(&window, 1000));
    window_deinit(&window);
}

static void one_client_among_several_switches_nothing_off(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 10, BOB, 1000);
    window_bad(&window, &rules, 1000, ALICE, 1100);
    assert_false(is_bad(&window, 1100));
    assert_int_equal(sum_of(&window, 1100).failures, 1000);
    /* With a second failing client, the failures of both count. */
    window_bad(&window, &rules, 10, CAROL, 1200);
    assert_true(is_bad(&window, 1200));
    window_deinit(&window);
}

static void a_client_that_is_alone_is_believed(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 10, BOB, 1000);
    window_good(&window, &rules, 10, ALICE, 5000);
    window_bad(&window, &rules, 25, ALICE, 10000);
    assert_false(is_bad(&window, 10000)); /* Bob was well just now */
    window_bad(&window, &rules, 25, ALICE, 11500);
    assert_true(is_bad(&window, 11500));
    window_deinit(&window);
}

static void five_in_a_row_must_be_of_two_clients(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 1, BOB, 1000);
    window_bad(&window, &rules, 9, ALICE, 1100);
    assert_false(is_bad(&window, 1100));
    window_bad(&window, &rules, 1, CAROL, 1200);
    assert_true(is_bad(&window, 1200));
    window_deinit(&window);
}

static void a_run_that_follows_other_failures_closely_is_flaky(void **state)
{
    struct window window = {0};
    (void)state;

    window_bad(&window, &rules, 1, ALICE, 1000);
    assert_false(window.is_flaky);
    window_good(&window, &rules, WINDOW_STEADY - 1, BOB, 1000);
    window_bad(&window, &rules, 1, ALICE, 1000);
    assert_true(window.is_flaky);
    window_good(&window, &rules, WINDOW_STEADY, BOB, 1000);
    window_unreachable(&window, &rules, 2, ALICE, 1000);
    assert_false(window.is_flaky);
    assert_int_equal(window.run_unreachable, 2);
    window_deinit(&window);
}

static void failures_without_a_known_client_count_as_separate_clients(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 5, BOB, 1000);
    window_bad(&window, &rules, 30, 0, 1100);
    assert_true(is_bad(&window, 1100));
    window_deinit(&window);
}

/* More clients than slots. One client causes nine tenths of all failures. */
static void a_loud_client_is_known_among_hundreds(void **state)
{
    struct window window = {0};
    uint32_t quiet = 0;
    (void)state;

    for (uint64_t i = 0; i < 900; i++) {
        window_bad(&window, &rules, 1, i % 10 == 0 ? 1000 + i : ALICE, 1000 + i);
        quiet += i % 10 == 0;
    }
    window_good(&window, &rules, 400, BOB, 1900);
    struct window_sum sum = sum_of(&window, 1900);
    assert_int_equal(sum.failures, 900);
    assert_true(sum.weighed_failures <= 2 * quiet);
    assert_false(window_sum_is_bad(&sum, &rules));
    window_deinit(&window);
}

static void an_outage_that_all_see_is_bad_whatever_their_number(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 100, ALICE, 1000);
    for (uint64_t i = 0; i < 300; i++)
        window_bad(&window, &rules, 1, 1000 + i % 100, 1000 + i);
    struct window_sum sum = sum_of(&window, 1300);
    assert_int_equal(sum.weighed_failures, 300);
    assert_true(window_sum_is_bad(&sum, &rules));
    window_deinit(&window);
}

static void an_edited_window_begins_again(void **state)
{
    struct window window = {0};
    struct breaker_rules shorter = rules;
    (void)state;

    shorter.window_ms = 1000;
    window_bad(&window, &rules, 30, ALICE, 1000);
    window_good(&window, &shorter, 1, ALICE, 1000);
    assert_int_equal(sum_of(&window, 1000).requests, 1);
    window_deinit(&window);
}

static void only_failures_allocate_memory(void **state)
{
    struct window window = {0};
    (void)state;

    window_good(&window, &rules, 5, BOB, 1000);
    window_unreachable(&window, &rules, 0, BOB, 1000);
    assert_null(window.failures);
    assert_int_equal(sum_of(&window, 1000).requests, 5);
    window_unreachable(&window, &rules, 2, BOB, 1000);
    assert_int_equal(sum_of(&window, 1000).unreachable, 2);
    window_clear(&window);
    assert_null(window.failures);
    assert_int_equal(sum_of(&window, 1000).requests, 0);
}

/* ---- services ---- */

static size_t better(struct window *windows, size_t count, const struct window **ret,
                     uint64_t now_ms)
{
    for (size_t i = 0; i < count; i++)
        ret[i] = &windows[i];
    return window_better(ret, count, count / 2, now_ms);
}

static void a_service_is_judged_by_its_better_half(void **state)
{
    struct window windows[5] = {0};
    const struct window *half[5];
    (void)state;

    for (size_t i = 0; i < 5; i++) {
        window_good(&windows[i], &rules, 10 * (uint32_t)(i + 1), BOB, 1000);
        window_bad(&windows[i], &rules, i == 1 || i == 3 ? 1 : 100, ALICE, 1000);
        window_bad(&windows[i], &rules, i == 1 || i == 3 ? 1 : 100, CAROL, 1000);
    }
    size_t count = better(windows, 5, half, 1000);
    assert_int_equal(count, 2);
    assert_true((half[0] == &windows[1] && half[1] == &windows[3]) ||
                (half[0] == &windows[3] && half[1] == &windows[1]));
    struct window_sum sum = window_sum(half, count, &rules, 1000);
    assert_false(window_sum_is_bad(&sum, &rules));
    window_bad(&windows[1], &rules, 100, ALICE, 1000);
    window_bad(&windows[3], &rules, 100, CAROL, 1000);
    count = better(windows, 5, half, 1000);
    sum = window_sum(half, count, &rules, 1000);
    assert_true(window_sum_is_bad(&sum, &rules));
    for (size_t i = 0; i < 5; i++)
        window_deinit(&windows[i]);
}

static void a_row_of_failures_goes_over_endpoints(void **state)
{
    struct window windows[4] = {0};
    const struct window *both[2] = {&windows[0], &windows[1]};
    (void)state;

    window_good(&windows[0], &rules, 1, ALICE, 1000);
    window_good(&windows[1], &rules, 1, ALICE, 1000);
    window_bad(&windows[0], &rules, 3, ALICE, 1100);
    window_bad(&windows[1], &rules, 2, BOB, 1100);
    struct window_sum sum = window_sum(both, 2, &rules, 1200);
    assert_int_equal(sum.run, 5);
    assert_true(sum.is_run_mixed);
    assert_true(window_sum_is_bad(&sum, &rules));
    window_good(&windows[1], &rules, 1, ALICE, 1200);
    sum = window_sum(both, 2, &rules, 1200);
    assert_int_equal(sum.run, 0);
    for (size_t i = 0; i < 4; i++)
        window_deinit(&windows[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(half_of_twenty_requests_failing_is_bad),
        cmocka_unit_test(outcomes_are_forgotten_after_the_window),
        cmocka_unit_test(few_requests_need_five_failures_in_a_row),
        cmocka_unit_test(a_busy_endpoint_does_not_fall_for_five_in_a_row),
        cmocka_unit_test(one_client_among_several_switches_nothing_off),
        cmocka_unit_test(a_client_that_is_alone_is_believed),
        cmocka_unit_test(five_in_a_row_must_be_of_two_clients),
        cmocka_unit_test(a_run_that_follows_other_failures_closely_is_flaky),
        cmocka_unit_test(failures_without_a_known_client_count_as_separate_clients),
        cmocka_unit_test(a_loud_client_is_known_among_hundreds),
        cmocka_unit_test(an_outage_that_all_see_is_bad_whatever_their_number),
        cmocka_unit_test(an_edited_window_begins_again),
        cmocka_unit_test(only_failures_allocate_memory),
        cmocka_unit_test(a_service_is_judged_by_its_better_half),
        cmocka_unit_test(a_row_of_failures_goes_over_endpoints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
