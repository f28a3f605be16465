/* Failures by the time at which their requests arrived. */
#include "node/policy/limits/failure_times.h"

#include "tests/unit/spec.h"

static struct failure_times times;

static void a_late_failure_counts_in_the_slot_of_its_request(void **state)
{
    (void)state;
    failure_times_add(&times, 70000);
    failure_times_add(&times, 10000);
    failure_times_add(&times, 10000 + FAILURE_SLOT_MS - 1);
    assert_int_equal(failure_times_count(&times, 10000 / FAILURE_SLOT_MS), 2);
    assert_int_equal(failure_times_count(&times, 10000 / FAILURE_SLOT_MS + 1), 0);
    assert_int_equal(failure_times_count(&times, 70000 / FAILURE_SLOT_MS), 1);
}

static void a_reused_slot_counts_only_the_later_time(void **state)
{
    const uint64_t early = 7, late = early + FAILURE_SLOTS;

    (void)state;
    failure_times_add(&times, early * FAILURE_SLOT_MS);
    assert_int_equal(failure_times_count(&times, late), 0);
    failure_times_add(&times, late * FAILURE_SLOT_MS);
    failure_times_add(&times, early * FAILURE_SLOT_MS);
    assert_int_equal(failure_times_count(&times, late), 1);
    assert_int_equal(failure_times_count(&times, early), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_failure_counts_in_the_slot_of_its_request),
        cmocka_unit_test(a_reused_slot_counts_only_the_later_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
