/* Regions in simulated time: fixed scenarios, then random sequences of failures and
 * operator commands, with the invariants checked after each step. */
#include "base/rng.h"
#include "resilience/traffic/region.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define SECOND 1000u
#define MINUTE 60000u

static const struct region_rules rules = {.is_auto = true,
                                          .evacuate_after_ms = 15 * SECOND,
                                          .clean_for_ms = 300 * SECOND,
                                          .step_ms = 60 * SECOND,
                                          .steps = {1000, 2500, 5000, 10000},
                                          .step_count = 4,
                                          .damping = {.penalty = 1000,
                                                      .suppress = 2000,
                                                      .reuse = 750,
                                                      .cap = 12000,
                                                      .half_life_ms = 15 * MINUTE}};

/* Three regions, as one leader sees them. */
struct world {
    struct regions regions;
    struct region_rules rules;
    struct region_observation observations[3];
    uint64_t now_ms;
};

static void world_init(struct world *world)
{
    static const char *const names[] = {"ap", "eu", "us"};

    memset(world, 0, sizeof *world);
    world->rules = rules;
    world->now_ms = 1000 * SECOND;
    for (unsigned i = 0; i < 3; i++)
        world->observations[i] =
            (struct region_observation){.name = slice_from_string(names[i]),
                                        .is_well = true,
                                        .clean_ms = 500 * SECOND,
                                        .may_fail_back = true,
                                        .load = 100,
                                        .capacity = 200};
}

static bool decide(struct world *world)
{
    return regions_decide(&world->regions, &world->rules, world->observations, 3,
                          world->now_ms);
}

static void pass(struct world *world, uint64_t for_ms)
{
    world->now_ms += for_ms;
    for (unsigned i = 0; i < 3; i++) {
        struct region_observation *observation = &world->observations[i];
        if (observation->is_well)
            observation->clean_ms += for_ms;
        else if (observation->absent_ms > 0)
            observation->absent_ms += for_ms;
        else
            observation->failing_ms += for_ms;
    }
}

static void vanish(struct world *world, unsigned i)
{
    world->observations[i].is_well = false;
    world->observations[i].clean_ms = world->observations[i].failing_ms = 0;
    world->observations[i].absent_ms = 1;
}

static void ail(struct world *world, unsigned i)
{
    vanish(world, i);
    world->observations[i].absent_ms = 0;
    world->observations[i].failing_ms = 1;
}

static void heal(struct world *world, unsigned i)
{
    world->observations[i].is_well = true;
    world->observations[i].absent_ms = world->observations[i].failing_ms = 0;
    world->observations[i].clean_ms = 1;
}

static enum region_phase phase(const struct world *world, unsigned i)
{
    return regions_phase(&world->regions, world->observations[i].name);
}

static uint32_t share(const struct world *world, unsigned i)
{
    return regions_share(&world->regions, &world->rules, world->observations[i].name,
                         world->now_ms);
}

static enum result order(struct world *world, enum region_order_type type, unsigned i,
                         bool is_forced, struct error *err)
{
    const struct region_order wanted = {.type = type,
                                        .name = world->observations[i].name,
                                        .over_ms = 5 * MINUTE,
                                        .is_forced = is_forced};

    return regions_order(&world->regions, &wanted, world->observations, 3, world->now_ms,
                         err);
}

static void a_quiet_cluster_decides_nothing(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    for (int i = 0; i < 100; i++) {
        assert_false(decide(&world));
        pass(&world, MINUTE);
    }
    assert_int_equal(world.regions.count, 0);
}

static void an_absent_region_is_evacuated_after_its_time(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    vanish(&world, 1);
    pass(&world, 14 * SECOND);
    assert_false(decide(&world));
    pass(&world, SECOND);
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 1), REGION_EVACUATED);
    assert_int_equal(regions_find(&world.regions, SLICE("eu"))->cause, REGION_ABSENT);
    assert_int_equal(share(&world, 1), 0);
    assert_int_equal(share(&world, 0), REGION_SHARE_ALL);
    assert_false(decide(&world)); /* once is enough */
}

static void it_comes_back_by_steps_once_it_was_clean(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    ail(&world, 1);
    pass(&world, 20 * SECOND);
    decide(&world);
    heal(&world, 1);
    pass(&world, 299 * SECOND);
    assert_false(decide(&world));
    pass(&world, SECOND);
    assert_true(decide(&world));
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(phase(&world, 1), REGION_RECOVERING);
        assert_int_equal(share(&world, 1), rules.steps[i]);
        pass(&world, 59 * SECOND);
        assert_false(decide(&world));
        pass(&world, SECOND);
        assert_true(decide(&world));
    }
    assert_int_equal(phase(&world, 1), REGION_ACTIVE);
}

static void trouble_on_the_way_back_sends_it_away_at_once(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    ail(&world, 1);
    pass(&world, 20 * SECOND);
    decide(&world);
    heal(&world, 1);
    pass(&world, 300 * SECOND);
    decide(&world);
    ail(&world, 1);
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 1), REGION_EVACUATED);
}

static void a_flapping_region_is_evacuated_at_once_but_returns_late(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    world.rules.clean_for_ms = 10 * SECOND;
    world.rules.step_ms = SECOND;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(phase(&world, 1), REGION_ACTIVE);
        ail(&world, 1);
        pass(&world, 15 * SECOND);
        assert_true(decide(&world)); /* damping never delays that */
        heal(&world, 1);
        for (int tick = 0; tick < 20; tick++) {
            pass(&world, SECOND);
            decide(&world);
        }
    }
    assert_int_equal(phase(&world, 1), REGION_EVACUATED);
    pass(&world, 40 * MINUTE);
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 1), REGION_RECOVERING);
}

static void the_last_well_region_takes_over_whatever_it_was(void **state)
{
    struct world world;
    struct error err;

    (void)state;
    world_init(&world);
    assert_int_equal(order(&world, REGION_EVACUATE, 2, true, &err), GW_OK);
    for (unsigned i = 0; i < 3; i++)
        world.observations[i].may_fail_back = false;
    vanish(&world, 0);
    vanish(&world, 1);
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 2), REGION_ACTIVE);
    assert_int_equal(regions_find(&world.regions, SLICE("us"))->cause, REGION_RESCUED);
    pass(&world, 15 * SECOND);
    assert_true(decide(&world)); /* now another region can take the traffic */
    assert_int_equal(phase(&world, 0), REGION_EVACUATED);
    assert_int_equal(phase(&world, 1), REGION_EVACUATED);
}

static void no_region_is_evacuated_when_all_are_absent(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    for (unsigned i = 0; i < 3; i++)
        vanish(&world, i);
    pass(&world, MINUTE);
    assert_false(decide(&world));
    assert_int_equal(world.regions.count, 0);
}

static void two_regions_without_a_witness_wait_for_a_person(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    world.rules.is_auto = false;
    vanish(&world, 1);
    pass(&world, MINUTE);
    assert_false(decide(&world));
}

static void a_drain_ends_without_the_regions_help(void **state)
{
    struct world world;
    struct error err;

    (void)state;
    world_init(&world);
    assert_int_equal(order(&world, REGION_DRAIN, 1, false, &err), GW_OK);
    pass(&world, 150 * SECOND);
    assert_int_equal(share(&world, 1), REGION_SHARE_ALL / 2);
    assert_int_equal(order(&world, REGION_DRAIN, 1, false, &err), GW_OK); /* again */
    assert_int_equal(share(&world, 1), REGION_SHARE_ALL / 2);
    vanish(&world, 1);
    pass(&world, 150 * SECOND);
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 1), REGION_EVACUATED);
    heal(&world, 1);
    pass(&world, 600 * SECOND);
    assert_false(decide(&world)); /* an operator took it out */
    assert_int_equal(order(&world, REGION_RESTORE, 1, false, &err), GW_OK);
    assert_int_equal(share(&world, 1), 1000);
}

static void orders_that_are_not_safe_are_refused_with_a_reason(void **state)
{
    struct world world;
    struct error err = ERROR_NONE;

    (void)state;
    world_init(&world);
    for (unsigned i = 0; i < 3; i++)
        world.observations[i].load = 150;
    assert_int_equal(order(&world, REGION_EVACUATE, 1, false, &err), GW_CONFLICT);
    assert_non_null(strstr(err.text, "400"));
    assert_non_null(strstr(err.text, "450"));
    assert_int_equal(phase(&world, 1), REGION_ACTIVE);
    assert_int_equal(order(&world, REGION_EVACUATE, 1, true, &err), GW_OK);
    assert_int_equal(order(&world, REGION_EVACUATE, 0, true, &err), GW_OK);
    assert_int_equal(order(&world, REGION_EVACUATE, 2, true, &err), GW_CONFLICT);
    assert_int_equal(phase(&world, 2), REGION_ACTIVE);
    ail(&world, 1);
    assert_int_equal(order(&world, REGION_RESTORE, 1, false, &err), GW_CONFLICT);
}

static void deleting_the_last_active_region_activates_another(void **state)
{
    struct world world;
    struct error err;

    (void)state;
    world_init(&world);
    order(&world, REGION_EVACUATE, 0, true, &err);
    order(&world, REGION_EVACUATE, 1, true, &err);
    vanish(&world, 0);
    vanish(&world, 1);
    assert_true(
        regions_decide(&world.regions, &world.rules, world.observations, 2, world.now_ms));
    assert_true(phase(&world, 0) == REGION_ACTIVE || phase(&world, 1) == REGION_ACTIVE);
}

static void sights_that_make_no_sense_change_nothing(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    vanish(&world, 0);
    pass(&world, MINUTE);
    assert_false(regions_decide(&world.regions, &world.rules, world.observations, 0, 0));
    world.observations[1].name = world.observations[0].name;
    assert_false(decide(&world));
}

/* What must hold after every decision. */
static void check(const struct world *world, uint64_t seed, int step)
{
    bool has_active = false, has_well = false, is_served = false;

    for (unsigned i = 0; i < 3; i++) {
        has_active |= phase(world, i) == REGION_ACTIVE;
        has_well |= world->observations[i].is_well;
        is_served |= world->observations[i].is_well && share(world, i) > 0;
    }
    if (!has_active || (has_well && !is_served))
        fail_msg("seed %llu, step %d: active %d, well %d, served %d",
                 (unsigned long long)seed, step, has_active, has_well, is_served);
}

static void a_healthy_region_serves_after_any_sequence_of_events(void **state)
{
    struct error err;

    (void)state;
    for (uint64_t seed = 1; seed <= 2000; seed++) {
        struct world world;
        struct rng rng;

        world_init(&world);
        rng_init(&rng, seed);
        world.rules.is_auto = rng_chance(&rng, 800);
        for (int step = 0; step < 200; step++) {
            unsigned i = (unsigned)rng_below(&rng, 3);
            switch (rng_below(&rng, 6)) {
            case 0:
                vanish(&world, i);
                break;
            case 1:
                ail(&world, i);
                break;
            case 2:
            case 3:
                heal(&world, i);
                break;
            case 4:
                order(&world, (enum region_order_type)rng_below(&rng, 3), i,
                      rng_chance(&rng, 500), &err);
                break;
            default:
                break;
            }
            pass(&world,
                 rng_below(&rng, rng_chance(&rng, 100) ? 20 * MINUTE : 20 * SECOND));
            decide(&world);
            check(&world, seed, step);
            assert_false(decide(&world)); /* it is settled: nothing more to write */
        }
    }
}

static void a_dead_region_provides_no_capacity_for_an_evacuation(void **state)
{
    struct world world;
    struct error err = ERROR_NONE;

    (void)state;
    world_init(&world);
    vanish(&world, 0);
    assert_int_equal(order(&world, REGION_EVACUATE, 2, false, &err), GW_CONFLICT);
    world.observations[0].capacity = 0; /* as its nodes tell none any more */
    assert_int_equal(order(&world, REGION_EVACUATE, 2, false, &err), GW_CONFLICT);
    heal(&world, 0);
    assert_int_equal(order(&world, REGION_EVACUATE, 2, false, &err), GW_OK);
}

static void the_next_change_comes_when_it_was_foretold(void **state)
{
    struct world world;

    (void)state;
    world_init(&world);
    for (unsigned i = 0; i < 3 * 6; i++) { /* out, back, four steps; damped at last */
        if (phase(&world, 0) == REGION_ACTIVE)
            vanish(&world, 0);
        else if (phase(&world, 0) == REGION_EVACUATED)
            heal(&world, 0);
        uint64_t next_ms =
            regions_next_ms(&world.regions, &rules, &world.observations[0], world.now_ms);
        pass(&world, next_ms - world.now_ms - 1);
        assert_false(decide(&world));
        pass(&world, 1);
        assert_true(decide(&world));
    }
    assert_true(world.regions.items[0].damping.is_suppressed);
}

static void force_cuts_the_way_back_short(void **state)
{
    struct world world;
    struct error err = ERROR_NONE;

    (void)state;
    world_init(&world);
    assert_int_equal(order(&world, REGION_EVACUATE, 0, false, &err), GW_OK);
    assert_int_equal(order(&world, REGION_RESTORE, 0, false, &err), GW_OK);
    assert_int_equal(order(&world, REGION_RESTORE, 0, false, &err), GW_OK);
    assert_int_equal(phase(&world, 0), REGION_RECOVERING);
    assert_int_equal(order(&world, REGION_RESTORE, 0, true, &err), GW_OK);
    assert_int_equal(phase(&world, 0), REGION_ACTIVE);
}

/* An operator has evacuated ap and us; eu is gone for `for_ms`. */
static void lose_the_last_region(struct world *world, uint64_t for_ms)
{
    struct error err;

    world_init(world);
    world->rules.keeps_orders = true;
    assert_int_equal(order(world, REGION_EVACUATE, 0, true, &err), GW_OK);
    assert_int_equal(order(world, REGION_EVACUATE, 2, true, &err), GW_OK);
    vanish(world, 1);
    pass(world, for_ms);
    decide(world);
}

static void an_order_outlives_a_short_outage_elsewhere(void **state)
{
    struct world world;

    (void)state;
    lose_the_last_region(&world, 14 * SECOND);
    assert_int_equal(phase(&world, 0), REGION_EVACUATED);
    assert_int_equal(phase(&world, 1), REGION_ACTIVE);
    world.rules.keeps_orders = false; /* before stored format 7 */
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 0), REGION_ACTIVE);
    assert_false(world.regions.items[0].is_order_suspended);
}

static void an_order_returns_after_a_rescue(void **state)
{
    struct world world;
    struct buffer packed;

    (void)state;
    lose_the_last_region(&world, 15 * SECOND);
    assert_int_equal(phase(&world, 0), REGION_ACTIVE);
    assert_int_equal(phase(&world, 1), REGION_EVACUATED);
    buffer_init(&packed, 0);
    regions_pack(&packed, &world.regions);
    assert_true(regions_unpack(buffer_slice(&packed), &world.regions));
    buffer_deinit(&packed);
    heal(&world, 1);
    pass(&world, 14 * SECOND);
    assert_false(decide(&world));
    pass(&world, SECOND);
    assert_true(decide(&world));
    assert_int_equal(phase(&world, 0), REGION_EVACUATED);
    assert_int_equal(world.regions.items[0].cause, REGION_BY_OPERATOR);
    assert_int_equal(phase(&world, 1), REGION_ACTIVE);
}

static void a_restore_cancels_a_suspended_order(void **state)
{
    struct world world;
    struct error err;

    (void)state;
    lose_the_last_region(&world, 15 * SECOND);
    assert_int_equal(order(&world, REGION_RESTORE, 0, false, &err), GW_OK);
    heal(&world, 1);
    pass(&world, MINUTE);
    decide(&world);
    assert_int_equal(phase(&world, 0), REGION_ACTIVE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_quiet_cluster_decides_nothing),
        cmocka_unit_test(an_order_outlives_a_short_outage_elsewhere),
        cmocka_unit_test(an_order_returns_after_a_rescue),
        cmocka_unit_test(a_restore_cancels_a_suspended_order),
        cmocka_unit_test(force_cuts_the_way_back_short),
        cmocka_unit_test(an_absent_region_is_evacuated_after_its_time),
        cmocka_unit_test(it_comes_back_by_steps_once_it_was_clean),
        cmocka_unit_test(trouble_on_the_way_back_sends_it_away_at_once),
        cmocka_unit_test(a_flapping_region_is_evacuated_at_once_but_returns_late),
        cmocka_unit_test(the_last_well_region_takes_over_whatever_it_was),
        cmocka_unit_test(no_region_is_evacuated_when_all_are_absent),
        cmocka_unit_test(two_regions_without_a_witness_wait_for_a_person),
        cmocka_unit_test(a_drain_ends_without_the_regions_help),
        cmocka_unit_test(orders_that_are_not_safe_are_refused_with_a_reason),
        cmocka_unit_test(deleting_the_last_active_region_activates_another),
        cmocka_unit_test(sights_that_make_no_sense_change_nothing),
        cmocka_unit_test(a_healthy_region_serves_after_any_sequence_of_events),
        cmocka_unit_test(a_dead_region_provides_no_capacity_for_an_evacuation),
        cmocka_unit_test(the_next_change_comes_when_it_was_foretold),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
