/* Endpoint selection: power of two choices, weights, locality and health state. Also
 * retry budgets. */
#include "node/balance/balance.h"

#include "base/hash.h"
#include "node/balance/bulkhead.h"
#include "node/balance/retry_budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT  4
#define DRAWS  20000
#define SECOND UINT64_C(1000000)
#define DECAY  10000u

struct scene {
    struct arena arena;
    struct health_state *health_state;
    struct health_slot *slots[COUNT];
    struct balance_input inputs[COUNT];
    struct balance_set set;
    struct endpoint_live lives[COUNT];
    struct endpoint_live *live[COUNT];
    struct rng rng;
    struct balance_request call;
    unsigned hits[COUNT];
};

static void scene_start(struct scene *scene, enum balance method)
{
    char key[16];

    *scene = (struct scene){.health_state = health_state_new()};
    arena_init(&scene->arena, 0, 0);
    rng_init(&scene->rng, 42);
    for (int i = 0; i < COUNT; i++) {
        snprintf(key, sizeof key, "s/%d", i);
        scene->slots[i] = health_slot_ref(scene->health_state, slice_from_string(key));
        scene->inputs[i] = (struct balance_input){scene->slots[i], 1, 0,
                                                  hash_stable(slice_from_string(key)), 0};
        scene->live[i] = &scene->lives[i];
    }
    scene->call = (struct balance_request){.set = &scene->set,
                                           .method = method,
                                           .live = scene->live,
                                           .decay_ms = DECAY,
                                           .rng = &scene->rng};
}

static void build(struct scene *scene)
{
    assert_true(balance_set_build(&scene->arena, scene->inputs, COUNT, true, &scene->set));
}

static void draw_many(struct scene *scene)
{
    memset(scene->hits, 0, sizeof scene->hits);
    for (int i = 0; i < DRAWS; i++) {
        uint32_t index = balance_pick(&scene->call);
        assert_true(index < COUNT);
        scene->hits[index]++;
    }
}

static void assert_share(const struct scene *scene, int index, unsigned percent)
{
    unsigned wanted = DRAWS / 100 * percent, slack = DRAWS / 100 * 2;
    if (scene->hits[index] + slack < wanted || scene->hits[index] > wanted + slack)
        print_error("endpoint %d: %u of %d draws, not %u %%\n", index, scene->hits[index],
                    DRAWS, percent);
    assert_in_range(scene->hits[index], wanted > slack ? wanted - slack : 0,
                    wanted + slack);
}

static void scene_end(struct scene *scene)
{
    for (int i = 0; i < COUNT; i++)
        health_slot_unref(scene->health_state, scene->slots[i]);
    health_state_free(scene->health_state);
    arena_deinit(&scene->arena);
}

static void fail_times(struct scene *scene, int index, unsigned count, uint64_t now_us)
{
    for (unsigned i = 0; i < count; i++)
        endpoint_live_fail(&scene->lives[index], now_us, DECAY);
}

static void draws_follow_the_weights(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_RANDOM);
    scene.inputs[0].weight = 6;
    scene.inputs[1].weight = 3;
    scene.inputs[2].weight = 1;
    scene.inputs[3].weight = 0;
    build(&scene);
    draw_many(&scene);
    assert_share(&scene, 0, 60);
    assert_share(&scene, 1, 30);
    assert_share(&scene, 2, 10);
    assert_int_equal(scene.hits[3], 0);
    assert_int_equal(balance_available(&scene.set), 3);
    scene_end(&scene);
}

static void weights_count_where_cost_does(void **state)
{
    static const enum balance methods[] = {BALANCE_P2C_EWMA, BALANCE_LEAST_REQUEST};
    (void)state;

    for (unsigned m = 0; m < 2; m++) {
        struct scene scene;
        scene_start(&scene, methods[m]);
        scene.inputs[0].weight = 90;
        scene.inputs[1].weight = 10;
        scene.inputs[2].weight = scene.inputs[3].weight = 0;
        build(&scene);
        draw_many(&scene); /* nothing is known yet */
        assert_share(&scene, 1, 10);
        for (int i = 0; i < 2; i++) {
            endpoint_live_begin(&scene.lives[i]);
            endpoint_live_end(&scene.lives[i], SECOND, 2000, DECAY);
        }
        /* Fewer requests or fewer latency peaks do not make an endpoint look faster. */
        endpoint_live_begin(&scene.lives[0]);
        endpoint_live_end(&scene.lives[0], 9 * SECOND, 3500, DECAY);
        scene.call.now_us = 9 * SECOND;
        draw_many(&scene);
        assert_share(&scene, 1, 10);
        scene.lives[0].in_flight = 9; /* each has what is its due */
        scene.lives[1].in_flight = 1;
        draw_many(&scene);
        assert_share(&scene, 1, 10);
        scene.lives[1].in_flight = 20; /* it is late with its answers */
        draw_many(&scene);
        assert_in_range(scene.hits[1], 0, DRAWS / 100 * 4);
        scene_end(&scene);
    }
}

static void a_heavy_one_that_is_slow_is_left_alone_too(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    scene.inputs[0].weight = 3;
    build(&scene);
    for (int i = 0; i < COUNT; i++) {
        endpoint_live_begin(&scene.lives[i]);
        endpoint_live_end(&scene.lives[i], SECOND, i == 0 ? 400000 : 2000, DECAY);
    }
    scene.call.now_us = SECOND;
    draw_many(&scene);
    assert_in_range(scene.hits[0], 0, DRAWS / 100 * 2);
    scene.call.now_us = 91 * SECOND;
    draw_many(&scene);
    assert_share(&scene, 0, 50);
    scene_end(&scene);
}

static void a_heavy_one_that_failed_costs_hardly_a_request(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    scene.inputs[0].weight = 90;
    scene.inputs[1].weight = 10;
    scene.inputs[2].weight = scene.inputs[3].weight = 0;
    build(&scene);
    fail_times(&scene, 0, 6, SECOND);
    endpoint_live_begin(&scene.lives[1]);
    endpoint_live_end(&scene.lives[1], SECOND, 2000, DECAY);
    scene.call.now_us = SECOND;
    draw_many(&scene);
    assert_in_range(scene.hits[0], 0, DRAWS / 1000);
    scene_end(&scene);
}

static void turns_follow_the_weights_smoothly(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_ROUND_ROBIN);
    scene.inputs[0].weight = 5;
    scene.inputs[3].weight = 0;
    build(&scene);
    static const uint32_t wanted[] = {0, 0, 1, 0, 2, 0, 0};
    for (int round = 0; round < 3; round++)
        for (unsigned i = 0; i < 7; i++)
            assert_int_equal(balance_pick(&scene.call), wanted[i]);
    scene_end(&scene);
}

static void the_slow_one_is_left_alone_and_asked_again_later(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    for (int i = 0; i < COUNT; i++) {
        endpoint_live_begin(&scene.lives[i]);
        endpoint_live_end(&scene.lives[i], SECOND, i == 2 ? 200000 : 2000, DECAY);
    }
    scene.call.now_us = SECOND;
    draw_many(&scene);
    assert_int_equal(scene.hits[2], 0);

    /* Its average decays while the others' stays fresh. */
    uint64_t later = 61 * SECOND;
    for (int i = 0; i < COUNT; i++)
        if (i != 2) {
            endpoint_live_begin(&scene.lives[i]);
            endpoint_live_end(&scene.lives[i], later, 2000, DECAY);
        }
    scene.call.now_us = later;
    draw_many(&scene);
    assert_true(scene.hits[2] > 0);
    scene_end(&scene);
}

static void a_fast_failure_is_no_fast_endpoint(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    for (int i = 0; i < COUNT; i++) {
        endpoint_live_begin(&scene.lives[i]);
        if (i == 0)
            fail_times(&scene, i, 8, SECOND);
        else
            endpoint_live_end(&scene.lives[i], SECOND, 5000, DECAY);
    }
    scene.call.now_us = SECOND;
    draw_many(&scene);
    assert_int_equal(scene.hits[0], 0);
    scene_end(&scene);
}

/* Sends 200 requests a second. Errors come at once, and other responses after 30 ms. */
static void run_with_errors(struct scene *scene, const unsigned percent[COUNT])
{
    enum { STEP_US = 5000, STEPS = 6 };
    struct endpoint_live *in_flight[STEPS] = {0};

    build(scene);
    for (unsigned i = 0; i < DRAWS; i++) {
        const uint64_t now_us = scene->call.now_us = SECOND + i * STEP_US;
        if (in_flight[i % STEPS] != NULL)
            endpoint_live_end(in_flight[i % STEPS], now_us, STEPS * STEP_US, DECAY);
        const uint32_t index = balance_pick(&scene->call);
        scene->hits[index]++;
        endpoint_live_begin(in_flight[i % STEPS] = &scene->lives[index]);
        if (rng_below(&scene->rng, 100) < percent[index]) {
            endpoint_live_fail(&scene->lives[index], now_us, DECAY);
            in_flight[i % STEPS] = NULL;
        }
    }
}

static void errors_cost_traffic_unless_all_endpoints_have_them(void **state)
{
    static const struct {
        unsigned percent[COUNT];
        unsigned least, most; /* of the first endpoint, in 1/1000 of the requests */
    } cases[] = {{{100, 0, 0, 0}, 0, 5},          {{100, 100, 100, 0}, 0, 5},
                 {{50, 0, 0, 0}, 0, 150},         {{10, 0, 0, 0}, 100, 245},
                 {{100, 30, 30, 30}, 0, 50},      {{30, 30, 30, 30}, 200, 300},
                 {{100, 100, 100, 100}, 230, 270}};
    (void)state;

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0] * 3; i++) {
        struct scene scene;
        scene_start(&scene, i % 3 == 0 ? BALANCE_LEAST_REQUEST : BALANCE_P2C_EWMA);
        for (int k = 0; k < COUNT && i % 3 == 2; k++) /* nearly equal: picked by merit */
            scene.inputs[k].weight = 100 + (k == 1);
        run_with_errors(&scene, cases[i / 3].percent);
        assert_in_range(scene.hits[0], cases[i / 3].least * DRAWS / 1000,
                        cases[i / 3].most * DRAWS / 1000);
        if (cases[i / 3].percent[0] == 100)
            assert_false(scene.lives[0].has_sample);
        scene_end(&scene);
    }
}

/* The same with 4xx in place of the errors, and a random key for each request. */
static void run_with_4xx(struct scene *scene, const unsigned percent[COUNT])
{
    enum { STEP_US = 5000, STEPS = 24 };
    struct endpoint_live *in_flight[STEPS] = {0};

    build(scene);
    scene->call.has_key = true;
    scene->call.bound = 12500;
    for (unsigned i = 0; i < DRAWS; i++) {
        const uint64_t now_us = scene->call.now_us = SECOND + i * STEP_US;
        struct endpoint_live **slot = &in_flight[i % STEPS];
        if (*slot != NULL) {
            endpoint_live_note_status(*slot, false);
            endpoint_live_end(*slot, now_us, STEPS * STEP_US, DECAY);
        }
        scene->call.key = rng_next(&scene->rng);
        const uint32_t index = balance_pick(&scene->call);
        scene->hits[index]++;
        endpoint_live_begin(*slot = &scene->lives[index]);
        if (rng_below(&scene->rng, 100) < percent[index]) {
            endpoint_live_note_status(*slot, true);
            endpoint_live_end(*slot, now_us, 100, DECAY);
            *slot = NULL;
        }
    }
}

static void fast_4xx_attract_no_traffic(void **state)
{
    static const enum balance methods[] = {BALANCE_P2C_EWMA, BALANCE_LEAST_REQUEST,
                                           BALANCE_HASH};
    static const struct {
        unsigned percent[COUNT];
        unsigned least, most; /* of the first endpoint, in % of the requests */
    } cases[] = {{{100, 0, 0, 0}, 0, 30},    {{70, 0, 0, 0}, 0, 30},
                 {{100, 30, 30, 30}, 0, 30}, {{100, 100, 0, 0}, 0, 30},
                 {{30, 30, 30, 30}, 20, 30}, {{100, 100, 100, 100}, 20, 30}};
    (void)state;

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0] * 6; i++) {
        struct scene scene;
        scene_start(&scene, methods[i % 3]);
        for (int k = 0; k < COUNT && i % 6 >= 3; k++) /* nearly equal: picked by merit */
            scene.inputs[k].weight = 100 + (k == 1);
        run_with_4xx(&scene, cases[i / 6].percent);
        assert_in_range(scene.hits[0], cases[i / 6].least * DRAWS / 100,
                        cases[i / 6].most * DRAWS / 100);
        scene_end(&scene);
    }
}

static void common_4xx_leave_a_slow_endpoint_avoided(void **state)
{
    struct scene scene;
    (void)state;

    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    for (unsigned i = 0; i < 100 * COUNT; i++) {
        endpoint_live_note_status(&scene.lives[i % COUNT], i / COUNT % 2 == 0);
        endpoint_live_end(&scene.lives[i % COUNT], SECOND, i % COUNT == 0 ? SECOND : 1000,
                          DECAY);
    }
    scene.call.now_us = SECOND;
    draw_many(&scene);
    assert_int_equal(scene.hits[0], 0);
    scene_end(&scene);
}

static void every_method_avoids_a_suspected_endpoint(void **state)
{
    (void)state;
    for (int method = 0; method <= BALANCE_HASH; method++) {
        struct suspicion refusing = {0}, hung = {0};
        struct scene scene;
        scene_start(&scene, (enum balance)method);
        build(&scene);
        suspicion_refused(scene.lives[0].suspicion = &refusing, 0, 9000);
        suspicion_suspect(scene.lives[1].suspicion = &hung, 0, 0);
        scene.call.avoid = BALANCE_AVOID_HUNG;
        scene.call.now_us = 1999000; /* a sticky session waits out a pause */
        scene.call.sticky = 2;
        assert_int_equal(balance_pick(&scene.call), 1);
        scene.call.now_us = 2000000;
        scene.call.has_key = true;
        for (unsigned i = 0; i < 300; i++) {
            scene.call.key = i;
            scene.call.sticky = i % 3;
            assert_in_range(balance_pick(&scene.call), 2, 3);
        }
        scene_end(&scene);
    }
}

static void a_region_in_panic_takes_no_spill(void **state)
{
    struct scene scene;
    (void)state;

    scene_start(&scene, BALANCE_RANDOM);
    scene.inputs[1].rank = scene.inputs[2].rank = scene.inputs[3].rank = BALANCE_REMOTE;
    build(&scene);
    scene.call.only_remote = true;
    scene.call.panic_below = 5000;
    health_slot_set(scene.slots[1], HEALTH_STATE_DOWN);
    assert_in_range(balance_pick(&scene.call), 2, 3);
    health_slot_set(scene.slots[2], HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&scene.call), BALANCE_NONE);
    scene_end(&scene);
}

static void calls_under_way_count(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_LEAST_REQUEST);
    build(&scene);
    for (int i = 0; i < 3; i++)
        endpoint_live_begin(&scene.lives[1]);
    draw_many(&scene);
    assert_int_equal(scene.hits[1], 0);
    endpoint_live_drop(&scene.lives[1]);
    assert_int_equal(scene.lives[1].in_flight, 2);

    scene.call.method = BALANCE_P2C_EWMA; /* nothing sampled yet: the same */
    draw_many(&scene);
    assert_int_equal(scene.hits[1], 0);
    scene.call.in_flight_max = 2;
    scene.call.method = BALANCE_RANDOM;
    draw_many(&scene);
    assert_int_equal(scene.hits[1], 0);
    scene_end(&scene);
}

static void an_unknown_endpoint_does_not_get_everything(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    for (int i = 0; i < COUNT; i++) { /* all calls stay under way */
        uint32_t index = balance_pick(&scene.call);
        endpoint_live_begin(&scene.lives[index]);
    }
    for (int i = 0; i < COUNT; i++)
        assert_true(scene.lives[i].in_flight <= 2);
    scene_end(&scene);
}

static void no_endpoint_is_tried_twice_and_the_health_state_is_obeyed(void **state)
{
    (void)state;
    static const enum balance methods[] = {BALANCE_P2C_EWMA, BALANCE_ROUND_ROBIN,
                                           BALANCE_LEAST_REQUEST, BALANCE_RANDOM,
                                           BALANCE_HASH};
    for (unsigned m = 0; m < sizeof methods / sizeof methods[0]; m++) {
        struct scene scene;
        uint32_t tried[COUNT];
        scene_start(&scene, methods[m]);
        build(&scene);
        health_slot_set(scene.slots[1], HEALTH_STATE_DOWN);
        health_slot_set(scene.slots[2], HEALTH_STATE_DRAINING);
        scene.call.tried = tried;
        tried[0] = balance_pick(&scene.call);
        scene.call.tried_count = 1;
        tried[1] = balance_pick(&scene.call);
        scene.call.tried_count = 2;
        assert_true(tried[0] + tried[1] == 3 && (tried[0] == 0 || tried[0] == 3));
        assert_int_equal(balance_pick(&scene.call), BALANCE_NONE);
        assert_int_equal(balance_available(&scene.set), 2);
        assert_true(balance_has_untried(&scene.set, tried, 1));
        assert_false(balance_has_untried(&scene.set, tried, 2));
        scene_end(&scene);
    }
}

static void the_near_ones_are_used_while_any_is_up(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    scene.inputs[0].rank = 7;
    scene.inputs[1].rank = 1;
    scene.inputs[2].rank = 1;
    scene.inputs[3].rank = UINT32_MAX; /* strict: never */
    build(&scene);
    draw_many(&scene);
    assert_share(&scene, 1, 50);
    assert_share(&scene, 2, 50);
    health_slot_set(scene.slots[1], HEALTH_STATE_DOWN);
    draw_many(&scene);
    assert_share(&scene, 2, 100);
    health_slot_set(scene.slots[2], HEALTH_STATE_DOWN);
    draw_many(&scene);
    assert_share(&scene, 0, 100);
    health_slot_set(scene.slots[0], HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&scene.call), BALANCE_NONE);
    scene_end(&scene);
}

static void an_empty_set_gives_none(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    assert_true(balance_set_build(&scene.arena, NULL, 0, true, &scene.set));
    assert_int_equal(balance_pick(&scene.call), BALANCE_NONE);
    scene_end(&scene);
}

/* ---- hash ---- */

static uint32_t pick_key(struct scene *scene, unsigned number)
{
    char text[24];
    snprintf(text, sizeof text, "user-%u", number);
    scene->call.has_key = true;
    scene->call.key = hash_stable(slice_from_string(text));
    return balance_pick(&scene->call);
}

static void a_key_stays_and_keys_spread_by_weight(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_HASH);
    scene.inputs[0].weight = 2;
    build(&scene);
    for (unsigned i = 0; i < DRAWS; i++) {
        uint32_t index = pick_key(&scene, i);
        assert_int_equal(pick_key(&scene, i), index);
        scene.hits[index]++;
    }
    /* Within a fifth of 40, 20, 20, 20 %: 160 points spread by about 8 %. */
    for (int i = 0; i < COUNT; i++) {
        unsigned wanted = DRAWS / 5 * scene.inputs[i].weight;
        assert_in_range(scene.hits[i], wanted - wanted / 5, wanted + wanted / 5);
    }
    scene_end(&scene);
}

static void an_endpoint_that_goes_down_moves_only_its_own_keys(void **state)
{
    (void)state;
    struct scene scene;
    uint32_t before[1000];
    unsigned moved_to[COUNT] = {0};
    scene_start(&scene, BALANCE_HASH);
    build(&scene);
    for (unsigned i = 0; i < 1000; i++)
        before[i] = pick_key(&scene, i);
    health_slot_set(scene.slots[2], HEALTH_STATE_DOWN);
    for (unsigned i = 0; i < 1000; i++) {
        uint32_t index = pick_key(&scene, i);
        assert_int_not_equal(index, 2);
        if (before[i] == 2)
            moved_to[index]++;
        else
            assert_int_equal(index, before[i]);
    }
    assert_true(moved_to[0] > 20 && moved_to[1] > 20 && moved_to[3] > 20);
    health_slot_set(scene.slots[2], HEALTH_STATE_UP);
    for (unsigned i = 0; i < 1000; i++)
        assert_int_equal(pick_key(&scene, i), before[i]);
    scene_end(&scene);
}

/* A new one among many takes its part from all of them, and nothing moves else. */
static void a_new_endpoint_takes_only_its_share_of_the_keys(void **state)
{
    (void)state;
    enum { MANY = 20 };
    struct arena arena;
    struct balance_input inputs[MANY];
    struct balance_set small, large;
    struct rng rng;
    unsigned moved = 0;
    arena_init(&arena, 0, 0);
    rng_init(&rng, 7);
    for (uint32_t i = 0; i < MANY; i++)
        inputs[i] = (struct balance_input){.weight = 1, .id = rng_next(&rng)};
    assert_true(balance_set_build(&arena, inputs, MANY - 1, true, &small));
    assert_true(balance_set_build(&arena, inputs, MANY, true, &large));
    struct balance_request call = {.method = BALANCE_HASH, .has_key = true, .rng = &rng};
    for (unsigned i = 0; i < DRAWS; i++) {
        call.key = rng_next(&rng);
        call.set = &small;
        uint32_t before = balance_pick(&call);
        call.set = &large;
        uint32_t after = balance_pick(&call);
        if (after != before) {
            assert_int_equal(after, MANY - 1);
            moved++;
        }
    }
    assert_in_range(moved, DRAWS / MANY * 7 / 10, DRAWS / MANY * 13 / 10);
    arena_deinit(&arena);
}

static void one_hot_key_is_shared_within_the_bound(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_HASH);
    build(&scene);
    scene.call.bound = 12500;
    for (unsigned calls = 1; calls <= 400; calls++) {
        endpoint_live_begin(&scene.lives[pick_key(&scene, 1)]);
        unsigned most = (125 * calls + 399) / 400; /* ceil(1.25 x calls / 4) */
        for (int i = 0; i < COUNT; i++)
            assert_true(scene.lives[i].in_flight <= most);
    }
    /* One at a time it never leaves its place. */
    memset(scene.lives, 0, sizeof scene.lives);
    uint32_t home = pick_key(&scene, 1);
    for (int i = 0; i < 100; i++)
        assert_int_equal(pick_key(&scene, 1), home);
    scene_end(&scene);
}

static void the_bound_goes_by_weight(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_HASH);
    scene.inputs[0].weight = 5;
    build(&scene);
    scene.call.bound = 11000;
    for (unsigned i = 0; i < 800; i++)
        endpoint_live_begin(&scene.lives[pick_key(&scene, i % 3)]);
    assert_in_range(scene.lives[0].in_flight, 500 * 8 / 10, 551);
    for (int i = 1; i < COUNT; i++)
        assert_true(scene.lives[i].in_flight <= 111);
    scene_end(&scene);
}

static void without_a_key_the_cheapest_of_two_is_taken(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_HASH);
    build(&scene);
    for (int i = 0; i < 3; i++)
        endpoint_live_begin(&scene.lives[1]);
    draw_many(&scene);
    assert_int_equal(scene.hits[1], 0);
    assert_share(&scene, 0, 33);
    scene_end(&scene);
}

/* ---- sticky ---- */

static void the_cookie_wins_while_its_endpoint_can(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_RANDOM);
    scene.inputs[3].rank = 5; /* far away all the same */
    build(&scene);
    scene.call.sticky = 1 + balance_set_find(&scene.set, scene.inputs[3].id);
    draw_many(&scene);
    assert_share(&scene, 3, 100);
    health_slot_set(scene.slots[3], HEALTH_STATE_DOWN);
    draw_many(&scene);
    assert_share(&scene, 0, 33);
    assert_int_equal(balance_set_find(&scene.set, 12345), BALANCE_NONE);
    scene.inputs[3].weight = 0; /* no new requests: nor those */
    build(&scene);
    assert_int_equal(balance_set_find(&scene.set, scene.inputs[3].id), BALANCE_NONE);
    scene_end(&scene);
}

/* ---- slow start ---- */

static void a_new_endpoint_gets_its_share_in_a_straight_line(void **state)
{
    (void)state;
    static const enum balance methods[] = {BALANCE_RANDOM, BALANCE_ROUND_ROBIN};
    for (unsigned m = 0; m < 2; m++) {
        struct scene scene;
        scene_start(&scene, methods[m]);
        build(&scene);
        scene.call.slow_for_ms = 30000;
        scene.call.slow_from = 1000;
        scene.lives[0].since_us = 100 * SECOND;
        static const struct {
            unsigned after_s, share; /* of 3 full ones and itself, in percent */
        } steps[] = {{0, 3}, {3, 3}, {15, 14}, {30, 25}, {1000, 25}};
        for (unsigned i = 0; i < sizeof steps / sizeof steps[0]; i++) {
            scene.call.now_us = (100 + steps[i].after_s) * SECOND;
            draw_many(&scene);
            assert_share(&scene, 0, steps[i].share);
        }
        scene_end(&scene);
    }
}

/* One endpoint is joined by another, as fast, and 32 calls are under way all the time. */
static void a_new_endpoint_starts_slowly_though_it_is_the_idlest(void **state)
{
    (void)state;
    static const enum balance methods[] = {BALANCE_P2C_EWMA, BALANCE_LEAST_REQUEST};
    for (unsigned m = 0; m < 4; m++) {
        struct scene scene;
        uint32_t under_way[32];
        scene_start(&scene, methods[m % 2]);
        scene.inputs[0].weight = 1000;
        scene.inputs[1].weight = m < 2 ? 1000 : 999;
        scene.inputs[2].weight = scene.inputs[3].weight = 0;
        build(&scene);
        scene.call.slow_for_ms = 30000;
        scene.call.slow_from = 1000;
        scene.lives[0].since_us = scene.call.now_us = SECOND;
        for (unsigned i = 0; i < DRAWS; i++) {
            uint32_t *index = &under_way[i % 32];
            if (i >= 32)
                endpoint_live_end(&scene.lives[*index], SECOND, 1000, DECAY);
            *index = balance_pick(&scene.call);
            endpoint_live_begin(&scene.lives[*index]);
            scene.hits[*index]++;
        }
        /* A tenth of the other's is 9 %. */
        assert_in_range(scene.hits[0], DRAWS / 100 * 5, DRAWS / 100 * 12);
        scene_end(&scene);
    }
}

static void slow_start_applies_to_an_endpoint_that_comes_back_up(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_RANDOM);
    build(&scene);
    scene.call.slow_for_ms = 30000;
    scene.call.slow_from = 1000;
    scene.call.now_us = 10 * SECOND;
    health_slot_set(scene.slots[0], HEALTH_STATE_DOWN);
    draw_many(&scene);
    assert_int_equal(scene.hits[0], 0);
    health_slot_set(scene.slots[0], HEALTH_STATE_UP);
    scene.call.now_us = 20 * SECOND;
    draw_many(&scene);
    assert_share(&scene, 0, 3);
    scene.call.now_us = 50 * SECOND;
    draw_many(&scene);
    assert_share(&scene, 0, 25);
    scene_end(&scene);
}

static void the_only_endpoint_gets_all_requests_during_slow_start(void **state)
{
    (void)state;
    struct scene scene;
    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    scene.call.slow_for_ms = 30000; /* and from 0 % */
    scene.lives[0].since_us = scene.call.now_us = SECOND;
    for (int i = 1; i < COUNT; i++)
        health_slot_set(scene.slots[i], HEALTH_STATE_DOWN);
    draw_many(&scene);
    assert_share(&scene, 0, 100);
    scene_end(&scene);
}

/* ---- p2c ---- */

/* Four servers, one five times as slow, a closed loop of 16 callers: it gets what it
 * can bear, and no call waits long behind it. */
static void a_recovering_endpoint_gets_a_fraction_of_its_normal_share(void **state)
{
    static const enum balance methods[] = {BALANCE_P2C_EWMA, BALANCE_LEAST_REQUEST,
                                           BALANCE_ROUND_ROBIN, BALANCE_RANDOM};
    (void)state;
    for (unsigned i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        struct scene scene;
        scene_start(&scene, methods[i]);
        build(&scene);
        health_slot_publish(scene.slots[3], &(struct health_decision){.share = 2000});
        draw_many(&scene);
        assert_share(&scene, 3, 5); /* a fifth of a quarter */
        assert_share(&scene, 0, 32);
        /* A recovering endpoint is better than none. */
        for (int k = 0; k < 3; k++)
            health_slot_set(scene.slots[k], HEALTH_STATE_DOWN);
        assert_int_equal(balance_pick(&scene.call), 3);
        scene_end(&scene);
    }
}

static void of_keys_the_same_stay_away_while_an_endpoint_recovers(void **state)
{
    struct scene scene;
    (void)state;

    scene_start(&scene, BALANCE_HASH);
    build(&scene);
    scene.call.has_key = true;
    unsigned owned = 0, kept = 0;
    for (uint64_t key = 1; key <= 4000; key++) {
        scene.call.key = hash_stable(slice_of((const char *)&key, sizeof key));
        health_slot_set(scene.slots[3], HEALTH_STATE_UP);
        bool is_its = balance_pick(&scene.call) == 3;
        health_slot_publish(scene.slots[3], &(struct health_decision){.share = 2500});
        uint32_t now = balance_pick(&scene.call);
        assert_int_equal(balance_pick(&scene.call), now);
        assert_true(is_its || now != 3);
        owned += is_its;
        kept += now == 3;
    }
    assert_in_range(kept, owned / 5, owned / 3);
    scene_end(&scene);
}

static void a_set_that_is_drained_is_not_down(void **state)
{
    struct scene scene;
    (void)state;

    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    health_slot_set(scene.slots[0], HEALTH_STATE_DOWN);
    assert_false(balance_is_down(&scene.set));
    for (uint32_t i = 1; i < scene.set.member_count; i++)
        health_slot_set(scene.slots[i], HEALTH_STATE_DRAINING);
    assert_true(balance_is_down(&scene.set));
    health_slot_set(scene.slots[0], HEALTH_STATE_DRAINING);
    assert_false(balance_is_down(&scene.set));
    scene_end(&scene);
}

static void in_a_panic_other_regions_are_asked_or_those_that_are_down(void **state)
{
    struct scene scene;
    (void)state;

    scene_start(&scene, BALANCE_P2C_EWMA);
    scene.inputs[3].rank = BALANCE_REMOTE;
    build(&scene);
    health_slot_set(scene.slots[0], HEALTH_STATE_DOWN);
    health_slot_set(scene.slots[1], HEALTH_STATE_DRAINING);
    scene.call.only_remote = true;
    assert_int_equal(balance_pick(&scene.call), 3);
    health_slot_set(scene.slots[3], HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&scene.call), BALANCE_NONE);
    scene.call.only_remote = false;
    assert_int_equal(balance_pick(&scene.call), 2);
    scene.call.takes_down = true;
    draw_many(&scene);
    assert_share(&scene, 0, 50);
    assert_int_equal(scene.hits[1], 0);
    scene_end(&scene);
}

static void what_is_left_nearby_is_not_buried(void **state)
{
    struct spill spill = {0};
    struct scene scene;
    (void)state;

    scene_start(&scene, BALANCE_RANDOM);
    scene.inputs[2].rank = scene.inputs[3].rank = BALANCE_REMOTE;
    build(&scene);
    scene.call.spill = &spill;
    scene.call.spill_factor = 14000;
    scene.call.now_us = 1;
    draw_many(&scene);
    assert_share(&scene, 0, 50);
    assert_int_equal(scene.hits[3], 0);
    health_slot_set(scene.slots[0], HEALTH_STATE_DOWN); /* half: 70 % stay */
    scene.call.now_us += 100000;
    draw_many(&scene);
    assert_share(&scene, 1, 70);
    assert_share(&scene, 2, 15);
    health_slot_set(scene.slots[2], HEALTH_STATE_DOWN); /* no endpoint elsewhere: all
                                                         * stay */
    health_slot_set(scene.slots[3], HEALTH_STATE_DOWN);
    scene.call.now_us += 100000;
    draw_many(&scene);
    assert_share(&scene, 1, 100);
    scene_end(&scene);
}

static void load_follows_speed(void **state)
{
    (void)state;
    enum { CALLERS = 16 };
    struct scene scene;
    struct {
        uint64_t done_us, began_us;
        uint32_t index;
    } calls[CALLERS] = {{0}};
    scene_start(&scene, BALANCE_P2C_EWMA);
    build(&scene);
    for (int i = 0; i < CALLERS; i++)
        calls[i].index = BALANCE_NONE;
    for (int n = 0; n < DRAWS; n++) {
        int next = 0;
        for (int i = 1; i < CALLERS; i++)
            if (calls[i].done_us < calls[next].done_us)
                next = i;
        uint64_t now_us = calls[next].done_us;
        if (calls[next].index != BALANCE_NONE)
            endpoint_live_end(&scene.lives[calls[next].index], now_us,
                              now_us - calls[next].began_us, DECAY);
        scene.call.now_us = now_us;
        uint32_t index = balance_pick(&scene.call);
        endpoint_live_begin(&scene.lives[index]);
        scene.hits[index]++;
        calls[next].index = index;
        calls[next].began_us = now_us;
        /* The work of all that are there is shared: time grows with their number. */
        uint64_t each_us = index == 3 ? 5000 : 1000;
        calls[next].done_us =
            now_us + each_us * scene.lives[index].in_flight + rng_below(&scene.rng, 200);
    }
    assert_true(scene.hits[3] > 0);
    assert_true(scene.hits[3] < DRAWS / 10); /* its even part would be a quarter */
    scene_end(&scene);
}

/* ---- bulkheads ---- */

static void a_bulkhead_has_places_and_a_queue(void **state)
{
    (void)state;
    struct bulkhead_node node = {0};
    struct bulkhead bulkhead = {.node = &node};
    struct bulkhead_limits limits = {.in_flight = 2, .queue = 1, .wait_ms = 100};

    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_QUEUED);
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_FULL);
    assert_false(bulkhead_advance(&bulkhead, &limits));
    bulkhead_leave(&bulkhead);
    /* The free slot is reserved for a queued request. */
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_FULL);
    assert_true(bulkhead_advance(&bulkhead, &limits));
    assert_false(bulkhead_advance(&bulkhead, &limits));
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_QUEUED);
    bulkhead_give_up(&bulkhead);
    /* The limit is lowered: no request enters until two have left. */
    limits.in_flight = 1;
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_QUEUED);
    bulkhead_leave(&bulkhead);
    assert_false(bulkhead_advance(&bulkhead, &limits));
    bulkhead_leave(&bulkhead);
    assert_true(bulkhead_advance(&bulkhead, &limits));
    bulkhead_leave(&bulkhead);
    assert_int_equal(bulkhead.in_flight + bulkhead.queued, 0);
    /* Without a wait time, a request is rejected instead of queued. */
    limits.wait_ms = 0;
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_FULL);
    limits.in_flight = 0;
    assert_int_equal(bulkhead_enter(&bulkhead, &limits), BULKHEAD_ENTERED);
}

static void places_of_a_node_are_those_of_all_its_workers(void **state)
{
    (void)state;
    struct bulkhead_node node = {0};
    struct bulkhead one = {.node = &node}, other = {.node = &node};
    struct bulkhead_limits limits = {.in_flight = 1};

    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&other, &limits), BULKHEAD_FULL);
    bulkhead_leave(&one);
    assert_int_equal(bulkhead_enter(&other, &limits), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_FULL);
    bulkhead_leave(&other);
    assert_false(one.has_news || other.has_news);
    /* Those that came without a limit count as soon as there is one. */
    assert_int_equal(bulkhead_enter(&one, &(struct bulkhead_limits){0}), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_FULL);
    assert_int_equal(bulkhead_enter(&other, &limits), BULKHEAD_FULL);
    bulkhead_deinit(&one);
    assert_int_equal(bulkhead_enter(&other, &limits), BULKHEAD_ENTERED);
    bulkhead_deinit(&other);
    assert_int_equal(node.in_flight + node.lines, 0);
}

static bool took_news(struct bulkhead *bulkhead)
{
    bool had_news = bulkhead->has_news;

    bulkhead->has_news = false;
    return had_news;
}

static void lines_of_several_workers_take_turns(void **state)
{
    (void)state;
    struct bulkhead_node node = {0};
    struct bulkhead one = {.node = &node}, other = {.node = &node};
    struct bulkhead_limits limits = {.in_flight = 1, .queue = 9, .wait_ms = 100};

    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_ENTERED);
    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_QUEUED);
    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_QUEUED);
    assert_int_equal(bulkhead_enter(&other, &limits), BULKHEAD_QUEUED);
    bulkhead_leave(&one);
    assert_true(took_news(&one));
    assert_false(bulkhead_advance(&one, &limits)); /* it is the other's turn */
    assert_int_equal(bulkhead_enter(&one, &limits), BULKHEAD_QUEUED);
    bulkhead_called(&other);
    assert_true(bulkhead_advance(&other, &limits));
    assert_true(took_news(&other)); /* its line is empty: whatever is left is for others */
    bulkhead_called(&one);
    assert_false(bulkhead_advance(&one, &limits));
    bulkhead_leave(&other);
    assert_true(took_news(&other));
    /* A new request does not overtake another worker's queue. */
    assert_int_equal(bulkhead_enter(&other, &limits), BULKHEAD_QUEUED);
    bulkhead_called(&one);
    assert_true(bulkhead_advance(&one, &limits));
    /* A line that gives up passes on what it was told. */
    bulkhead_leave(&one);
    assert_true(took_news(&one));
    assert_false(bulkhead_advance(&one, &limits));
    bulkhead_give_up(&other);
    assert_true(took_news(&other));
    bulkhead_called(&one);
    assert_true(bulkhead_advance(&one, &limits));
    bulkhead_deinit(&one);
    bulkhead_deinit(&other);
    assert_int_equal(node.in_flight + node.lines, 0);
}

static void retries_keep_to_their_budget(void **state)
{
    (void)state;
    struct retry_budget_state budget = {0};

    for (int i = 0; i < 10; i++)
        retry_budget_enter(&budget);
    for (int i = 0; i < 3; i++) /* 20 % of 10 is 2: the floor rules */
        assert_true(retry_budget_take(&budget, 2000, 3, false));
    assert_false(retry_budget_take(&budget, 2000, 3, false));
    for (int i = 0; i < 10; i++)
        retry_budget_enter(&budget);
    assert_true(retry_budget_take(&budget, 2000, 3, false)); /* 4 of 20 */
    assert_false(retry_budget_take(&budget, 2000, 3, false));
    retry_budget_give(&budget);
    assert_true(retry_budget_take(&budget, 2000, 3, false));
    for (int i = 0; i < 30; i++)
        retry_budget_leave(&budget);
    assert_int_equal(budget.active, 0);

    /* Less than a percent is a share, too. */
    struct retry_budget_state large = {.active = 1000};
    for (int i = 0; i < 5; i++)
        assert_true(retry_budget_take(&large, 50, 0, false));
    assert_false(retry_budget_take(&large, 50, 0, false));
}

static void workers_share_one_retry_budget(void **state)
{
    (void)state;
    struct retry_budget_node node = {0};
    struct retry_budget_state one, other;

    retry_budget_init(&one, &node);
    retry_budget_init(&other, &node);
    assert_true(retry_budget_take(&one, 2000, 1, false));
    assert_false(retry_budget_take(&other, 2000, 1, false));
    for (int i = 0; i < 10; i++)
        retry_budget_enter(&one);
    assert_true(retry_budget_take(&other, 2000, 1, false));
    assert_false(retry_budget_take(&one, 2000, 1, false));
    retry_budget_deinit(&one);
    retry_budget_deinit(&other);
    assert_null(node.first);
}

static void backoff_has_full_jitter_and_a_top(void **state)
{
    (void)state;
    struct rng rng;
    uint32_t most[8] = {0};

    rng_init(&rng, 1);
    for (int i = 0; i < 5000; i++)
        for (unsigned retry = 1; retry < 8; retry++) {
            uint32_t ms = retry_backoff_ms(&rng, retry, 25, 250);
            if (ms > most[retry])
                most[retry] = ms;
        }
    assert_int_equal(most[1], 25);
    assert_int_equal(most[2], 50);
    assert_int_equal(most[4], 200);
    assert_int_equal(most[5], 250);
    assert_int_equal(most[7], 250);
    assert_int_equal(retry_backoff_ms(&rng, 1, 0, 0), 0);
    assert_true(retry_backoff_ms(&rng, 200, 25, 250) <= 250);
}

static void an_evacuated_region_is_used_when_no_other_endpoint_is_up(void **state)
{
    struct scene scene;
    struct spill spill = {0};

    (void)state;
    scene_start(&scene, BALANCE_RANDOM);
    scene.inputs[3].rank = BALANCE_REMOTE;
    scene.inputs[3].region = 2;
    build(&scene);
    scene.call.spill = &spill;
    scene.call.spill_factor = 15000;
    health_slot_set(scene.slots[0], HEALTH_STATE_DOWN);
    health_slot_set(scene.slots[1], HEALTH_STATE_DOWN);
    draw_many(&scene);
    assert_share(&scene, 3, 50);

    scene.call.avoided = 2;
    draw_many(&scene);
    assert_int_equal(scene.hits[3], 0);
    scene.call.only_remote = true; /* a panic */
    assert_int_equal(balance_pick(&scene.call), 2);
    health_slot_set(scene.slots[2], HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&scene.call), 3);
    scene_end(&scene);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(draws_follow_the_weights),
        cmocka_unit_test(weights_count_where_cost_does),
        cmocka_unit_test(a_heavy_one_that_is_slow_is_left_alone_too),
        cmocka_unit_test(a_heavy_one_that_failed_costs_hardly_a_request),
        cmocka_unit_test(turns_follow_the_weights_smoothly),
        cmocka_unit_test(the_slow_one_is_left_alone_and_asked_again_later),
        cmocka_unit_test(a_fast_failure_is_no_fast_endpoint),
        cmocka_unit_test(errors_cost_traffic_unless_all_endpoints_have_them),
        cmocka_unit_test(every_method_avoids_a_suspected_endpoint),
        cmocka_unit_test(a_region_in_panic_takes_no_spill),
        cmocka_unit_test(calls_under_way_count),
        cmocka_unit_test(an_unknown_endpoint_does_not_get_everything),
        cmocka_unit_test(no_endpoint_is_tried_twice_and_the_health_state_is_obeyed),
        cmocka_unit_test(the_near_ones_are_used_while_any_is_up),
        cmocka_unit_test(an_empty_set_gives_none),
        cmocka_unit_test(a_key_stays_and_keys_spread_by_weight),
        cmocka_unit_test(an_endpoint_that_goes_down_moves_only_its_own_keys),
        cmocka_unit_test(a_new_endpoint_takes_only_its_share_of_the_keys),
        cmocka_unit_test(one_hot_key_is_shared_within_the_bound),
        cmocka_unit_test(the_bound_goes_by_weight),
        cmocka_unit_test(without_a_key_the_cheapest_of_two_is_taken),
        cmocka_unit_test(the_cookie_wins_while_its_endpoint_can),
        cmocka_unit_test(a_new_endpoint_gets_its_share_in_a_straight_line),
        cmocka_unit_test(a_new_endpoint_starts_slowly_though_it_is_the_idlest),
        cmocka_unit_test(slow_start_applies_to_an_endpoint_that_comes_back_up),
        cmocka_unit_test(the_only_endpoint_gets_all_requests_during_slow_start),
        cmocka_unit_test(a_recovering_endpoint_gets_a_fraction_of_its_normal_share),
        cmocka_unit_test(of_keys_the_same_stay_away_while_an_endpoint_recovers),
        cmocka_unit_test(a_set_that_is_drained_is_not_down),
        cmocka_unit_test(in_a_panic_other_regions_are_asked_or_those_that_are_down),
        cmocka_unit_test(what_is_left_nearby_is_not_buried),
        cmocka_unit_test(load_follows_speed),
        cmocka_unit_test(fast_4xx_attract_no_traffic),
        cmocka_unit_test(common_4xx_leave_a_slow_endpoint_avoided),
        cmocka_unit_test(a_bulkhead_has_places_and_a_queue),
        cmocka_unit_test(places_of_a_node_are_those_of_all_its_workers),
        cmocka_unit_test(lines_of_several_workers_take_turns),
        cmocka_unit_test(retries_keep_to_their_budget),
        cmocka_unit_test(workers_share_one_retry_budget),
        cmocka_unit_test(backoff_has_full_jitter_and_a_top),
        cmocka_unit_test(an_evacuated_region_is_used_when_no_other_endpoint_is_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
