/* Region changes as log entries: every node decides from the leader's observations. */
#include "raft/fsm/regions.h"

#include "tests/unit/raft/machine.h"

static const struct region_rules rules = {.is_auto = true,
                                          .evacuate_after_ms = 15000,
                                          .clean_for_ms = 300000,
                                          .step_ms = 60000,
                                          .steps = {1000, 10000},
                                          .step_count = 2,
                                          .damping = {.penalty = 1000,
                                                      .suppress = 2000,
                                                      .reuse = 750,
                                                      .cap = 12000,
                                                      .half_life_ms = 900000}};

static struct region_act act_init(void)
{
    struct region_act act = {.rules = rules, .observation_count = 2};

    act.observations[0] = (struct region_observation){.name = SLICE("eu"),
                                                      .is_well = true,
                                                      .clean_ms = 1000,
                                                      .load = 10,
                                                      .capacity = 100};
    act.observations[1] = (struct region_observation){.name = SLICE("us"),
                                                      .is_well = true,
                                                      .clean_ms = 1000,
                                                      .may_fail_back = true,
                                                      .load = 20,
                                                      .capacity = 100};
    return act;
}

static enum result apply(struct machine *m, const struct region_act *act, uint64_t now_ms)
{
    struct buffer command;

    buffer_init(&command, 0);
    assert_true(region_act_encode(
        &command, &(struct command_header){.stamp_ms = now_ms, .wall_ms = 1}, act));
    return m_apply(m, &command);
}

static enum region_phase phase(struct machine *m, struct slice name)
{
    struct regions regions;

    assert_int_equal(regions_get(m->txn, &regions), GW_OK);
    return regions_phase(&regions, name);
}

static void begin(struct machine *m)
{
    m_init(m);
    assert_int_equal(format_put(m->txn, 1, FORMAT_NEWEST), GW_OK);
}

static void what_was_seen_decides(void **state)
{
    struct machine m;
    struct region_act act = act_init();

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    assert_int_equal(phase(&m, SLICE("us")), REGION_ACTIVE);
    act.observations[1].is_well = false;
    act.observations[1].clean_ms = 0;
    act.observations[1].absent_ms = 14999;
    assert_int_equal(apply(&m, &act, 20000), GW_OK);
    assert_int_equal(phase(&m, SLICE("us")), REGION_ACTIVE);
    act.observations[1].absent_ms = 15000;
    assert_int_equal(apply(&m, &act, 20001), GW_OK);
    assert_int_equal(phase(&m, SLICE("us")), REGION_EVACUATED);
    assert_int_equal(m.answer.revision, 0); /* no configuration */
    m_deinit(&m);
}

static void an_entry_from_which_nothing_follows_writes_nothing(void **state)
{
    struct machine m;
    struct region_act act = act_init();
    struct record record;

    (void)state;
    begin(&m);
    uint64_t digest = m_state(&m).digest;
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    assert_int_equal(m_state(&m).digest, digest);
    assert_int_equal(record_get(m.txn, REGIONS_KEY, &record), GW_NOT_FOUND);
    m_deinit(&m);
}

static void an_order_that_is_not_safe_is_refused_with_its_reason(void **state)
{
    struct machine m;
    struct region_act act = act_init();

    (void)state;
    begin(&m);
    act.has_order = true;
    act.order = (struct region_order){.type = REGION_EVACUATE, .name = SLICE("us")};
    act.observations[1].load = 1000;
    assert_int_equal(apply(&m, &act, 1000), GW_CONFLICT);
    assert_true(slice_starts_with(m.detail.text, SLICE("the other regions take 100")));
    act.order.is_forced = true;
    assert_int_equal(apply(&m, &act, 1000), GW_OK);
    assert_int_equal(phase(&m, SLICE("us")), REGION_EVACUATED);
    m_deinit(&m);
}

static void all_of_it_survives_packing_and_no_part_passes_for_it(void **state)
{
    struct region_act act = act_init(), got;
    struct regions regions = {.count = 0}, back;
    struct error err;
    struct buffer out, again;

    (void)state;
    act.has_order = true;
    act.order = (struct region_order){
        .type = REGION_DRAIN, .name = SLICE("eu"), .over_ms = 7, .is_drill = true};
    buffer_init(&out, 0);
    buffer_init(&again, 0);
    region_act_pack(&out, &act);
    assert_true(region_act_unpack(buffer_slice(&out), &got));
    region_act_pack(&again, &got);
    assert_true(slice_equal(buffer_slice(&out), buffer_slice(&again)));
    for (size_t size = 0; size < out.size; size++)
        assert_false(region_act_unpack(slice_of(out.data, size), &got));
    buffer_reset(&out);
    buffer_reset(&again);
    assert_int_equal(regions_order(&regions, &act.order, act.observations,
                                   act.observation_count, 5, &err),
                     GW_OK);
    regions_pack(&out, &regions);
    assert_true(regions_unpack(buffer_slice(&out), &back));
    regions_pack(&again, &back);
    assert_true(slice_equal(buffer_slice(&out), buffer_slice(&again)));
    for (size_t size = 0; size < out.size; size++)
        assert_false(regions_unpack(slice_of(out.data, size), &back));
    buffer_deinit(&out);
    buffer_deinit(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_seen_decides),
        cmocka_unit_test(an_entry_from_which_nothing_follows_writes_nothing),
        cmocka_unit_test(an_order_that_is_not_safe_is_refused_with_its_reason),
        cmocka_unit_test(all_of_it_survives_packing_and_no_part_passes_for_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
