/* The minimum transfer rate of a body. */
#include "node/proxy/downstream/min_body_rate.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct min_body_rate pace;

static void a_body_that_comes_as_fast_as_it_must_goes_on(void **state)
{
    (void)state;
    min_body_rate_begin(&pace, 1000);
    min_body_rate_add(&pace, 2000);
    min_body_rate_add(&pace, 3000);
    assert_true(min_body_rate_holds(&pace, 1000, 5000, 6000));
}

static void a_body_that_comes_slower_does_not(void **state)
{
    (void)state;
    min_body_rate_begin(&pace, 1000);
    min_body_rate_add(&pace, 4999);
    assert_false(min_body_rate_holds(&pace, 1000, 5000, 6000));
}

static void a_pause_is_allowed_while_the_average_holds(void **state)
{
    (void)state;
    min_body_rate_begin(&pace, 0);
    min_body_rate_add(&pace, 1000000);
    assert_true(min_body_rate_holds(&pace, 1000, 5000, 5000));
    assert_true(min_body_rate_holds(&pace, 1000, 5000, 1000000));
    assert_false(min_body_rate_holds(&pace, 1000, 5000, 1005000));
}

static void the_rate_applies_only_after_the_grace(void **state)
{
    (void)state;
    min_body_rate_begin(&pace, 0);
    min_body_rate_add(&pace, 10);
    assert_true(min_body_rate_holds(&pace, 1000, 50000, 45000));
    assert_false(min_body_rate_holds(&pace, 1000, 50000, 50000));
}

static void a_window_in_which_we_did_not_read_is_no_fault(void **state)
{
    (void)state;
    min_body_rate_begin(&pace, 0);
    min_body_rate_excuse(&pace);
    assert_true(min_body_rate_holds(&pace, 1000, 5000, 5000));
    assert_false(min_body_rate_holds(&pace, 1000, 5000, 10000));
}

static void without_a_rate_everything_is_fast_enough(void **state)
{
    (void)state;
    min_body_rate_begin(&pace, 0);
    assert_true(min_body_rate_holds(&pace, 0, 5000, 5000));
}

static bool holds_after_a_stall_of_the_gateway(uint64_t bytes)
{
    min_body_rate_begin(&pace, 1000);
    min_body_rate_add(&pace, bytes);
    min_body_rate_discount(&pace, 3000, 5000, 9000);
    return min_body_rate_holds(&pace, 1000, 5000, 9000);
}

static void a_stall_of_the_gateway_excuses_only_its_own_time(void **state)
{
    (void)state;
    assert_true(holds_after_a_stall_of_the_gateway(5000));
    assert_false(holds_after_a_stall_of_the_gateway(4999));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_body_that_comes_as_fast_as_it_must_goes_on),
        cmocka_unit_test(a_body_that_comes_slower_does_not),
        cmocka_unit_test(a_pause_is_allowed_while_the_average_holds),
        cmocka_unit_test(the_rate_applies_only_after_the_grace),
        cmocka_unit_test(a_window_in_which_we_did_not_read_is_no_fault),
        cmocka_unit_test(without_a_rate_everything_is_fast_enough),
        cmocka_unit_test(a_stall_of_the_gateway_excuses_only_its_own_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
