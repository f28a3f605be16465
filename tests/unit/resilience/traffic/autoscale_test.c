/* The desired node count, over minutes of load. */
#include "resilience/traffic/autoscale.h"

#include "model/kinds/kind_region.h"
#include "tests/unit/spec.h"

/* A region whose load spreads evenly over the nodes that serve. */
struct world {
    struct autoscale autoscale;
    struct autoscale_rules rules;
    struct autoscale_observation observation;
    uint32_t load; /* 100: what one node can do */
    uint32_t changes;
    uint64_t now_ms;
};

static struct world world_init(uint32_t nodes)
{
    return (struct world){
        .rules = autoscale_rules_of(NULL),
        .observation = {.nodes = nodes, .serving = nodes, .may_shrink = true},
        .now_ms = 1000,
    };
}

static void configure(struct world *world, const char *region)
{
    world->rules = autoscale_rules_of(spec_from(&region_schema, region));
}

static uint32_t after(struct world *world, uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds; i++) {
        uint32_t most = world->observation.serving * AUTOSCALE_BUSY_ALL;
        world->observation.busy = world->load * 100 < most ? world->load * 100 : most;
        world->changes += autoscale_look(&world->autoscale, &world->rules,
                                         &world->observation, world->now_ms);
        world->now_ms += 1000;
    }
    return world->autoscale.desired;
}

static void come(struct world *world)
{
    world->observation.nodes = world->observation.serving = world->autoscale.desired;
}

static void what_there_is_is_wanted_at_first(void **state)
{
    struct world world = world_init(3);

    (void)state;
    world.load = 170;
    assert_int_equal(after(&world, 3600), 3);
    assert_int_equal(world.changes, 0);
}

static void growth_takes_seconds_not_one(void **state)
{
    struct world world = world_init(2);

    (void)state;
    world.load = 180;
    assert_int_equal(after(&world, 14), 2);
    world.load = 100; /* it was a burst */
    after(&world, 1);
    world.load = 180;
    assert_int_equal(after(&world, 15), 2);
    assert_int_equal(after(&world, 1), 3);
}

static void a_flood_is_followed_as_nodes_come(void **state)
{
    struct world world = world_init(1);

    (void)state;
    world.load = 1000; /* the one node cannot say how much too much it is */
    assert_int_equal(after(&world, 16), 2);
    assert_int_equal(after(&world, 100), 2); /* no more before those are there */
    come(&world);
    assert_int_equal(after(&world, 15), 2);
    assert_int_equal(after(&world, 1), 4);
    come(&world);
    assert_int_equal(after(&world, 59), 4); /* they need time to take their share */
    assert_int_equal(after(&world, 10), 7);
    come(&world);
    after(&world, 70);
    come(&world);
    assert_int_equal(after(&world, 70), 17);
    come(&world);
    assert_int_equal(after(&world, 200), 17);
    assert_int_equal(world.changes, 5);
}

static void shrinking_waits_for_all_of_the_cool_down(void **state)
{
    struct world world = world_init(5);

    (void)state;
    world.load = 60;
    assert_int_equal(after(&world, 200), 5);
    world.load = 280; /* once more, for a moment */
    assert_int_equal(after(&world, 1), 5);
    world.load = 60;
    assert_int_equal(after(&world, 150), 5);
    world.load = 130; /* three are needed at times */
    after(&world, 1);
    world.load = 60;
    assert_int_equal(after(&world, 149), 5);
    assert_int_equal(after(&world, 1), 3);
    come(&world);
    assert_int_equal(after(&world, 301), 2);
}

static void what_shrinking_causes_does_not_undo_it(void **state)
{
    (void)state;
    for (uint32_t load = 0; load <= 900; load += 7) {
        struct world world = world_init(9);
        world.load = load;
        for (int i = 0; i < 40; i++) {
            after(&world, 100);
            come(&world);
        }
        uint32_t desired = world.autoscale.desired;
        world.changes = 0;
        after(&world, 3600);
        assert_int_equal(world.autoscale.desired, desired);
        assert_int_equal(world.changes, 0);
        assert_true(desired >= 1 && load * 100 <= desired * 6600);
    }
}

static void bounds_hold_at_once(void **state)
{
    struct world world = world_init(3);

    (void)state;
    world.load = 170;
    after(&world, 5);
    configure(&world, "nodes: {min: 4}");
    assert_int_equal(after(&world, 1), 4);
    configure(&world, "nodes: {max: 2}");
    assert_int_equal(after(&world, 1), 2);
    assert_int_equal(after(&world, 3600), 2);
    assert_int_equal(world.changes, 2);
}

static void silence_and_an_evacuated_region_change_nothing(void **state)
{
    struct world world = world_init(3);

    (void)state;
    world.load = 170;
    after(&world, 5);
    world.observation.serving = 0;
    assert_int_equal(after(&world, 3600), 3);
    world.observation.serving = 3;
    world.load = 0;
    world.observation.may_shrink = false;
    assert_int_equal(after(&world, 3600), 3);
    world.observation.may_shrink = true;
    assert_int_equal(after(&world, 301), 1);
}

static void added_nodes_are_not_scaled_down_before_the_cool_down(void **state)
{
    struct world world = world_init(1); /* as a cluster begins */

    (void)state;
    after(&world, 200);
    world.observation.nodes = world.observation.serving = 3;
    assert_int_equal(after(&world, 300), 3);
    assert_int_equal(world.changes, 0);
    assert_int_equal(after(&world, 1), 1); /* spare for all of the cool-down */
    assert_int_equal(world.changes, 1);
    assert_int_equal(after(&world, 600), 1); /* though they are still there */
}

static void a_dead_node_is_not_one_wanted_less(void **state)
{
    struct world world = world_init(3);

    (void)state;
    world.load = 170;
    after(&world, 5);
    world.observation.serving = 2; /* the others are busier, and as many are needed */
    assert_int_equal(after(&world, 3600), 3);
}

static void as_many_are_wanted_as_bring_each_to_the_target(void **state)
{
    struct world world = world_init(3);

    (void)state;
    configure(&world, "nodes: {target: 25%}");
    world.load = 170;
    assert_int_equal(after(&world, 16), 7);
}

static void the_region_says_how_long_the_cool_down_is(void **state)
{
    struct world world = world_init(5);

    (void)state;
    configure(&world, "nodes: {coolDown: 40s}");
    world.load = 60;
    assert_int_equal(after(&world, 40), 5);
    assert_int_equal(after(&world, 1), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_there_is_is_wanted_at_first),
        cmocka_unit_test(growth_takes_seconds_not_one),
        cmocka_unit_test(a_flood_is_followed_as_nodes_come),
        cmocka_unit_test(shrinking_waits_for_all_of_the_cool_down),
        cmocka_unit_test(what_shrinking_causes_does_not_undo_it),
        cmocka_unit_test(bounds_hold_at_once),
        cmocka_unit_test(silence_and_an_evacuated_region_change_nothing),
        cmocka_unit_test(added_nodes_are_not_scaled_down_before_the_cool_down),
        cmocka_unit_test(a_dead_node_is_not_one_wanted_less),
        cmocka_unit_test(as_many_are_wanted_as_bring_each_to_the_target),
        cmocka_unit_test(the_region_says_how_long_the_cool_down_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
