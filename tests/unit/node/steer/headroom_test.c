/* The headroom weight of a node, computed once a second. */
#include "node/steer/headroom.h"

#include "tests/unit/node/steer/fixture.h"

static struct headroom headroom;
static struct headroom_limits limits;
static struct headroom_sample sample;
static uint64_t now_ms;

static int setup(void **state)
{
    (void)state;
    headroom = (struct headroom){0};
    limits = (struct headroom_limits){.lag_ms = 250};
    sample = (struct headroom_sample){0};
    now_ms = 50000;
    return 0;
}

static unsigned after(unsigned seconds, unsigned requests_each)
{
    for (unsigned i = 0; i < seconds; i++) {
        headroom_take(&headroom, &sample, now_ms);
        now_ms += 1000;
        sample.requests += requests_each;
    }
    return headroom_weight(&headroom, &limits, now_ms);
}

static void an_idle_node_is_fit_for_all(void **state)
{
    (void)state;
    assert_int_equal(headroom_weight(&headroom, &limits, now_ms), 100);
    assert_int_equal(after(60, 10), 100);
}

static void a_late_loop_takes_weight_away(void **state)
{
    (void)state;
    sample.lag_ms = 40;
    assert_int_equal(after(60, 10), 100);
    sample.lag_ms = 150;
    assert_int_equal(after(60, 10), 55);
    sample.lag_ms = 5000;
    assert_int_equal(after(60, 10), HEADROOM_LEAST);
    sample.lag_ms = 0;
    assert_int_equal(after(60, 10), 100);
}

static void one_bad_second_is_forgiven(void **state)
{
    (void)state;
    after(10, 0);
    sample.lag_ms = 250;
    assert_in_range(after(1, 0), 80, 100);
    sample.lag_ms = 0;
    assert_int_equal(after(5, 0), 100);
}

static void capacity_is_counted_in_requests(void **state)
{
    (void)state;
    limits.capacity = (struct rate){.count = 100, .per_ms = 1000};
    assert_int_equal(after(60, 79), 100);
    assert_int_equal(after(60, 100), 55);
    assert_int_equal(after(60, 500), HEADROOM_LEAST);
    sample.requests = 0; /* workers went, and took their counts with them */
    assert_int_equal(after(60, 10), 100);
}

static void more_in_flight_than_others_means_less(void **state)
{
    (void)state;
    limits.others = 100;
    sample.in_flight = 130;
    assert_int_equal(after(60, 10), 100);
    sample.in_flight = 332;
    assert_int_equal(after(60, 10), 50);
    limits.others = 0; /* alone: no node could take the load */
    assert_int_equal(after(1, 10), 100);
}

static void busy_is_what_there_is_least_of(void **state)
{
    (void)state;
    sample.workers = 2;
    for (int i = 0; i < 60; i++) { /* both at 40 % of a processor */
        sample.processor_us += 800000;
        after(1, 10);
    }
    assert_in_range(headroom_busy(&headroom, &limits), 3950, 4050);
    sample.buffers = 70;
    after(60, 10);
    assert_in_range(headroom_busy(&headroom, &limits), 6950, 7050);
    sample.lag_ms = 225;
    after(60, 10);
    assert_in_range(headroom_busy(&headroom, &limits), 8950, 9050);
    limits.capacity = (struct rate){.count = 10, .per_ms = 1000};
    after(60, 11);
    assert_in_range(headroom_busy(&headroom, &limits), 10900, 11100);
    after(60, 1000);
    assert_int_equal(headroom_busy(&headroom, &limits), 2 * HEADROOM_BUSY_ALL);
}

static void a_new_node_gains_weight_gradually(void **state)
{
    (void)state;
    headroom_start(&headroom, true, now_ms);
    assert_int_equal(headroom_weight(&headroom, &limits, now_ms), 10);
    assert_int_equal(headroom_weight(&headroom, &limits, now_ms + 15000), 55);
    assert_int_equal(headroom_weight(&headroom, &limits, now_ms + 30000), 100);
    headroom_start(&headroom, false, now_ms);
    assert_int_equal(headroom_weight(&headroom, &limits, now_ms), 100);
}

/* Clients resolve every 20 s, and keep their node until then. One of four nodes runs at
 * a quarter of the speed without reporting it, so its requests take four times as long.
 * The weights must converge instead of oscillating. */
static void weights_come_to_rest_among_uneven_nodes(void **state)
{
    struct headroom nodes[4] = {{0}};
    struct headroom_sample samples[4] = {{0}};
    double clients[4] = {250, 250, 250, 250};
    unsigned weights[4], low = 100, high = 0;
    (void)state;

    for (unsigned second = 0; second < 600; second++, now_ms += 1000) {
        double in_flight = 0;
        unsigned total = 0;
        for (int i = 0; i < 4; i++)
            in_flight += nodes[i].in_flight;
        limits.others = in_flight / 4;
        for (int i = 0; i < 4; i++) {
            samples[i].in_flight = (uint64_t)(clients[i] * (i == 0 ? 4 : 1));
            headroom_take(&nodes[i], &samples[i], now_ms);
            weights[i] = headroom_weight(&nodes[i], &limits, now_ms);
            total += weights[i];
        }
        for (int i = 0; i < 4; i++)
            clients[i] += (1000.0 * weights[i] / total - clients[i]) / 20;
        if (second >= 300) {
            low = weights[0] < low ? weights[0] : low;
            high = weights[0] > high ? weights[0] : high;
            for (int i = 1; i < 4; i++)
                assert_int_equal(weights[i], 100);
        }
    }
    print_message("the slow node rests at %u to %u\n", low, high);
    assert_in_range(low, 50, 95);
    assert_true(high - low <= 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(test) cmocka_unit_test_setup(test, setup)
        T(an_idle_node_is_fit_for_all),
        T(a_late_loop_takes_weight_away),
        T(one_bad_second_is_forgiven),
        T(capacity_is_counted_in_requests),
        T(more_in_flight_than_others_means_less),
        T(busy_is_what_there_is_least_of),
        T(a_new_node_gains_weight_gradually),
        T(weights_come_to_rest_among_uneven_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
