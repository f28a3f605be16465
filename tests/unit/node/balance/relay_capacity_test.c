/* Relayed requests get a share of the capacity that a node's own requests leave. */
#include "node/balance/relay_capacity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct relay_capacity of(uint32_t own, uint32_t relayed_in_count)
{
    return (struct relay_capacity){.in_flight = own + relayed_in_count,
                                   .relayed_in_count = relayed_in_count,
                                   .share = 3000};
}

static void an_idle_node_takes_guests(void **state)
{
    struct relay_capacity spare = of(0, 1);

    (void)state;
    assert_true(relay_capacity_admits_busy(&spare, 0));
    assert_true(relay_capacity_admits_busy(&spare, 2999));
}

static void guests_alone_make_a_node_no_busier_than_their_share(void **state)
{
    struct relay_capacity spare = of(0, 50);

    (void)state;
    assert_true(relay_capacity_admits_busy(&spare, 3000));
    assert_false(relay_capacity_admits_busy(&spare, 3001));
}

/* 60 calls make it 60 % busy: it bears 100, so 12 guests have 30 % of the other 40. */
static void the_share_is_of_what_own_requests_leave(void **state)
{
    struct relay_capacity fits = of(48, 12), full = of(48, 13);

    (void)state;
    assert_true(relay_capacity_admits_busy(&fits, 4800));
    fits = of(60, 12), full = of(60, 13);
    assert_true(relay_capacity_admits_busy(&fits, 7200));
    assert_false(relay_capacity_admits_busy(&full, 7300));
}

static void a_node_with_no_room_takes_none(void **state)
{
    struct relay_capacity spare = of(99, 1);

    (void)state;
    assert_false(relay_capacity_admits_busy(&spare, 10000));
    assert_false(relay_capacity_admits_busy(&spare, 20000));
}

static void of_a_limit_guests_get_their_share_too(void **state)
{
    struct relay_capacity fits = of(50, 15), full = of(50, 16), last = of(99, 1),
                          none = of(100, 1);

    (void)state;
    assert_true(relay_capacity_admits_limit(&fits, 100));
    assert_false(relay_capacity_admits_limit(&full, 100));
    assert_true(relay_capacity_admits_limit(&last, 100));
    assert_false(relay_capacity_admits_limit(&none, 100));
}

static void without_a_share_there_are_no_guests(void **state)
{
    struct relay_capacity spare = {.in_flight = 1, .relayed_in_count = 1, .share = 0};

    (void)state;
    assert_false(relay_capacity_admits_limit(&spare, 100));
    assert_false(relay_capacity_admits_busy(&spare, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_idle_node_takes_guests),
        cmocka_unit_test(guests_alone_make_a_node_no_busier_than_their_share),
        cmocka_unit_test(the_share_is_of_what_own_requests_leave),
        cmocka_unit_test(a_node_with_no_room_takes_none),
        cmocka_unit_test(of_a_limit_guests_get_their_share_too),
        cmocka_unit_test(without_a_share_there_are_no_guests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
