/* When a node returns memory to the system. The times are arguments, not measurements. */
#include "node/control/storage/trim_schedule.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define START_MS 1000u
#define NEVER_MS 1000000u
#define LARGE    TRIM_CHANGED_OBJECTS_MIN

static void assert_trims_at(struct trim_schedule *schedule, bool is_compiling,
                            uint64_t at_ms)
{
    assert_false(trim_schedule_take_due(schedule, is_compiling, at_ms - 1));
    assert_true(trim_schedule_take_due(schedule, is_compiling, at_ms));
    assert_false(trim_schedule_take_due(schedule, is_compiling, at_ms));
}

static void a_large_change_causes_two_trims(void **state)
{
    struct trim_schedule schedule = {0};

    (void)state;
    assert_false(trim_schedule_take_due(&schedule, false, START_MS));
    trim_schedule_add_changes(&schedule, LARGE, START_MS);
    assert_trims_at(&schedule, false, START_MS + TRIM_QUIET_MS);
    assert_trims_at(&schedule, false, START_MS + TRIM_QUIET_MS + TRIM_REPEAT_AFTER_MS);
    assert_false(trim_schedule_take_due(&schedule, false, NEVER_MS));
}

static void small_changes_cause_a_trim_once_they_add_up(void **state)
{
    struct trim_schedule schedule = {0};

    (void)state;
    for (size_t i = 1; i < LARGE; i++)
        trim_schedule_add_changes(&schedule, 1, START_MS);
    assert_false(trim_schedule_take_due(&schedule, false, NEVER_MS));
    trim_schedule_add_changes(&schedule, 1, NEVER_MS);
    assert_trims_at(&schedule, false, NEVER_MS + TRIM_QUIET_MS);
}

static void only_a_large_change_postpones_a_trim(void **state)
{
    struct trim_schedule schedule = {0};

    (void)state;
    trim_schedule_add_changes(&schedule, LARGE, START_MS);
    trim_schedule_add_changes(&schedule, LARGE, START_MS + 100);
    trim_schedule_add_changes(&schedule, 1, START_MS + 200);
    assert_trims_at(&schedule, false, START_MS + 100 + TRIM_QUIET_MS);
}

static void continuous_changes_postpone_a_trim_only_up_to_a_limit(void **state)
{
    const uint64_t limit_ms = START_MS + TRIM_POSTPONED_MAX_MS;
    struct trim_schedule schedule = {0};

    (void)state;
    for (uint64_t now_ms = START_MS; now_ms < limit_ms; now_ms += TRIM_QUIET_MS / 2) {
        assert_false(trim_schedule_take_due(&schedule, false, now_ms));
        trim_schedule_add_changes(&schedule, LARGE, now_ms);
    }
    assert_trims_at(&schedule, false, limit_ms);
}

static void a_trim_waits_for_a_compile_only_up_to_a_limit(void **state)
{
    struct trim_schedule slow = {0};

    (void)state;
    trim_schedule_add_changes(&slow, LARGE, START_MS);
    assert_false(trim_schedule_take_due(&slow, true, START_MS + TRIM_QUIET_MS));
    struct trim_schedule finished = slow;
    assert_true(trim_schedule_take_due(&finished, false, START_MS + TRIM_QUIET_MS + 1));
    assert_trims_at(&slow, true, START_MS + TRIM_POSTPONED_MAX_MS);
}

static void a_large_change_before_the_second_trim_restarts_the_schedule(void **state)
{
    const uint64_t changed_ms = START_MS + TRIM_QUIET_MS + 100;
    const uint64_t limit_ms = changed_ms + TRIM_POSTPONED_MAX_MS;
    struct trim_schedule schedule = {0};

    (void)state;
    trim_schedule_add_changes(&schedule, LARGE, START_MS);
    assert_trims_at(&schedule, false, START_MS + TRIM_QUIET_MS);
    trim_schedule_add_changes(&schedule, LARGE, changed_ms);
    assert_trims_at(&schedule, true, limit_ms);
    assert_trims_at(&schedule, false, limit_ms + TRIM_REPEAT_AFTER_MS);
    assert_false(trim_schedule_take_due(&schedule, false, NEVER_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_change_causes_two_trims),
        cmocka_unit_test(small_changes_cause_a_trim_once_they_add_up),
        cmocka_unit_test(only_a_large_change_postpones_a_trim),
        cmocka_unit_test(continuous_changes_postpone_a_trim_only_up_to_a_limit),
        cmocka_unit_test(a_trim_waits_for_a_compile_only_up_to_a_limit),
        cmocka_unit_test(a_large_change_before_the_second_trim_restarts_the_schedule),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
