/* The pace of periodic checks, on a simulated clock. */
#include "node/health/check_queue.h"

#include "base/wheel.h"
#include "node/health/interval.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define INTERVAL_MS 2000u
#define TIMEOUT_MS  2000u
#define START_MS    100000u

struct endpoint {
    struct check_queue_item item;
    struct wheel_timer timer;
    uint64_t begun_ms;
    uint32_t takes_ms;
};

static struct {
    struct check_queue queue;
    struct wheel wheel;
    struct rng rng;
    uint64_t starts, normal_closes, longest_gap_ms;
    uint32_t most_in_flight, most_at_once;
} world;

static void on_due(struct wheel_timer *timer, uint64_t now_ms)
{
    check_queue_add(&world.queue, &container_of(timer, struct endpoint, timer)->item,
                    now_ms, INTERVAL_MS, false);
}

static void on_end(struct wheel_timer *timer, uint64_t now_ms)
{
    const struct endpoint *endpoint = container_of(timer, struct endpoint, timer);

    check_queue_end(&world.queue);
    timer->fire = on_due;
    wheel_start(&world.wheel, timer,
                now_ms +
                    interval_next_ms(&world.rng, INTERVAL_MS, endpoint->takes_ms, false));
}

static void begin(struct endpoint *endpoint, uint64_t now_ms)
{
    if (endpoint->begun_ms != 0 && now_ms - endpoint->begun_ms > world.longest_gap_ms)
        world.longest_gap_ms = now_ms - endpoint->begun_ms;
    endpoint->begun_ms = now_ms;
    world.starts++;
    world.normal_closes += check_queue_take_normal_close(&world.queue, now_ms);
    endpoint->timer.fire = on_end;
    wheel_start(&world.wheel, &endpoint->timer, now_ms + endpoint->takes_ms);
}

/* Runs 10 s of checks. The first `hung` endpoints time out. */
static void simulate(size_t count, size_t hung, bool uses_tls, uint32_t limit)
{
    struct endpoint *endpoints = calloc(count, sizeof *endpoints);

    memset(&world, 0, sizeof world);
    check_queue_init(&world.queue);
    wheel_init(&world.wheel, START_MS);
    rng_init(&world.rng, 1);
    for (size_t i = 0; i < count; i++) {
        endpoints[i] = (struct endpoint){.item.uses_tls = uses_tls,
                                         .timer.fire = on_due,
                                         .takes_ms = i < hung ? TIMEOUT_MS : 5};
        wheel_start(&world.wheel, &endpoints[i].timer,
                    START_MS + rng_below(&world.rng, INTERVAL_MS));
    }
    for (uint64_t now_ms = START_MS; now_ms < START_MS + 10000; now_ms++) {
        struct check_queue_item *item;
        uint32_t at_once = 0;

        wheel_run(&world.wheel, now_ms);
        for (; (item = check_queue_take(&world.queue, limit, now_ms)) != NULL; at_once++)
            begin(container_of(item, struct endpoint, item), now_ms);
        if (at_once > world.most_at_once)
            world.most_at_once = at_once;
        if (world.queue.in_flight > world.most_in_flight)
            world.most_in_flight = world.queue.in_flight;
    }
    free(endpoints);
}

static void many_endpoints_keep_their_interval_while_hundreds_hang(void **state)
{
    (void)state;
    simulate(15000, 800, false, check_queue_in_flight_limit(8192, 0));
    assert_in_range(world.longest_gap_ms, INTERVAL_MS, INTERVAL_MS + 250);
    assert_int_equal(world.queue.late, 0);
    assert_in_range(world.most_at_once, 1, 32);
}

static void only_a_bounded_rate_of_checks_leaves_time_wait_sockets(void **state)
{
    (void)state;
    simulate(400, 0, false, 256);
    assert_int_equal(world.normal_closes, world.starts);
    simulate(15000, 0, false, 256);
    assert_in_range(world.normal_closes, 1, 11 * CHECK_QUEUE_NORMAL_CLOSES_PER_S);
}

static void checks_beyond_the_limit_in_flight_wait_and_count_as_late(void **state)
{
    (void)state;
    simulate(1000, 500, false, 100);
    assert_int_equal(world.most_in_flight, 100);
    assert_true(world.queue.late > 100);
}

static void tls_checks_start_at_a_lower_rate(void **state)
{
    (void)state;
    simulate(15000, 0, true, 4096);
    assert_in_range(world.most_at_once, 1, CHECK_QUEUE_BURST / CHECK_QUEUE_TLS_COST);
    assert_in_range(world.starts, 19000, 20100);
    assert_true(world.queue.late > 0);
}

static void a_queue_that_cannot_start_anything_counts_as_late(void **state)
{
    (void)state;
    simulate(10, 0, false, 0);
    assert_in_range(world.queue.late, 7, 10);
}

static void an_urgent_check_starts_first(void **state)
{
    struct check_queue_item regular = {0}, urgent = {0};
    struct check_queue queue;
    (void)state;

    check_queue_init(&queue);
    check_queue_add(&queue, &regular, START_MS, INTERVAL_MS, false);
    check_queue_add(&queue, &urgent, START_MS, INTERVAL_MS, true);
    assert_ptr_equal(check_queue_take(&queue, 2, START_MS), &urgent);
    assert_ptr_equal(check_queue_take(&queue, 2, START_MS), &regular);
}

static void checks_leave_the_descriptors_that_traffic_uses(void **state)
{
    (void)state;
    assert_int_equal(check_queue_in_flight_limit(1024, 0), 257);
    assert_int_equal(check_queue_in_flight_limit(1024, 768), 65);
    assert_int_equal(check_queue_in_flight_limit(65536, 70000), 257);
    assert_int_equal(check_queue_in_flight_limit(UINT64_MAX, 0), CHECK_QUEUE_IN_FLIGHT_MAX);
}

static void only_a_recent_connection_replaces_a_check(void **state)
{
    (void)state;
    assert_true(interval_is_proved(INTERVAL_MS, START_MS, START_MS + 1500));
    assert_false(interval_is_proved(INTERVAL_MS, START_MS, START_MS + 1800));
    assert_false(interval_is_proved(INTERVAL_MS, 0, 100));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_endpoints_keep_their_interval_while_hundreds_hang),
        cmocka_unit_test(only_a_bounded_rate_of_checks_leaves_time_wait_sockets),
        cmocka_unit_test(checks_beyond_the_limit_in_flight_wait_and_count_as_late),
        cmocka_unit_test(tls_checks_start_at_a_lower_rate),
        cmocka_unit_test(a_queue_that_cannot_start_anything_counts_as_late),
        cmocka_unit_test(an_urgent_check_starts_first),
        cmocka_unit_test(checks_leave_the_descriptors_that_traffic_uses),
        cmocka_unit_test(only_a_recent_connection_replaces_a_check),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
