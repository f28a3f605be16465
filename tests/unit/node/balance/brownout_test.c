/* An upstream loses half of its capacity for 30 simulated minutes. Each of a cluster's
 * workers has an adaptive concurrency limit, and a few of the many clients have high
 * priority. */
#include "node/balance/concurrency.h"

#include "base/rng.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define PARTS_MAX 32
#define JOBS_MAX  256
#define TENTHS    10000 /* of a millisecond */

struct part {
    struct concurrency concurrency;
    uint32_t in_flight, lesser;
    double waits_since_us[JOBS_MAX]; /* critical requests; the other queue is never empty */
    unsigned waiting;
};

/* The upstream begins so many calls a second, in their order, and each then takes a time.
 */
static struct scene {
    struct concurrency_limits limits;
    struct part parts[PARTS_MAX]; /* the workers of all nodes */
    uint32_t part_count;
    struct rng rng;
    double per_second, work_us, spread; /* work takes up to `spread` of it more or less */
    uint32_t crowd;                     /* non-critical clients per worker */
    double now_us, free_us, next_critical_us;
    struct job {
        double came_us, begun_us, over_us;
        struct part *part;
        bool is_critical;
    } jobs[JOBS_MAX];
    unsigned count;
    unsigned done, critical[TENTHS];
} scene;

static double chance(void)
{
    return ((double)rng_below(&scene.rng, 1000000) + 1) / 1000001.0;
}

static void begin(struct part *part, bool is_critical, double came_us)
{
    const double start_us = fmax(scene.now_us, scene.free_us);
    const double work_us = scene.work_us * (1 + scene.spread * (2 * chance() - 1));

    scene.free_us = start_us + 1e6 / scene.per_second;
    scene.jobs[scene.count++] =
        (struct job){came_us, scene.now_us, start_us + work_us, part, is_critical};
    part->in_flight++;
    part->lesser += !is_critical;
}

static void let_in(struct part *part)
{
    while (part->waiting > 0 &&
           part->in_flight <
               concurrency_limit_above(&part->concurrency, &scene.limits, part->lesser)) {
        begin(part, true, part->waits_since_us[0]);
        memmove(part->waits_since_us, part->waits_since_us + 1,
                --part->waiting * sizeof(double));
    }
    while (part->lesser < scene.crowd &&
           part->in_flight < concurrency_limit(&part->concurrency, &scene.limits))
        begin(part, false, scene.now_us);
    if (part->lesser < scene.crowd)
        concurrency_holds_back(&part->concurrency);
}

static struct part *end(struct job *at)
{
    const struct job job = *at;

    scene.now_us = job.over_us;
    *at = scene.jobs[--scene.count];
    concurrency_sample(&job.part->concurrency, &scene.limits,
                       (uint64_t)(job.over_us - job.begun_us), job.part->in_flight,
                       (uint64_t)job.over_us);
    job.part->in_flight--;
    job.part->lesser -= !job.is_critical;
    scene.done++;
    if (job.is_critical)
        scene.critical[(unsigned)fmin((job.over_us - job.came_us) / 100, TENTHS - 1)]++;
    return job.part;
}

static struct part *one_who_matters_comes(void)
{
    struct part *part = &scene.parts[rng_below(&scene.rng, scene.part_count)];

    scene.now_us = scene.next_critical_us;
    scene.next_critical_us -= 1e6 / 140 * log(chance());
    if (part->waiting < JOBS_MAX)
        part->waits_since_us[part->waiting++] = scene.now_us;
    return part;
}

struct outcome {
    double per_second, critical_p99_ms;
};

static struct outcome run(double seconds)
{
    const double until_us = scene.now_us + seconds * 1e6;
    unsigned all = 0, seen = 0, tenths = 0;

    scene.done = 0;
    memset(scene.critical, 0, sizeof scene.critical);
    while (scene.now_us < until_us) {
        struct job *first = NULL;
        for (struct job *job = scene.jobs; job < scene.jobs + scene.count; job++)
            if (job->over_us <= (first == NULL ? scene.next_critical_us : first->over_us))
                first = job;
        let_in(first != NULL ? end(first) : one_who_matters_comes());
    }
    for (unsigned i = 0; i < TENTHS; i++)
        all += scene.critical[i];
    while ((seen += scene.critical[tenths]) < all * 0.99)
        tenths++;
    return (struct outcome){scene.done / seconds, tenths / 10.0};
}

/* With the limits of `{mode: gradient2, min: 1}`. */
static struct outcome calm(uint32_t nodes, uint32_t workers, double spread)
{
    scene = (struct scene){.limits = {.most = 200 / workers, .least = 1, .window = 600},
                           .part_count = nodes * workers,
                           .per_second = 1600,
                           .work_us = 20000,
                           .spread = spread,
                           .crowd = (12 + nodes * workers - 1) / (nodes * workers)};
    rng_init(&scene.rng, workers);
    return run(60);
}

static void critical_latency_stays_low_during_a_long_brownout(void **state)
{
    static const struct {
        uint32_t nodes, workers;
    } shapes[] = {{1, 1}, {1, 2}, {1, 4}, {3, 1}, {5, 1}, {3, 2}};
    (void)state;

    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
        const struct outcome before = calm(shapes[i].nodes, shapes[i].workers, 0.1);
        double worst_ms = 0;

        scene.per_second /= 2;
        scene.crowd = 80 / scene.part_count;
        run(15); /* it finds out */
        for (unsigned minute = 0; minute < 30; minute++) {
            const struct outcome during = run(60);
            assert_true(during.per_second >= 0.9 * scene.per_second);
            worst_ms = fmax(worst_ms, during.critical_p99_ms);
        }
        print_message("%u nodes of %u workers: in the worst minute %.2f times the p99\n",
                      shapes[i].nodes, shapes[i].workers,
                      worst_ms / before.critical_p99_ms);
        assert_true(worst_ms <= 1.5 * before.critical_p99_ms);
    }
}

static void all_are_served_again_when_it_is_over(void **state)
{
    (void)state;
    calm(1, 2, 0.1);
    scene.per_second /= 2;
    scene.crowd = 40;
    run(600);
    scene.per_second *= 2;
    run(10);
    assert_true(run(10).per_second >= 0.95 * scene.per_second);
}

/* A queue must not become usual, but what a service has become for good must. */
static void a_service_that_grows_slower_meanwhile_is_not_held_down(void **state)
{
    static const double factors[] = {1.1, 1.5, 4};
    (void)state;

    for (uint32_t workers = 1; workers <= 16; workers *= 4)
        for (size_t i = 0; i < sizeof factors / sizeof *factors; i++) {
            calm(1, workers, 1);
            scene.crowd = 160 / workers;
            run(120);
            scene.work_us *= factors[i];
            run(600);
            assert_true(run(60).per_second >= 0.9 * scene.per_second);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(critical_latency_stays_low_during_a_long_brownout),
        cmocka_unit_test(all_are_served_again_when_it_is_over),
        cmocka_unit_test(a_service_that_grows_slower_meanwhile_is_not_held_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
