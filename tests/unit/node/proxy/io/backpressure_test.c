/* Reading when memory is exhausted: first no connection reads, then one at a time, then
 * all. */
#include "node/proxy/io/backpressure.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define LIMIT 8000u

struct reader {
    struct backpressure_wait wait;
    unsigned reads;
};

static uv_loop_t uv;
static struct loop loop;
static struct backpressure backpressure;
static uint64_t held_bytes;
static struct metrics *metrics;
static struct reader readers[3];

/* A read when it may. */
static void ask(struct backpressure_wait *wait)
{
    if (backpressure_admits(&backpressure, wait))
        container_of(wait, struct reader, wait)->reads++;
}

static void hold(size_t bytes)
{
    held_bytes = bytes;
}

static uint64_t used_bytes(struct backpressure *asked)
{
    (void)asked;
    return held_bytes;
}

static void tick(void)
{
    backpressure.tick.fire(&backpressure.tick, 0);
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    memset(&loop, 0, sizeof loop);
    held_bytes = 0;
    memset(readers, 0, sizeof readers);
    metrics = metrics_new(100);
    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    backpressure_init(&backpressure, &loop, used_bytes, metrics, 0);
    backpressure.limit_bytes = LIMIT;
    for (size_t i = 0; i < 3; i++)
        readers[i].wait.resume = ask;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    uv_loop_close(&uv);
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
    assert_int_equal(backpressure.waiting_count, 3);
    hold(LIMIT * 7 / 8 + 1);
    backpressure_run(&backpressure);
    assert_int_equal(all_reads(), 3);
    hold(LIMIT * 7 / 8);
    backpressure_run(&backpressure);
    assert_int_equal(all_reads(), 6);
    assert_int_equal(backpressure.waiting_count, 0);
    hold(LIMIT);
    ask_all();
    assert_int_equal(all_reads(), 9);
}

static void without_a_limit_no_reader_waits(void **state)
{
    (void)state;
    backpressure.limit_bytes = 0;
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
static void no_reader_gets_a_turn_while_usage_falls_to_a_new_low(void **state)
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

static void a_reader_that_leaves_the_queue_gets_no_turn(void **state)
{
    (void)state;
    hold(LIMIT + 1);
    ask_all();
    backpressure_leave(&backpressure, &readers[0].wait);
    backpressure_leave(&backpressure, &readers[0].wait);
    assert_int_equal(backpressure.waiting_count, 2);
    tick();
    assert_int_equal(readers[0].reads, 0);
    assert_int_equal(readers[1].reads, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_shuts_above_the_limit_and_opens_well_below,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(without_a_limit_no_reader_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(they_have_turns_while_nothing_becomes_free, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            no_reader_gets_a_turn_while_usage_falls_to_a_new_low, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_reader_that_leaves_the_queue_gets_no_turn, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
