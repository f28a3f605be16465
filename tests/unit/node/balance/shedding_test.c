/* Load shedding on a node of fixed throughput, in simulated time. */
#include "node/balance/shedding.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define TIERS 6

struct scene {
    struct shedding shedding;
    struct rng rng;
    uint64_t now_ms;
    double backlog; /* requests */
    unsigned came[TIERS], served[TIERS];
    double late_ms; /* the most */
};

/* Each tier sends `per_ms` requests; the node does 1 in a millisecond. */
static void run(struct scene *scene, double per_ms, unsigned ms)
{
    double due = 0;
    uint32_t load = 0;

    for (unsigned i = 0; i < TIERS; i++)
        scene->came[i] = scene->served[i] = 0;
    scene->late_ms = 0;
    for (unsigned k = 0; k < ms; k++) {
        scene->now_ms++;
        for (due += per_ms; due >= 1; due--)
            for (unsigned tier = 0; tier < TIERS; tier++) {
                scene->came[tier]++;
                if (!shedding_admits(&scene->shedding, tier, &scene->rng))
                    continue;
                scene->served[tier]++;
                scene->backlog++;
            }
        scene->backlog = scene->backlog < 1 ? 0 : scene->backlog - 1;
        if (scene->backlog > scene->late_ms)
            scene->late_ms = scene->backlog;
        if (scene->backlog / 250 * 100 > load) /* 250 ms are fine */
            load = (uint32_t)(scene->backlog / 250 * 100);
        if (k % SHEDDING_UPDATE_MS == 0) {
            shedding_update(&scene->shedding, load, TIERS, scene->now_ms);
            load = 0;
        }
    }
}

static void the_least_important_go_first_and_no_more_than_must(void **state)
{
    struct scene scene = {.now_ms = 1000};
    unsigned done = 0;
    (void)state;
    rng_init(&scene.rng, 1);

    run(&scene, 0.12, 10000); /* 72 % */
    for (unsigned i = 0; i < TIERS; i++)
        assert_int_equal(scene.served[i], scene.came[i]);

    run(&scene, 0.25, 10000); /* 150 % */
    run(&scene, 0.25, 60000);
    for (unsigned i = 0; i < TIERS; i++)
        done += scene.served[i];
    print_message(
        "served %u %% of what it can, at most %.0f ms late; of tiers %u %u %u %u\n",
        done / 600, scene.late_ms, scene.served[0] * 100 / scene.came[0],
        scene.served[1] * 100 / scene.came[1], scene.served[2] * 100 / scene.came[2],
        scene.served[3] * 100 / scene.came[3]);
    assert_in_range(done, 54000, 61000);
    assert_in_range(scene.served[0], 0, scene.came[0] / 5);
    for (unsigned i = 3; i < TIERS; i++)
        assert_in_range(scene.served[i], scene.came[i] / 1000 * 999, scene.came[i]);
    assert_in_range(scene.late_ms, 0, 600);
}

static void a_moment_without_the_processor_costs_the_two_lowest_at_most(void **state)
{
    struct shedding shedding = {.updated_ms = 0};
    struct rng rng;
    (void)state;
    rng_init(&rng, 1);

    shedding_update(&shedding, 5000, TIERS, 10000);
    assert_false(shedding_admits(&shedding, 0, &rng));
    assert_true(shedding_admits(&shedding, 3, &rng));
    shedding_update(&shedding, 0, TIERS, 10100);
    assert_true(shedding_admits(&shedding, 0, &rng));
}

static void after_a_quiet_time_all_are_served_again(void **state)
{
    struct shedding shedding = {.updated_ms = 0};
    struct rng rng;
    (void)state;
    rng_init(&rng, 1);

    for (uint64_t ms = 100; ms <= 5000; ms += 100)
        shedding_update(&shedding, 1000, TIERS, ms);
    assert_int_equal(shedding.level, TIERS * SHEDDING_STEPS);
    assert_false(shedding_admits(&shedding, TIERS - 1, &rng));
    shedding_update(&shedding, 100, TIERS, 6000); /* just fine: it holds */
    assert_int_equal(shedding.level, TIERS * SHEDDING_STEPS);
    shedding_update(&shedding, 0, TIERS, 60000);
    assert_true(shedding_admits(&shedding, 0, &rng));
}

static void a_known_excess_is_taken_from_the_least_important(void **state)
{
    struct shedding_ration ration = {.excess = 2500};
    unsigned served[TIERS] = {0};
    struct rng rng;
    (void)state;
    rng_init(&rng, 1);

    for (unsigned i = 0; i < 10000 * TIERS; i++)
        served[i % TIERS] += shedding_ration_admits(&ration, i % TIERS, &rng);
    assert_in_range(served[0], 0, 10);
    assert_in_range(served[1], 4700, 5300);
    assert_int_equal(served[2], 10000);
    ration.excess = 10000;
    assert_true(shedding_ration_admits(&ration, TIERS - 1, &rng));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_least_important_go_first_and_no_more_than_must),
        cmocka_unit_test(a_moment_without_the_processor_costs_the_two_lowest_at_most),
        cmocka_unit_test(after_a_quiet_time_all_are_served_again),
        cmocka_unit_test(a_known_excess_is_taken_from_the_least_important),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
