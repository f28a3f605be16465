/* Who reads when memory is used up: nobody, then one after another, then all. */
#include "node/proxy/worker/worker_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define LIMIT 8000u

struct reader {
    struct backpressure_wait wait;
    unsigned reads;
};

static struct worker worker;
static struct metrics *metrics;
static struct reader readers[3];

/* A read when it may. */
static void ask(struct backpressure_wait *wait)
{
    if (backpressure_admits(&worker.backpressure, wait))
        container_of(wait, struct reader, wait)->reads++;
}

static void hold(size_t bytes)
{
    worker.blocks.used_bytes = bytes;
}

static void tick(void)
{
    worker.backpressure.tick.fire(&worker.backpressure.tick, 0);
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    memset(&worker, 0, sizeof worker);
    memset(readers, 0, sizeof readers);
    metrics = metrics_new(100);
    uv_loop_init(&worker.uv);
    assert_int_equal(loop_open(&worker.loop, &worker.uv, &err), GW_OK);
    backpressure_init(&worker, metrics);
    worker.budget.limit_bytes = LIMIT;
    for (size_t i = 0; i < 3; i++)
        readers[i].wait.go_on = ask;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    loop_close(&worker.loop, NULL, NULL);
    uv_run(&worker.uv, UV_RUN_DEFAULT);
    uv_loop_close(&worker.uv);
    metrics_free(metrics);
    return 0;
}

static void ask_all(void)
{
    for (size_t i = 0; i < 3; i++)
        ask(&readers[i].wait);
}

static unsigned all_reads(void)
{
    return readers[0].reads + readers[1].reads + readers[2].reads;
}

static void it_shuts_above_the_limit_and_opens_well_below(void **state)
{
    (void)state;
    hold(LIMIT);
    ask_all();
    assert_int_equal(all_reads(), 3);
    hold(LIMIT + 1);
    ask_all();
    assert_int_equal(all_reads(), 3);
    assert_int_equal(worker.backpressure.waiting_count, 3);
    hold(LIMIT * 7 / 8 + 1);
    backpressure_run(&worker);
    assert_int_equal(all_reads(), 3);
    hold(LIMIT * 7 / 8);
    backpressure_run(&worker);
    assert_int_equal(all_reads(), 6);
    assert_int_equal(worker.backpressure.waiting_count, 0);
    hold(LIMIT);
    ask_all();
    assert_int_equal(all_reads(), 9);
}

static void without_a_limit_nobody_waits(void **state)
{
    (void)state;
    worker.budget.limit_bytes = 0;
    hold(SIZE_MAX / 2);
    ask_all();
    assert_int_equal(all_reads(), 3);
}

static void they_have_turns_while_nothing_becomes_free(void **state)
{
    (void)state;
    hold(LIMIT + 100);
    ask_all();
    tick();
    assert_int_equal(readers[0].reads, 1);
    assert_int_equal(all_reads(), 1);
    ask(&readers[0].wait); /* its next read: behind the others */
    tick();
    tick();
    tick();
    assert_int_equal(readers[0].reads, 2);
    assert_int_equal(readers[1].reads, 1);
    assert_int_equal(readers[2].reads, 1);
}

/* Less than ever: no turn. Less than at some time, as anything that comes and goes makes
 * it: that is no reason. */
static void nobody_has_a_turn_while_it_becomes_less(void **state)
{
    (void)state;
    hold(LIMIT + 100);
    ask_all();
    hold(LIMIT + 50);
    tick();
    assert_int_equal(all_reads(), 0);
    hold(LIMIT + 70);
    tick();
    assert_int_equal(all_reads(), 1);
    hold(LIMIT + 60);
    tick();
    assert_int_equal(all_reads(), 2);
}

static void who_leaves_has_no_turn(void **state)
{
    (void)state;
    hold(LIMIT + 1);
    ask_all();
    backpressure_leave(&worker.backpressure, &readers[0].wait);
    backpressure_leave(&worker.backpressure, &readers[0].wait);
    assert_int_equal(worker.backpressure.waiting_count, 2);
    tick();
    assert_int_equal(readers[0].reads, 0);
    assert_int_equal(readers[1].reads, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_shuts_above_the_limit_and_opens_well_below,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(without_a_limit_nobody_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(they_have_turns_while_nothing_becomes_free, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nobody_has_a_turn_while_it_becomes_less, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(who_leaves_has_no_turn, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
