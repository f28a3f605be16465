/* A drill's result, computed from all nodes' reports, and when a drill must end. */
#include "resilience/traffic/drill.h"

#include "model/kinds/kind_cluster.h"
#include "tests/unit/spec.h"

#include <stdlib.h>
#include <string.h>

static struct drill_timeline timeline;

/* Five samples a second, of 100 requests each: so many of them fail until `until_ms`. */
static void answer(uint64_t *now_ms, uint64_t until_ms, uint64_t failures)
{
    while (*now_ms < until_ms) {
        *now_ms += 200;
        drill_timeline_add(&timeline, &(struct drill_sample){*now_ms, 100, failures});
    }
}

static void recovery_is_when_success_begins_that_lasts(void **state)
{
    uint64_t now_ms = 1000, took_ms;

    (void)state;
    timeline.count = 0;
    answer(&now_ms, 5000, 0);
    answer(&now_ms, 7400, 40); /* broken at 5000 */
    answer(&now_ms, 9000, 0);
    answer(&now_ms, 9600, 30); /* once more: the success before did not last */
    answer(&now_ms, 19400, 0);
    assert_false(drill_recovery(&timeline, 5000, &took_ms)); /* not for 10 s yet */
    answer(&now_ms, 19600, 0);
    assert_true(drill_recovery(&timeline, 5000, &took_ms));
    assert_int_equal(took_ms, 4600);
    struct drill_sample sum = drill_sum(&timeline, 5000);
    assert_int_equal(sum.requests, 7300);
    assert_int_equal(sum.failures, 12 * 40 + 3 * 30);
}

static void an_outage_counts_although_it_begins_late(void **state)
{
    uint64_t now_ms = 0, took_ms;

    (void)state;
    timeline.count = 0;
    answer(&now_ms, 15000, 0);
    answer(&now_ms, 17000, 50);
    answer(&now_ms, 20000, 0);
    assert_false(drill_recovery(&timeline, 0, &took_ms));
    answer(&now_ms, 30000, 0);
    answer(&now_ms, 30200, 2); /* 99 % of every 10 s still succeed */
    assert_true(drill_recovery(&timeline, 0, &took_ms));
    assert_int_equal(took_ms, 17000);
}

static void one_failure_in_a_hundred_is_none(void **state)
{
    uint64_t now_ms = 0, took_ms;

    (void)state;
    timeline.count = 0;
    answer(&now_ms, 10000, 1);
    assert_true(drill_recovery(&timeline, 0, &took_ms));
    assert_int_equal(took_ms, 0);
}

static void without_requests_there_is_no_recovery(void **state)
{
    uint64_t took_ms;

    (void)state;
    timeline.count = 0;
    assert_false(drill_recovery(&timeline, 0, &took_ms));
    for (uint64_t now_ms = 200; now_ms < 30000; now_ms += 200)
        drill_timeline_add(&timeline, &(struct drill_sample){now_ms, 0, 0});
    assert_false(drill_recovery(&timeline, 0, &took_ms));
}

static void a_timeline_that_is_full_loses_no_request(void **state)
{
    (void)state;
    timeline.count = 0;
    for (uint64_t i = 1; i <= DRILL_SAMPLES_MAX + 100; i++)
        drill_timeline_add(&timeline, &(struct drill_sample){i, 2, 1});
    assert_int_equal(timeline.count, DRILL_SAMPLES_MAX);
    assert_int_equal(drill_sum(&timeline, 0).requests, 2 * (DRILL_SAMPLES_MAX + 100));
}

static struct drill_input calm(uint64_t now_ms)
{
    return (struct drill_input){.now_ms = now_ms,
                                .begun_ms = 1000,
                                .until_ms = 61000,
                                .operator_ms = now_ms,
                                .abort_errors = 100,
                                .lately = {.requests = 1000},
                                .voters = 3,
                                .voters_left = 2};
}

static void it_goes_on_until_its_time_is_over(void **state)
{
    struct drill_input input = calm(60999);

    (void)state;
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
    input = calm(61000);
    assert_int_equal(drill_check_end(&input), DRILL_OVER);
}

static void errors_end_it_once_the_failover_had_its_time(void **state)
{
    struct drill_input input = calm(20999);

    (void)state;
    input.lately.failures = 11;
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
    input.now_ms = input.operator_ms = 21000;
    assert_int_equal(drill_check_end(&input), DRILL_ERRORS);
    input.lately.failures = 10; /* 1 % is not more than 1 % */
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
    input.lately = (struct drill_sample){.requests = 19, .failures = 19};
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
}

static void danger_ends_it_at_once(void **state)
{
    struct drill_input input = calm(1200);

    (void)state;
    input.voters_left = 1;
    assert_int_equal(drill_check_end(&input), DRILL_QUORUM);
    input = calm(1200);
    input.is_other_region_unwell = true;
    assert_int_equal(drill_check_end(&input), DRILL_REGION);
}

static void a_silent_operator_ends_a_drill_but_an_operator_is_optional(void **state)
{
    struct drill_input input = calm(10000);

    (void)state;
    input.operator_ms = 5000;
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
    input.operator_ms = 4999;
    assert_int_equal(drill_check_end(&input), DRILL_OPERATOR_LOST);
    input.operator_ms = 0;
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
}

static void objectives_are_met_or_named(void **state)
{
    struct drill_report report = {
        .recovery_ms = 4000, .acknowledged = 50, .requests = 1000};

    (void)state;
    assert_null(drill_missed(DRILL_PARTITION, DRILL_OVER, 5000, &report));
    assert_non_null(drill_missed(DRILL_PARTITION, DRILL_ERRORS, 5000, &report));
    assert_non_null(drill_missed(DRILL_PARTITION, DRILL_OVER, 4000, &report));
    report.missing = 1;
    assert_string_equal(drill_missed(DRILL_PARTITION, DRILL_OVER, 5000, &report),
                        "writes that were acknowledged are missing");
    report = (struct drill_report){.recovery_ms = DRILL_UNKNOWN, .acknowledged = 1};
    assert_null(drill_missed(DRILL_PARTITION, DRILL_OVER, 5000, &report));
    report.requests = 1;
    assert_non_null(drill_missed(DRILL_PARTITION, DRILL_OVER, 5000, &report));
    assert_non_null(drill_missed(DRILL_RESTORE, DRILL_OVER, 5000, &report));
    report.is_same = true;
    assert_null(drill_missed(DRILL_RESTORE, DRILL_OVER, 5000, &report));
}

static void kinds_have_names(void **state)
{
    (void)state;
    for (int kind = 1; kind < DRILL_KINDS; kind++)
        assert_int_equal(
            drill_kind_of(slice_from_string(drill_kind_name((enum drill_kind)kind))), kind);
    assert_int_equal(drill_kind_of(SLICE("")), 0);
    assert_int_equal(drill_kind_of(SLICE("flood")), 0);
}

static void the_cluster_says_how_many_errors_end_it(void **state)
{
    const struct cluster_spec *cluster =
        spec_from(&cluster_schema, "drills: {abortErrors: 20%}");
    struct drill_input input = calm(30000);

    (void)state;
    input.abort_errors = cluster->drills.abort_errors;
    input.lately.failures = 200;
    assert_int_equal(drill_check_end(&input), DRILL_GOES_ON);
    input.lately.failures = 201;
    assert_int_equal(drill_check_end(&input), DRILL_ERRORS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recovery_is_when_success_begins_that_lasts),
        cmocka_unit_test(an_outage_counts_although_it_begins_late),
        cmocka_unit_test(one_failure_in_a_hundred_is_none),
        cmocka_unit_test(without_requests_there_is_no_recovery),
        cmocka_unit_test(a_timeline_that_is_full_loses_no_request),
        cmocka_unit_test(it_goes_on_until_its_time_is_over),
        cmocka_unit_test(errors_end_it_once_the_failover_had_its_time),
        cmocka_unit_test(danger_ends_it_at_once),
        cmocka_unit_test(a_silent_operator_ends_a_drill_but_an_operator_is_optional),
        cmocka_unit_test(objectives_are_met_or_named),
        cmocka_unit_test(kinds_have_names),
        cmocka_unit_test(the_cluster_says_how_many_errors_end_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
