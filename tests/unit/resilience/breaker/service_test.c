/* A Service's breaker settings in a one-node region: observer, arbiter and records in a
 * loop, in simulated time. It recovers by single probes, as in stored format 6;
 * recovery_test.c covers probe series. */
#include "resilience/breaker/arbiter.h"

#include "tests/unit/resilience/observer_fixture.h"
#include "tests/unit/spec.h"

#define KEY   "shop@eu"
#define ONE   "shop/10.0.0.1:80"
#define TWO   "shop/10.0.0.2:80"
#define THREE "shop/10.0.0.3:80"

#define TURN_MS 50
#define LATE_MS 300 /* votes, claims and their grants take a turn each */

static struct cast *c;
static struct arbiter *arbiter;
static struct breaker agreed; /* of the Service; endpoints get no verdicts here */
static uint64_t log_index;

static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    (void)owner;
    *ret_rules = c->rules;
    return slice_equal(key, SLICE(KEY));
}

static int set_up(void **state)
{
    cast_open(state);
    c = *state;
    agreed = (struct breaker){.state = BREAKER_CLOSED};
    arbiter = arbiter_new(
        &(struct arbiter_options){.rules = rules_of, .rate_per_s = 200, .burst = 2000});
    arbiter_lead(arbiter, c->time.log_ms - ARBITER_HEARING_MS);
    arbiter_nodes(arbiter, &(struct arbiter_node){NODE, SLICE("eu"), true}, 1);
    return 0;
}

static int tear_down(void **state)
{
    arbiter_free(arbiter);
    return cast_close(state);
}

static void configure(size_t endpoints, const char *fields)
{
    const struct cluster_spec *cluster = spec_from(&cluster_schema, "");

    rules_of_service(&c->rules, spec_from(&service_schema, fields), &cluster->verdicts,
                     endpoints, 1);
    rules_limit_to_format(&c->rules, RULES_SERIES_FORMAT - 1);
}

/* A turn of the node, and of the leader that it is. */
static void go_on(void)
{
    static struct arbiter_work work;

    turn(c);
    for (size_t i = 0; i < c->item_count; i++)
        arbiter_receive(arbiter, &c->items[i], c->time.log_ms);
    arbiter_take(arbiter, c->time.log_ms, &work);
    if (work.act_count == 0)
        return;
    const struct breaker_input input = {.key = SLICE(KEY),
                                        .now_ms = c->time.log_ms,
                                        .index = ++log_index,
                                        .region_nodes = 1};
    const struct breaker *now =
        breaker_apply(&agreed, &work.acts[0], &input) == BREAKER_GONE ? NULL : &agreed;
    arbiter_record(arbiter, SLICE(KEY), now);
    arbiter_settle(arbiter, c->time.log_ms);
    record(c, KEY, now);
}

static uint32_t share_of(const char *name)
{
    return tag_of(c, name)->word.share;
}

/* So many calls, the failures last; whether the Service is kept away then. */
static bool opens_after(uint32_t good, uint32_t bad)
{
    calls(c, ONE, good, 0, 11);
    calls(c, ONE, 0, bad, 11);
    go_on();
    go_on();
    return share_of("shop") == 0;
}

/* Waits for the next probe and ends it so. Returns how long it took to come. */
static uint64_t probe(enum observer_outcome outcome)
{
    struct tag *shop = tag_of(c, "shop");
    const uint64_t from_ms = c->time.now_ms;

    while (shop->probe.number == 0) {
        assert_true(c->time.now_ms < from_ms + 3600000);
        go_on();
    }
    const uint64_t number = shop->probe.number, took_ms = c->time.now_ms - from_ms;
    shop->probe.number = 0;
    observer_probed(c->observer, SLICE("shop"), number, outcome, 0, &c->time);
    go_on();
    go_on();
    return took_ms;
}

static void assert_about(uint64_t got_ms, uint64_t wanted_ms)
{
    assert_in_range(got_ms, wanted_ms - LATE_MS, wanted_ms + LATE_MS);
}

static void open_and_pass_probes(void)
{
    assert_true(opens_after(0, 10));
    for (unsigned i = 0; i < 3; i++)
        probe(OBSERVER_GOOD);
}

/* With a call that succeeds every so often: how long the share stays as it is. */
static uint64_t step_lasts(uint64_t every_ms)
{
    const uint32_t share = share_of("shop");
    uint64_t ms = 0;

    for (; share_of("shop") == share && ms < 3600000; ms += TURN_MS) {
        if (ms % every_ms == 0)
            calls(c, ONE, 1, 0, 11);
        go_on();
    }
    return ms;
}

/* ---- when it opens ---- */

static void one_that_is_switched_off_never_opens(void **state)
{
    (void)state;
    configure(1, "breaker: {enabled: false}");
    for (unsigned i = 0; i < 10; i++)
        assert_false(opens_after(0, 10));
    assert_int_equal(agreed.state, BREAKER_CLOSED);
}

static void one_of_a_node_opens_there_and_nowhere_else(void **state)
{
    (void)state;
    configure(1, "breaker: {scope: node}");
    assert_true(opens_after(0, 10));
    assert_int_equal(agreed.state, BREAKER_CLOSED);
}

static void failures_count_for_as_long_as_the_window_is(void **state)
{
    (void)state;
    configure(1, "breaker: {window: 60s, failureRatio: 50%}");
    for (unsigned i = 0; i < 4; i++) { /* twenty calls, but over 80 s and more */
        assert_false(opens_after(1, 4));
        wait(c, 27000);
    }
    wait(c, 60000);
    for (unsigned i = 0; i < 3; i++) {
        assert_false(opens_after(1, 4));
        wait(c, 15000);
    }
    assert_true(opens_after(1, 4));
}

static void the_ratio_counts_from_so_many_requests_on(void **state)
{
    (void)state;
    configure(1, "breaker: {minRequests: 8, failureRatio: 50%}");
    assert_false(opens_after(3, 4));
    calls(c, ONE, 1, 0, 11); /* ends the row */
    assert_true(opens_after(0, 1));
}

static void so_large_a_part_has_to_fail(void **state)
{
    (void)state;
    configure(1, "breaker: {failureRatio: 20%}");
    assert_false(opens_after(80, 19));
    assert_true(opens_after(0, 1));
}

static void of_few_requests_so_many_have_to_fail_in_a_row(void **state)
{
    (void)state;
    configure(1, "breaker: {consecutive: 8}");
    assert_false(opens_after(0, 7));
    assert_true(opens_after(0, 1));
}

/* ---- for how long ---- */

static void it_is_open_for_its_base_then_twice_as_long_up_to_its_max(void **state)
{
    (void)state;
    configure(1, "breaker: {open: {base: 20s, max: 50s, jitter: 0%}}");
    assert_true(opens_after(0, 10));
    assert_about(probe(OBSERVER_BAD), 20000);
    assert_about(probe(OBSERVER_BAD), 40000);
    assert_about(probe(OBSERVER_BAD), 50000);
    assert_about(probe(OBSERVER_BAD), 50000);
}

static void the_time_open_spreads_by_its_jitter(void **state)
{
    uint64_t least_ms = UINT64_MAX, most_ms = 0;
    (void)state;

    configure(1, "breaker: {open: {base: 10s, max: 10s, jitter: 60%}}");
    assert_true(opens_after(0, 10));
    for (unsigned i = 0; i < 200; i++) {
        const uint64_t ms = probe(OBSERVER_BAD);
        least_ms = ms < least_ms ? ms : least_ms;
        most_ms = ms > most_ms ? ms : most_ms;
    }
    assert_about(least_ms, 4000);
    assert_about(most_ms, 16000);
}

static void a_doubling_is_forgotten_after_so_long_with_successes(void **state)
{
    (void)state;
    configure(
        1, "breaker: {failureRatio: 50%, open: {base: 5s, jitter: 0%, decay: 10s}, ramp: "
           "{steps: [50%]}}");
    assert_true(opens_after(0, 10));
    probe(OBSERVER_BAD);
    probe(OBSERVER_BAD);
    assert_about(probe(OBSERVER_GOOD), 20000);
    probe(OBSERVER_GOOD);
    probe(OBSERVER_GOOD);
    step_lasts(TURN_MS);
    for (unsigned ms = 0; ms < 15000; ms += 2 * TURN_MS)
        assert_false(opens_after(1, 0));
    assert_true(opens_after(0, 1000));
    assert_about(probe(OBSERVER_GOOD), 10000);
}

/* ---- the way back ---- */

static void so_many_probes_have_to_pass_in_a_row(void **state)
{
    (void)state;
    configure(1, "breaker: {probes: 5}");
    open_and_pass_probes();
    assert_int_equal(share_of("shop"), 0);
    probe(OBSERVER_BAD);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(share_of("shop"), 0);
        probe(OBSERVER_GOOD);
    }
    assert_int_equal(share_of("shop"), 1000);
}

static void calls_come_back_by_its_steps_each_for_its_time(void **state)
{
    (void)state;
    configure(1, "breaker: {ramp: {steps: [30%, 70%], stepTime: 12s}}");
    open_and_pass_probes();
    assert_int_equal(share_of("shop"), 3000);
    assert_about(step_lasts(TURN_MS), 12000);
    assert_int_equal(share_of("shop"), 7000);
    assert_about(step_lasts(TURN_MS), 12000);
    assert_int_equal(share_of("shop"), GW_SHARE_ALL);
}

static void a_step_waits_for_so_many_requests(void **state)
{
    (void)state;
    configure(1, "breaker: {ramp: {stepTime: 5s, minRequests: 100}}");
    open_and_pass_probes();
    assert_in_range(step_lasts(100), 9900, 10000 + OBSERVER_BATCH_MS + 1000);
}

static void but_no_longer_than_so_many_times_its_time(void **state)
{
    (void)state;
    configure(1, "breaker: {ramp: {stepTime: 5s, extend: 6}}");
    open_and_pass_probes();
    assert_about(step_lasts(4000), 30000);
}

/* ---- endpoints ---- */

static void without_outliers_an_endpoint_that_fails_is_still_called(void **state)
{
    (void)state;
    configure(4, "outlier: {enabled: false}");
    fails(c, ONE);
    go_on();
    assert_int_equal(share_of(ONE), GW_SHARE_ALL);
}

static void no_more_endpoints_are_ejected_than_may_be(void **state)
{
    (void)state;
    configure(10, "outlier: {maxEjected: 20%}");
    fails(c, ONE);
    fails(c, TWO);
    go_on();
    fails(c, THREE);
    go_on();
    assert_int_equal(share_of(ONE), 0);
    assert_int_equal(share_of(TWO), 0);
    assert_int_equal(share_of(THREE), GW_SHARE_ALL);
}

/* Both fall, which is more than requests could eject. */
static void assert_checks_take_endpoints_out(void)
{
    observer_checked(c->observer, SLICE(ONE), CHECK_FAILS, &c->time);
    observer_checked(c->observer, SLICE(TWO), CHECK_FAILS, &c->time);
    go_on();
    assert_int_equal(share_of(ONE), 0);
    assert_int_equal(share_of(TWO), 0);
    for (unsigned i = 0; i < 1000 && share_of(ONE) == 0; i++) {
        observer_probed(c->observer, SLICE(ONE), tag_of(c, ONE)->probe.number,
                        OBSERVER_GOOD, 0, &c->time);
        go_on();
    }
    go_on();
    assert_int_equal(share_of(ONE), 1000);
    assert_int_equal(share_of(TWO), 0);
}

static void a_node_that_is_left_to_itself_goes_by_its_checks(void **state)
{
    (void)state;
    configure(3, "breaker: {scope: node}");
    assert_checks_take_endpoints_out();
}

static void so_does_one_without_a_quorum(void **state)
{
    (void)state;
    configure(3, "");
    observer_led(c->observer, 0, 2, &c->time);
    wait(c, OBSERVER_ALONE_MS);
    go_on();
    assert_checks_take_endpoints_out();
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(one_that_is_switched_off_never_opens),
        TEST(one_of_a_node_opens_there_and_nowhere_else),
        TEST(failures_count_for_as_long_as_the_window_is),
        TEST(the_ratio_counts_from_so_many_requests_on),
        TEST(so_large_a_part_has_to_fail),
        TEST(of_few_requests_so_many_have_to_fail_in_a_row),
        TEST(it_is_open_for_its_base_then_twice_as_long_up_to_its_max),
        TEST(the_time_open_spreads_by_its_jitter),
        TEST(a_doubling_is_forgotten_after_so_long_with_successes),
        TEST(so_many_probes_have_to_pass_in_a_row),
        TEST(calls_come_back_by_its_steps_each_for_its_time),
        TEST(a_step_waits_for_so_many_requests),
        TEST(but_no_longer_than_so_many_times_its_time),
        TEST(without_outliers_an_endpoint_that_fails_is_still_called),
        TEST(no_more_endpoints_are_ejected_than_may_be),
        TEST(a_node_that_is_left_to_itself_goes_by_its_checks),
        TEST(so_does_one_without_a_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
