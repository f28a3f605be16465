/* The concurrency limit against an upstream of fixed capacity, in simulated time. */
#include "node/balance/concurrency.h"

#include "base/rng.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const struct concurrency_limits usual = {.most = 200, .least = 20, .window = 600};

/* Requests come by chance; of those let in the upstream works on `places` at a time, the
 * others wait there. */
#define MOST 1024
struct scene {
    struct concurrency concurrency;
    struct rng rng;
    unsigned places;
    double work_us; /* on average; drawn exponentially */
    double now_us;
    struct job {
        double begun_us, over_us;
    } jobs[MOST];
    unsigned count;
    double free_us[MOST]; /* of each place */
    unsigned done, refused;
    double took_us; /* of all done */
};

static double draw(struct scene *scene, double mean)
{
    return -mean * log(((double)rng_below(&scene->rng, 1000000) + 1) / 1000001.0);
}

static void finish_until(struct scene *scene, double now_us)
{
    for (;;) {
        unsigned first = MOST;
        for (unsigned i = 0; i < scene->count; i++)
            if (scene->jobs[i].over_us <= now_us &&
                (first == MOST || scene->jobs[i].over_us < scene->jobs[first].over_us))
                first = i;
        if (first == MOST)
            return;
        struct job job = scene->jobs[first];
        double took_us = job.over_us - job.begun_us;
        concurrency_sample(&scene->concurrency, &usual, (uint64_t)took_us, scene->count,
                           (uint64_t)job.over_us);
        scene->jobs[first] = scene->jobs[--scene->count];
        scene->done++;
        scene->took_us += took_us;
    }
}

static void run(struct scene *scene, double per_second, double seconds)
{
    double until_us = scene->now_us + seconds * 1e6;

    scene->done = scene->refused = 0;
    scene->took_us = 0;
    while (scene->now_us < until_us) {
        scene->now_us += draw(scene, 1e6 / per_second);
        finish_until(scene, scene->now_us);
        if (scene->count >= concurrency_limit(&scene->concurrency, &usual)) {
            scene->refused++;
            concurrency_holds_back(&scene->concurrency);
            continue;
        }
        unsigned place = 0;
        for (unsigned i = 1; i < scene->places; i++)
            if (scene->free_us[i] < scene->free_us[place])
                place = i;
        double start_us =
            scene->free_us[place] > scene->now_us ? scene->free_us[place] : scene->now_us;
        scene->free_us[place] = start_us + draw(scene, scene->work_us);
        scene->jobs[scene->count++] = (struct job){scene->now_us, scene->free_us[place]};
    }
}

static void no_request_is_refused_while_the_service_keeps_up(void **state)
{
    static struct scene scene;
    (void)state;
    scene = (struct scene){.places = 100, .work_us = 100000};
    rng_init(&scene.rng, 1);

    run(&scene, 600, 60);
    assert_int_equal(scene.refused, 0);
}

static void an_overloaded_service_gets_what_it_can_do(void **state)
{
    static struct scene scene;
    (void)state;
    scene = (struct scene){.places = 50, .work_us = 100000}; /* 500 a second */
    rng_init(&scene.rng, 1);

    run(&scene, 300, 60);
    run(&scene, 1000, 10); /* finds out */
    run(&scene, 1000, 20);
    print_message("done %u/s of 500, %.0f ms each, limit %u\n", scene.done / 20,
                  scene.took_us / scene.done / 1000,
                  concurrency_limit(&scene.concurrency, &usual));
    assert_in_range(scene.done / 20, 450, 550);
    assert_in_range(scene.took_us / scene.done, 80000, 160000); /* 400,000 without */

    run(&scene, 300, 60);
    assert_in_range(scene.refused, 0, 300 * 60 / 100);
}

static void half_the_capacity_gone_is_noticed_within_seconds(void **state)
{
    static struct scene scene;
    (void)state;
    scene = (struct scene){.places = 100, .work_us = 100000};
    rng_init(&scene.rng, 2);

    run(&scene, 800, 60);
    scene.places = 50;
    run(&scene, 800, 5);
    run(&scene, 800, 20);
    print_message("done %u/s of 500, %.0f ms each, limit %u\n", scene.done / 20,
                  scene.took_us / scene.done / 1000,
                  concurrency_limit(&scene.concurrency, &usual));
    assert_in_range(scene.done / 20, 450, 550);
    assert_in_range(scene.took_us / scene.done, 80000, 200000);
}

static void random_variation_in_a_slow_service_causes_no_refusals(void **state)
{
    static struct scene scene;
    (void)state;
    scene = (struct scene){.places = 200, .work_us = 1000000};
    rng_init(&scene.rng, 3);

    run(&scene, 40, 3600);
    assert_int_equal(scene.refused, 0);
}

/* Simulates `clients` closed-loop clients and a service that takes 20 ms and handles
 * `per_second` requests a second. Returns the final latency. */
static double crowd(struct concurrency *concurrency, uint64_t *now_us, uint32_t clients,
                    double per_second, unsigned seconds)
{
    const uint64_t until_us = *now_us + seconds * 1000000ull;
    double took_us = 0;

    while (*now_us < until_us) {
        uint32_t limit = concurrency_limit(concurrency, &usual);
        uint32_t in_flight = clients < limit ? clients : limit;
        if (clients > limit)
            concurrency_holds_back(concurrency);
        took_us = fmax(20000, in_flight * 1e6 / per_second);
        *now_us += (uint64_t)(took_us / in_flight);
        concurrency_sample(concurrency, &usual, (uint64_t)took_us, in_flight, *now_us);
    }
    return took_us;
}

static void a_brown_out_is_noticed_however_many_clients_there_are(void **state)
{
    (void)state;

    for (uint32_t clients = 40; clients <= 640; clients *= 2) {
        struct concurrency concurrency = {0};
        uint64_t now_us = 0;

        crowd(&concurrency, &now_us, 14, 1600, 10);
        assert_in_range(crowd(&concurrency, &now_us, clients, 800, 20), 20000, 30000);
    }
}

static void a_service_that_has_become_slower_gets_its_requests_again(void **state)
{
    struct concurrency concurrency = {0};
    uint64_t ms = 1;
    (void)state;

    for (; ms < 300000; ms++) {
        uint32_t limit = concurrency_limit(&concurrency, &usual);
        if (limit < 50)
            concurrency_holds_back(&concurrency);
        concurrency_sample(&concurrency, &usual, ms < 10000 ? 10000 : 50000,
                           limit < 50 ? limit : 50, ms * 1000);
    }
    assert_in_range(concurrency_limit(&concurrency, &usual), 50, 200);
}

static void a_limit_that_restricts_no_request_never_dips(void **state)
{
    struct concurrency concurrency = {0};
    (void)state;

    for (uint64_t ms = 1; ms < 60000; ms++) {
        concurrency_sample(&concurrency, &usual, 10000, 200, ms * 1000);
        assert_int_equal(concurrency_limit(&concurrency, &usual), 200);
    }
}

/* Each minute 60 calls at once, as a scheduler sends them, at a dip's time or not; they
 * take longer than calls used to. */
static void bursts_by_the_clock_get_their_places_again(void **state)
{
    (void)state;

    for (uint64_t second = 0; second <= 5; second += 5) {
        struct concurrency concurrency = {0};
        uint64_t now_us = 0;

        crowd(&concurrency, &now_us, 14, 1600, 10);
        crowd(&concurrency, &now_us, 160, 800, 49);
        for (uint64_t minute = 1; minute < 1440; minute++) {
            const uint32_t limit = concurrency_limit(&concurrency, &usual);
            for (uint32_t i = limit; i < 60; i++)
                concurrency_holds_back(&concurrency);
            for (uint32_t left = limit < 60 ? limit : 60; left > 0; left--)
                concurrency_sample(&concurrency, &usual, 40000, left,
                                   (minute * 60 + second) * 1000000 + 40000);
        }
        assert_in_range(concurrency_limit(&concurrency, &usual), 60, 200);
    }
}

static void it_goes_on_when_the_clock_is_set_back(void **state)
{
    struct concurrency concurrency = {0};
    uint64_t now_us = 3600000000;
    (void)state;

    crowd(&concurrency, &now_us, 14, 1600, 10);
    now_us = 0;
    assert_in_range(crowd(&concurrency, &now_us, 160, 800, 20), 20000, 30000);
}

static void the_limit_for_important_requests_is_capped_at_the_maximum(void **state)
{
    const struct concurrency concurrency = {.limit = 150};
    (void)state;

    assert_int_equal(concurrency_limit_above(&concurrency, &usual, 0), 150);
    assert_int_equal(concurrency_limit_above(&concurrency, &usual, 10), 160);
    assert_int_equal(concurrency_limit_above(&concurrency, &usual, 150), 200);
}

static void a_fixed_limit_stays_and_none_is_none(void **state)
{
    const struct concurrency_limits fixed = {.most = 30, .least = 30, .window = 600},
                                    none = {.most = 0};
    struct concurrency concurrency = {.limit = 0};
    (void)state;

    for (uint64_t i = 0; i < 1000; i++)
        concurrency_sample(&concurrency, &fixed, 1000 * i, 30, 100000 * i);
    assert_int_equal(concurrency_limit(&concurrency, &fixed), 30);
    assert_int_equal(concurrency_limit(&concurrency, &none), 0);
}

static void it_stays_within_its_bounds(void **state)
{
    struct concurrency concurrency = {.limit = 0};
    uint64_t now_us = 0;
    (void)state;

    assert_int_equal(concurrency_limit(&concurrency, &usual), 200);
    for (unsigned i = 0; i < 10000; i++)
        concurrency_sample(&concurrency, &usual, i < 8000 ? 1000 : 100000, 200,
                           now_us += 20000);
    assert_int_equal(concurrency_limit(&concurrency, &usual), 20);
    for (unsigned i = 0; i < 40000; i++)
        concurrency_sample(&concurrency, &usual, 1000, 200, now_us += 20000);
    assert_int_equal(concurrency_limit(&concurrency, &usual), 200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_request_is_refused_while_the_service_keeps_up),
        cmocka_unit_test(an_overloaded_service_gets_what_it_can_do),
        cmocka_unit_test(half_the_capacity_gone_is_noticed_within_seconds),
        cmocka_unit_test(random_variation_in_a_slow_service_causes_no_refusals),
        cmocka_unit_test(a_brown_out_is_noticed_however_many_clients_there_are),
        cmocka_unit_test(a_service_that_has_become_slower_gets_its_requests_again),
        cmocka_unit_test(a_limit_that_restricts_no_request_never_dips),
        cmocka_unit_test(bursts_by_the_clock_get_their_places_again),
        cmocka_unit_test(it_goes_on_when_the_clock_is_set_back),
        cmocka_unit_test(the_limit_for_important_requests_is_capped_at_the_maximum),
        cmocka_unit_test(a_fixed_limit_stays_and_none_is_none),
        cmocka_unit_test(it_stays_within_its_bounds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
