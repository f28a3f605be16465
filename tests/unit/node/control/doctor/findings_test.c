/* Findings: the sliced scan of Services, late checks, and the health of the cluster. */
#include "node/control/doctor/findings.h"

#include "node/control/doctor/findings_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static uint32_t checked;

/* The last object of each batch has a problem. */
static void report_some(struct findings *findings, uint32_t first, uint32_t end)
{
    checked += end - first;
    if (end > first)
        findings_add(findings, SEVERITY_CRITICAL, "down", "service/s", "", "%u", end);
}

static void advance(struct findings_scan *scan, uint32_t count)
{
    checked = 0;
    findings_scan_advance(scan, NULL, report_some, count, 0);
    assert_true(checked <= FINDINGS_SCAN_BATCH);
}

static void one_batch_is_checked_completely_in_each_call(void **state)
{
    struct findings_scan scan = {0};

    (void)state;
    advance(&scan, FINDINGS_SCAN_BATCH);
    assert_int_equal(scan.complete->count, 1);
    advance(&scan, 0);
    assert_int_equal(scan.complete->count, 0);
    findings_scan_deinit(&scan);
}

static void the_last_complete_pass_is_kept_during_the_next(void **state)
{
    const uint32_t count = 2 * FINDINGS_SCAN_BATCH + 1;
    struct findings_scan scan = {0};

    (void)state;
    for (int slice = 0; slice < 3; slice++) {
        assert_null(scan.complete);
        advance(&scan, count);
    }
    assert_int_equal(scan.complete->count, 3);
    advance(&scan, count);
    assert_int_equal(scan.complete->count, 3);
    advance(&scan, 1); /* most objects were deleted during the pass */
    assert_int_equal(scan.complete->count, 1);
    assert_string_equal(scan.complete->items[0].fact, "1");
    findings_scan_deinit(&scan);
}

static void a_merge_keeps_the_omitted_findings(void **state)
{
    struct findings *from = calloc(1, sizeof *from), *into = calloc(1, sizeof *into);

    (void)state;
    for (unsigned i = 0; i < FINDINGS_MAX + 5; i++)
        findings_add(from, SEVERITY_WARNING, i < FINDINGS_MAX ? "kept" : "omitted",
                     "service/s", "", "%u", i);
    member_set_add(&into->reporter, 200);
    findings_merge(into, from);
    assert_int_equal(into->count, FINDINGS_MAX);
    assert_memory_equal(&into->items[0].reporters, &into->reporter, sizeof into->reporter);
    assert_int_equal(into->more, 5);
    assert_int_equal(into->omitted_count, 1);
    assert_string_equal(into->omitted[0].condition, "omitted");
    free(from);
    free(into);
}

static void one_burst_of_late_checks_is_no_finding(void **state)
{
    struct late_checks late = {0};

    (void)state;
    assert_false(late_checks_update(&late, 10, 1000));
    assert_false(late_checks_update(&late, 20, 1005));
    assert_false(late_checks_update(&late, 30, 2000));
    assert_false(late_checks_update(&late, 30, 4000));
    assert_true(late_checks_update(&late, 40, 5000));
    assert_false(late_checks_update(&late, 40, 21000));
}

static void a_busy_node_does_not_degrade_the_cluster(void **state)
{
    struct findings *findings = calloc(1, sizeof *findings);

    (void)state;
    findings->members.health = "ok";
    findings_add(findings, SEVERITY_WARNING, "limit_reached", "node/a", "", "shed");
    findings_add(findings, SEVERITY_WARNING, "node_lagging", "node/a", "", "behind");
    assert_string_equal(findings_health(findings), "ok");
    findings_add(findings, SEVERITY_WARNING, "map_nearly_full", "node/a", "", "close");
    assert_string_equal(findings_health(findings), "degraded");
    free(findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_batch_is_checked_completely_in_each_call),
        cmocka_unit_test(the_last_complete_pass_is_kept_during_the_next),
        cmocka_unit_test(a_merge_keeps_the_omitted_findings),
        cmocka_unit_test(one_burst_of_late_checks_is_no_finding),
        cmocka_unit_test(a_busy_node_does_not_degrade_the_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
