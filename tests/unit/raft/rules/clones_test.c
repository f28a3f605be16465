/* Which process keeps a node's identity. */
#include "raft/rules/clones.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ORIGINAL = 1, SECOND = 2, THIRD = 3, FOURTH = 4 };

static enum clones_decision dials_in(struct clones *clones, uint64_t instance,
                                     bool has_link, uint64_t heard_ms, uint64_t now_ms)
{
    return clones_decide(clones,
                         &(struct clones_hello){.instance = instance,
                                                .has_link = has_link,
                                                .heard_ms = heard_ms},
                         now_ms);
}

static struct clones with_confirmed_clone(void)
{
    struct clones clones = {.instance = ORIGINAL};

    assert_int_equal(dials_in(&clones, SECOND, true, 9900, 10000), CLONES_WAIT);
    assert_false(clones_is_cloned(&clones, 10000));
    assert_int_equal(dials_in(&clones, SECOND, true, 11100, 11200), CLONES_REFUSE);
    assert_true(clones_is_cloned(&clones, 11200));
    return clones;
}

static void a_restart_is_admitted_and_never_reported(void **state)
{
    struct clones clones = {.instance = ORIGINAL};

    (void)state;
    assert_int_equal(dials_in(&clones, SECOND, false, 9990, 10000), CLONES_REPLACE);
    /* After a power loss the old links stay open, but silent. */
    assert_int_equal(dials_in(&clones, THIRD, true, 20000, 20500), CLONES_WAIT);
    assert_int_equal(dials_in(&clones, THIRD, true, 20000, 21600), CLONES_REPLACE);
    assert_false(clones_is_cloned(&clones, 21600));
}

static void restarts_in_quick_succession_are_not_clones(void **state)
{
    struct clones clones = {.instance = ORIGINAL};

    (void)state;
    assert_int_equal(dials_in(&clones, SECOND, true, 9990, 10000), CLONES_WAIT);
    assert_int_equal(dials_in(&clones, THIRD, false, 9990, 10500), CLONES_REPLACE);
    assert_int_equal(dials_in(&clones, FOURTH, true, 12990, 13000), CLONES_WAIT);
    assert_false(clones_is_cloned(&clones, 13000));
}

static void a_clone_does_not_take_over_while_the_original_restarts(void **state)
{
    struct clones clones = with_confirmed_clone();

    (void)state;
    assert_int_equal(dials_in(&clones, SECOND, false, 11500, 13000), CLONES_REFUSE);
    assert_int_equal(dials_in(&clones, THIRD, false, 11500, 14000), CLONES_REPLACE);
    assert_int_equal(dials_in(&clones, SECOND, true, 14400, 14500), CLONES_REFUSE);
    assert_false(clones_is_cloned(&clones, 14500 + CLONES_REPORT_MS));
}

static void the_only_process_left_is_admitted(void **state)
{
    struct clones clones = with_confirmed_clone();

    (void)state;
    assert_int_equal(dials_in(&clones, SECOND, false, 11500, 11500 + CLONES_HOLD_MS),
                     CLONES_REPLACE);
    assert_false(clones.is_confirmed);
}

static void the_process_at_the_recorded_address_wins(void **state)
{
    struct clones clones = with_confirmed_clone();
    const struct clones_hello hello = {.instance = SECOND,
                                       .is_at_recorded_address = true,
                                       .has_link = true,
                                       .heard_ms = 11300};

    (void)state;
    assert_int_equal(clones_decide(&clones, &hello, 11300), CLONES_REPLACE);
    assert_int_equal(dials_in(&clones, ORIGINAL, true, 11400, 11400), CLONES_WAIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_is_admitted_and_never_reported),
        cmocka_unit_test(restarts_in_quick_succession_are_not_clones),
        cmocka_unit_test(a_clone_does_not_take_over_while_the_original_restarts),
        cmocka_unit_test(the_only_process_left_is_admitted),
        cmocka_unit_test(the_process_at_the_recorded_address_wins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
