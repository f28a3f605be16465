/* How Cluster.failover and a Region's fields, applied through the log, decide when a
 * region is evacuated and restored. Time is simulated in steps of one second. */
#include "node/control/traffic/region.h"
#include "tests/unit/node/control/configured_fixture.h"

#define REGIONS(eu, us)  OBJECT("Region", "eu", eu) OBJECT("Region", "us", us)
#define FAILOVER(fields) CLUSTER("failover: {" fields "}") REGIONS("", "")
#define DAMPING(fields)                                                                   \
    FAILOVER(                                                                             \
        "evacuateAfter: 1s, cleanFor: 0s, steps: [100%], stepTime: 1s, damping: {" fields \
        "}")

#define NEVER 86400u /* seconds */

enum { EU, US };

static struct buffer entry;
static struct region_act act; /* borrows from the entry */
static uint64_t now_ms;

/* Both regions are well, and always were. */
static void begin(const char *yaml)
{
    struct region_act seen;

    configure(yaml);
    region_state(&control)->decided = (struct regions){0};
    region_act_of(&control, &seen);
    buffer_deinit(&entry);
    buffer_init(&entry, 0);
    region_act_pack(&entry, &seen);
    assert_true(region_act_unpack(buffer_slice(&entry), &act));
    assert_int_equal(act.observation_count, 2);
    act.observations[EU].is_well = act.observations[US].is_well = true;
}

static uint32_t seconds_until(enum region_phase phase)
{
    struct region_observation *us = &act.observations[US];
    uint32_t seconds = 0;

    while (seconds < NEVER &&
           regions_phase(&region_state(&control)->decided, us->name) != phase) {
        seconds++;
        now_ms += 1000;
        *(us->is_well ? &us->clean_ms : &us->absent_ms) += 1000;
        regions_decide(&region_state(&control)->decided, &act.rules, act.observations, 2,
                       now_ms);
    }
    return seconds;
}

/* Region "us" becomes unreachable. Returns the seconds until it is evacuated. */
static uint32_t goes_after(void)
{
    act.observations[US].is_well = false;
    act.observations[US].clean_ms = 0;
    return seconds_until(REGION_EVACUATED);
}

/* It is well again: after how many seconds does it get traffic? */
static uint32_t returns_after(void)
{
    act.observations[US].is_well = true;
    act.observations[US].absent_ms = 0;
    return seconds_until(REGION_RECOVERING);
}

/* It goes and returns so many times: how long the last return took. */
static uint32_t flaps(unsigned times)
{
    uint32_t seconds = 0;

    while (times-- > 0) {
        assert_int_not_equal(seconds_until(REGION_ACTIVE), NEVER);
        assert_int_not_equal(goes_after(), NEVER);
        seconds = returns_after();
    }
    return seconds;
}

static uint32_t share(void)
{
    return regions_share(&region_state(&control)->decided, &act.rules, SLICE("us"), now_ms);
}

static void in_manual_mode_a_lost_region_waits_for_a_person(void **state)
{
    (void)state;
    begin(FAILOVER("mode: manual"));
    assert_int_equal(goes_after(), NEVER);
    begin(FAILOVER("mode: auto"));
    assert_int_equal(goes_after(), 15);
}

static void a_lost_region_goes_after_the_time_that_is_set(void **state)
{
    (void)state;
    begin(FAILOVER("evacuateAfter: 40s"));
    assert_int_equal(goes_after(), 40);
    assert_int_equal(share(), 0);
}

static void it_returns_once_it_was_clean_for_long_enough(void **state)
{
    (void)state;
    begin(FAILOVER("cleanFor: 70s"));
    assert_int_equal(flaps(1), 70);
}

static void with_manual_failback_it_stays_away(void **state)
{
    (void)state;
    begin(FAILOVER("failback: manual"));
    assert_int_equal(flaps(1), NEVER);
    begin(FAILOVER("failback: auto"));
    assert_int_equal(flaps(1), 300);
}

static void a_regions_own_failback_wins(void **state)
{
    (void)state;
    begin(REGIONS("", "failback: manual"));
    assert_int_equal(flaps(1), NEVER);
    begin(CLUSTER("failover: {failback: manual}") REGIONS("", "failback: auto"));
    assert_int_equal(flaps(1), 300);
}

static void traffic_returns_by_the_steps_each_for_its_time(void **state)
{
    static const uint32_t shares[] = {100, 200, 300, 400, 500, 600, 700, 8000};

    (void)state;
    begin(FAILOVER("steps: [1%, 2%, 3%, 4%, 5%, 6%, 7%, 80%], stepTime: 7s"));
    flaps(1);
    for (unsigned second = 0; second < 8 * 7; second++) {
        assert_int_equal(share(), shares[second / 7]);
        regions_decide(&region_state(&control)->decided, &act.rules, act.observations, 2,
                       now_ms += 1000);
    }
    assert_int_equal(share(), REGION_SHARE_ALL);
}

/* By default 1000 for each time, suppressed from 2000 until 750, halved in 900 s. */
static void a_higher_penalty_holds_it_back_the_first_time(void **state)
{
    (void)state;
    begin(DAMPING(""));
    assert_int_equal(flaps(1), 1);
    begin(DAMPING("penalty: 3000"));
    assert_in_range(flaps(1), 1799, 1802);
}

static void it_is_held_back_only_above_suppress(void **state)
{
    (void)state;
    begin(DAMPING("suppress: 4500"));
    assert_int_equal(flaps(3), 1);
    assert_int_equal(flaps(1), 1);
    assert_in_range(flaps(1), 2 * 900, 3 * 900);
}

static void it_is_held_back_until_the_penalty_is_below_reuse(void **state)
{
    (void)state;
    begin(DAMPING("penalty: 3000, reuse: 1500"));
    assert_in_range(flaps(1), 899, 902);
}

static void the_penalty_halves_in_a_half_life(void **state)
{
    (void)state;
    begin(DAMPING("penalty: 3000, halfLife: 1m"));
    assert_in_range(flaps(1), 119, 122);
}

static void the_cap_bounds_how_long_it_is_held_back(void **state)
{
    (void)state;
    begin(DAMPING("penalty: 100000, cap: 6000"));
    assert_in_range(flaps(1), 2699, 2702);
}

static enum result evacuate_with(uint64_t load)
{
    const struct region_order order = {.type = REGION_EVACUATE, .name = SLICE("us")};
    struct error err = ERROR_NONE;

    act.observations[US].load = load;
    return regions_order(&region_state(&control)->decided, &order, act.observations, 2,
                         now_ms, &err);
}

static void an_evacuation_is_refused_without_enough_remaining_capacity(void **state)
{
    (void)state;
    begin(REGIONS("capacity: 6000/1m", ""));
    assert_int_equal(evacuate_with(101), GW_CONFLICT);
    assert_int_equal(evacuate_with(100), GW_OK);
}

static void a_tiny_capacity_is_known_and_a_huge_one_stops_no_failover(void **state)
{
    (void)state;
    begin(REGIONS("capacity: 30/1m", ""));
    assert_int_equal(evacuate_with(2), GW_CONFLICT);
    begin(REGIONS("capacity: 9999999999/1s", ""));
    assert_int_equal(goes_after(), 15);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(in_manual_mode_a_lost_region_waits_for_a_person),
        TEST(a_lost_region_goes_after_the_time_that_is_set),
        TEST(it_returns_once_it_was_clean_for_long_enough),
        TEST(with_manual_failback_it_stays_away),
        TEST(a_regions_own_failback_wins),
        TEST(traffic_returns_by_the_steps_each_for_its_time),
        TEST(a_higher_penalty_holds_it_back_the_first_time),
        TEST(it_is_held_back_only_above_suppress),
        TEST(it_is_held_back_until_the_penalty_is_below_reuse),
        TEST(the_penalty_halves_in_a_half_life),
        TEST(the_cap_bounds_how_long_it_is_held_back),
        TEST(an_evacuation_is_refused_without_enough_remaining_capacity),
        TEST(a_tiny_capacity_is_known_and_a_huge_one_stops_no_failover),
    };

    buffer_init(&entry, 0);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    buffer_deinit(&entry);
    return failed;
}
