/* Which nodes are reachable, by which path, and since when. */
#include "resilience/traffic/reachability.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Five nodes in three regions; the leader is the first. */
struct world {
    struct reachability reachability;
    struct reachability_site sites[5];
    struct reachability_region regions[3];
    uint64_t now_ms;
};

static struct world world_init(void)
{
    const struct slice ap = SLICE("ap"), eu = SLICE("eu"), us = SLICE("us");

    return (struct world){.sites = {{eu, true, {{31}}},
                                    {eu, true, {{31}}},
                                    {us, true, {{31}}},
                                    {us, true, {{31}}},
                                    {ap, true, {{31}}}},
                          .regions = {{.name = ap}, {.name = eu}, {.name = us}},
                          .now_ms = 1000};
}

static struct region_observation look(struct world *world, uint64_t pass_ms,
                                      struct slice region)
{
    struct region_observation observation = {.name = region};

    world->now_ms += pass_ms;
    reachability_look(&world->reachability, world->sites, 5, world->regions, 3,
                      world->now_ms);
    reachability_fill(&world->reachability, &observation, world->now_ms);
    return observation;
}

static void a_reachable_region_is_healthy(void **state)
{
    struct world world = world_init();

    (void)state;
    look(&world, 0, SLICE("us"));
    struct region_observation observation = look(&world, 5000, SLICE("us"));
    assert_true(observation.is_well);
    assert_int_equal(observation.clean_ms, 5000);
    assert_int_equal(observation.absent_ms, 0);
}

static void one_hop_is_enough(void **state)
{
    struct world world = world_init();

    (void)state;
    /* The leader's region and us are cut from each other; ap hears both. */
    world.sites[0].hears.words[0] = world.sites[1].hears.words[0] = 1 | 2 | 16;
    world.sites[2].is_heard = world.sites[3].is_heard = false;
    assert_true(look(&world, 0, SLICE("us")).is_well);
    /* Reports from an unreachable node are not known here. */
    world.sites[4].is_heard = false;
    assert_false(look(&world, 1000, SLICE("us")).is_well);
    assert_true(look(&world, 0, SLICE("ap")).is_well); /* by the other node of eu */
}

static void silence_counts_from_its_begin_and_ends_at_once(void **state)
{
    struct world world = world_init();

    (void)state;
    look(&world, 0, SLICE("ap"));
    world.sites[4].is_heard = false;
    for (int i = 0; i < 4; i++)
        world.sites[i].hears.words[0] = 15;
    assert_int_equal(look(&world, 1000, SLICE("ap")).absent_ms, 1);
    assert_int_equal(look(&world, 15000, SLICE("ap")).absent_ms, 15000);
    world.sites[4].is_heard = true;
    struct region_observation observation = look(&world, 1000, SLICE("ap"));
    assert_int_equal(observation.absent_ms, 0);
    assert_int_equal(observation.clean_ms, 1);
    reachability_lead(&world.reachability);
    world.sites[4].is_heard = false;
    assert_int_equal(look(&world, 1000, SLICE("ap")).absent_ms, 1); /* another leader */
}

static void a_failing_region_is_present_but_unhealthy(void **state)
{
    struct world world = world_init();

    (void)state;
    look(&world, 0, SLICE("eu"));
    world.regions[1].is_failing = true;
    look(&world, 1000, SLICE("eu"));
    struct region_observation observation = look(&world, 3000, SLICE("eu"));
    assert_false(observation.is_well);
    assert_int_equal(observation.failing_ms, 3000);
    assert_int_equal(observation.absent_ms, 0);
    assert_int_equal(observation.clean_ms, 0);
}

static void on_the_way_back_one_more_service_that_is_out_is_too_many(void **state)
{
    struct world world = world_init();

    (void)state;
    look(&world, 0, SLICE("us"));
    world.regions[2].out = 1;
    world.regions[2].open = 2;
    assert_true(look(&world, 1000, SLICE("us")).is_well);
    world.regions[2].is_recovering = true;
    assert_true(look(&world, 1000, SLICE("us")).is_well);
    world.regions[2].out = 2; /* the second is back elsewhere, no more */
    assert_true(look(&world, 1000, SLICE("us")).is_well);
    world.regions[2].out = world.regions[2].open = 3;
    assert_false(look(&world, 1000, SLICE("us")).is_well);
    assert_false(look(&world, 1000, SLICE("us")).is_well);
}

static void a_region_without_a_gateway_yet_is_not_absent(void **state)
{
    struct world world = world_init();

    (void)state;
    world.sites[4] = (struct reachability_site){SLICE("eu"), true, {{31}}};
    look(&world, 0, SLICE("ap"));
    struct region_observation observation = look(&world, 60000, SLICE("ap"));
    assert_false(observation.is_well);
    assert_int_equal(observation.absent_ms, 0);
    /* The first has joined, and has its time to start. */
    world.sites[4] = (struct reachability_site){SLICE("ap"), false, {{0}}};
    for (int i = 0; i < 4; i++)
        world.sites[i].hears.words[0] = 15;
    assert_int_equal(look(&world, 1000, SLICE("ap")).absent_ms, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reachable_region_is_healthy),
        cmocka_unit_test(one_hop_is_enough),
        cmocka_unit_test(silence_counts_from_its_begin_and_ends_at_once),
        cmocka_unit_test(a_region_without_a_gateway_yet_is_not_absent),
        cmocka_unit_test(a_failing_region_is_present_but_unhealthy),
        cmocka_unit_test(on_the_way_back_one_more_service_that_is_out_is_too_many),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
