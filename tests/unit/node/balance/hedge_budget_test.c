/* The hedge budget: a share of requests, accumulated up to a bound. */
#include "node/balance/hedge_budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void one_of_twenty_may_be_sent_twice_at_five_percent(void **state)
{
    uint32_t budget = 0;
    unsigned taken = 0;
    (void)state;

    for (int i = 0; i < 1000; i++) {
        hedge_budget_earn(&budget, 500);
        taken += hedge_budget_take(&budget);
    }
    assert_int_equal(taken, 50);
}

static void a_quiet_time_pays_for_ten(void **state)
{
    uint32_t budget = 0;
    unsigned taken = 0;
    (void)state;

    for (int i = 0; i < 100000; i++)
        hedge_budget_earn(&budget, 500);
    while (hedge_budget_take(&budget))
        taken++;
    assert_int_equal(taken, 10);
}

static void without_a_share_there_is_none(void **state)
{
    uint32_t budget = 0;
    (void)state;

    hedge_budget_earn(&budget, 0);
    assert_false(hedge_budget_take(&budget));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_of_twenty_may_be_sent_twice_at_five_percent),
        cmocka_unit_test(a_quiet_time_pays_for_ten),
        cmocka_unit_test(without_a_share_there_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
