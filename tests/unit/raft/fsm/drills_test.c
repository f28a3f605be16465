/* Drills as log entries: a drill's faults begin and end with it. */
#include "raft/fsm/drills.h"

#include "raft/fsm/regions.h"
#include "tests/unit/raft/machine.h"

static void begin(struct machine *m)
{
    m_init(m);
    assert_int_equal(format_put(m->txn, 1, FORMAT_NEWEST), GW_OK);
}

static enum result apply(struct machine *m, const struct drill_act *act, uint64_t now_ms)
{
    struct buffer command;

    buffer_init(&command, 0);
    assert_true(drill_encode(
        &command, &(struct command_header){.stamp_ms = now_ms, .wall_ms = 1}, act));
    return m_apply(m, &command);
}

static struct drill_act begin_act(const char *id)
{
    struct drill_act act = {.type = DRILL_BEGIN,
                            .id = slice_from_string(id),
                            .begin = {.kind = DRILL_PARTITION,
                                      .region = SLICE("us"),
                                      .target = SLICE("us"),
                                      .actor = SLICE("ann"),
                                      .runner = 3,
                                      .for_ms = 5000},
                            .fault_count = 2};

    act.faults[0] = SLICE("one");
    act.faults[1] = SLICE("two");
    return act;
}

static struct drill_record drill(struct machine *m, const char *key)
{
    struct drill_record drill;
    struct record record;

    assert_int_equal(record_get(m->txn, slice_from_string(key), &record), GW_OK);
    assert_true(drill_record_unpack(record.value, &drill));
    return drill;
}

static void what_it_breaks_goes_with_its_end(void **state)
{
    struct machine m;
    struct drill_act act = begin_act("a");

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    assert_true(m_has(&m, "_fault/a-0", "one"));
    assert_true(m_has(&m, "_fault/a-1", "two"));
    struct drill_act other = begin_act("b");
    assert_int_equal(apply(&m, &other, 1100), GW_CONFLICT); /* one at a time */
    assert_false(m_has(&m, "_fault/b-0", "one"));
    struct drill_act end = {.type = DRILL_END, .id = SLICE("a"), .end = DRILL_ERRORS};
    assert_int_equal(apply(&m, &end, 3000), GW_OK);
    assert_false(m_has(&m, "_fault/a-0", "one"));
    assert_int_equal(drill(&m, "_drill/a").end, DRILL_ERRORS);
    assert_int_equal(drill(&m, "_drill/a").ended_ms, 3000);
    assert_int_equal(apply(&m, &end, 3000), GW_CONFLICT); /* it is over */
    assert_int_equal(apply(&m, &other, 3100), GW_OK);
    end.id = SLICE("c");
    assert_int_equal(apply(&m, &end, 3200), GW_NOT_FOUND);
    m_deinit(&m);
}

static struct drill_act large_act(size_t fault_count)
{
    struct drill_act act = begin_act("a");

    for (act.fault_count = 0; act.fault_count < fault_count; act.fault_count++)
        act.faults[act.fault_count] = SLICE("link");
    return act;
}

static size_t fault_count(struct machine *m)
{
    size_t count;

    assert_int_equal(record_count(m->txn, SLICE("_fault/"), &count), GW_OK);
    return count;
}

static void the_largest_cluster_is_cut_in_halves_and_mended(void **state)
{
    struct machine m;
    struct drill_act act = large_act(256);

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    assert_int_equal(fault_count(&m), 256);
    act = (struct drill_act){.type = DRILL_END, .id = SLICE("a")};
    assert_int_equal(apply(&m, &act, 2000), GW_OK);
    assert_int_equal(fault_count(&m), 0);
    m_deinit(&m);
}

static void before_format_6_it_refuses_what_an_older_program_does(void **state)
{
    struct machine m;
    struct drill_act act = large_act(17);

    (void)state;
    m_init(&m);
    assert_int_equal(format_put(m.txn, 1, 5), GW_OK);
    assert_int_equal(apply(&m, &act, 1000), GW_MALFORMED);
    assert_int_equal(fault_count(&m), 0);
    act = large_act(16);
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    act = (struct drill_act){.type = DRILL_END, .id = SLICE("a")};
    assert_int_equal(apply(&m, &act, 2000), GW_OK);
    assert_int_equal(fault_count(&m), 0);
    m_deinit(&m);
}

static void marks_renew_its_lease_and_are_found_again(void **state)
{
    struct machine m;
    struct drill_act act = begin_act("a");

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    for (uint32_t number = 0; number < 20; number += 9) {
        struct drill_act mark = {.type = DRILL_MARK, .id = SLICE("a"), .number = number};
        assert_int_equal(apply(&m, &mark, 2000 + number), GW_OK);
    }
    struct drill_record record = drill(&m, "_drill/a");
    assert_int_equal(record.renewed_ms, 2018);
    for (uint32_t number = 0; number < 20; number++)
        assert_int_equal(drill_has_mark(record.marks, number), number % 9 == 0);
    m_deinit(&m);
}

static void a_region_that_was_lost_by_it_is_back_without_a_penalty(void **state)
{
    struct machine m;
    struct drill_act act = begin_act("a");
    struct region_act *seen = calloc(1, sizeof *seen);
    struct regions regions;
    struct buffer command;

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    seen->rules = (struct region_rules){
        .is_auto = true,
        .evacuate_after_ms = 1000,
        .step_ms = 1000,
        .steps = {10000},
        .step_count = 1,
        .damping = {.penalty = 1000, .suppress = 2000, .cap = 9000, .half_life_ms = 9000}};
    seen->observation_count = 2;
    seen->observations[0] =
        (struct region_observation){.name = SLICE("eu"), .is_well = true};
    seen->observations[1] =
        (struct region_observation){.name = SLICE("us"), .absent_ms = 1500};
    buffer_init(&command, 0);
    assert_true(region_act_encode(
        &command, &(struct command_header){.stamp_ms = 2500, .wall_ms = 1}, seen));
    free(seen);
    assert_int_equal(m_apply(&m, &command), GW_OK);
    assert_int_equal(regions_get(m.txn, &regions), GW_OK);
    assert_int_equal(regions_phase(&regions, SLICE("us")), REGION_EVACUATED);
    struct drill_act end = {.type = DRILL_END, .id = SLICE("a"), .end = DRILL_OVER};
    assert_int_equal(apply(&m, &end, 6000), GW_OK);
    assert_int_equal(regions_get(m.txn, &regions), GW_OK);
    assert_int_equal(regions_phase(&regions, SLICE("us")), REGION_ACTIVE);
    const struct damping none = {0};
    assert_memory_equal(&regions_find(&regions, SLICE("us"))->damping, &none, sizeof none);
    m_deinit(&m);
}

static void the_last_ones_are_kept(void **state)
{
    struct machine m;
    size_t count;
    char id[16];

    (void)state;
    begin(&m);
    for (int i = 0; i < DRILLS_KEPT + 5; i++) {
        snprintf(id, sizeof id, "d%d", 1000 - i); /* by age, not by name */
        struct drill_act act = begin_act(id);
        assert_int_equal(apply(&m, &act, 1000), GW_OK);
        act = (struct drill_act){.type = DRILL_END, .id = slice_from_string(id)};
        assert_int_equal(apply(&m, &act, 1000), GW_OK);
    }
    assert_int_equal(record_count(m.txn, DRILL_PREFIX, &count), GW_OK);
    assert_int_equal(count, DRILLS_KEPT);
    assert_int_equal(drill(&m, "_drill/d946").end, DRILL_ABORTED); /* the newest */
    m_deinit(&m);
}

static void every_act_survives_packing_and_no_part_passes_for_it(void **state)
{
    struct drill_act acts[] = {
        begin_act("a"),
        {.type = DRILL_MARK, .id = SLICE("a"), .number = 300},
        {.type = DRILL_END, .id = SLICE("a"), .end = DRILL_QUORUM},
        {.type = DRILL_REPORT, .id = SLICE("a"), .report = {.recovery_ms = DRILL_UNKNOWN}}};
    struct drill_act back;
    struct buffer out, again;

    (void)state;
    buffer_init(&out, 0);
    buffer_init(&again, 0);
    for (size_t i = 0; i < sizeof acts / sizeof acts[0]; i++) {
        buffer_reset(&out);
        buffer_reset(&again);
        drill_act_pack(&out, &acts[i]);
        assert_true(drill_act_unpack(buffer_slice(&out), &back));
        drill_act_pack(&again, &back);
        assert_true(slice_equal(buffer_slice(&out), buffer_slice(&again)));
        for (size_t size = 0; size < out.size; size++)
            assert_false(drill_act_unpack(slice_of(out.data, size), &back));
    }
    buffer_deinit(&out);
    buffer_deinit(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_it_breaks_goes_with_its_end),
        cmocka_unit_test(the_largest_cluster_is_cut_in_halves_and_mended),
        cmocka_unit_test(before_format_6_it_refuses_what_an_older_program_does),
        cmocka_unit_test(marks_renew_its_lease_and_are_found_again),
        cmocka_unit_test(a_region_that_was_lost_by_it_is_back_without_a_penalty),
        cmocka_unit_test(the_last_ones_are_kept),
        cmocka_unit_test(every_act_survives_packing_and_no_part_passes_for_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
