/* Which requests pass an open breaker as extra trials, and how many. */
#include "node/health_state/extra_trial.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { WRITES = 1, READS };
enum { FAILED_CLIENT = 1, OTHER_CLIENT };

static struct health_state *health_state;
static struct health_slot *breaker;
static struct rng rng;
static uint64_t now_ms;

static int set_up(void **state)
{
    (void)state;
    health_state = health_state_new();
    breaker = health_slot_ref(health_state, SLICE("shop"));
    health_slot_publish(breaker, &(struct health_decision){.allows_extra_trials = true});
    rng_init(&rng, 1);
    now_ms = 100000;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    health_slot_unref(health_state, breaker);
    health_state_free(health_state);
    return 0;
}

static bool begin(struct extra_trial *trial, uint64_t class, uint64_t client)
{
    *trial = (struct extra_trial){0};
    return extra_trial_begin(trial, health_state, breaker, class,
                             &(struct health_request){client, now_ms, &rng});
}

/* Sends requests that fail at once. Returns how many were let through. */
static unsigned fail_requests(unsigned count, uint64_t class, uint32_t apart_ms)
{
    unsigned passed = 0;

    for (unsigned i = 0; i < count; i++, now_ms += apart_ms) {
        struct extra_trial trial;
        if (!begin(&trial, class, FAILED_CLIENT))
            continue;
        passed++;
        extra_trial_note_failure(health_state, breaker, class,
                                 &(struct health_request){FAILED_CLIENT, now_ms, &rng});
        extra_trial_end(&trial);
    }
    return passed;
}

static void requests_like_the_failed_ones_are_sampled(void **state)
{
    (void)state;
    assert_in_range(fail_requests(10000, WRITES, 1), 900, 1200);
    now_ms += 250;
    assert_int_equal(fail_requests(40, WRITES, 250), 40);
}

static void another_class_or_client_passes(void **state)
{
    struct extra_trial trial;

    (void)state;
    fail_requests(100, WRITES, 0);
    for (unsigned i = 0; i < 8; i++) {
        assert_true(begin(&trial, READS, FAILED_CLIENT));
        assert_true(begin(&trial, WRITES, OTHER_CLIENT));
    }
}

static void hung_trials_are_bounded_and_leave_room_for_others(void **state)
{
    struct extra_trial trial;
    unsigned in_flight = 0;

    (void)state;
    for (unsigned i = 0; i < 1000; i++, now_ms += 100)
        in_flight += begin(&trial, WRITES, i + 1);
    assert_int_equal(in_flight, 16);
    for (unsigned i = 0; i < 1000; i++, now_ms += 100)
        in_flight += begin(&trial, READS + i, FAILED_CLIENT);
    assert_int_equal(in_flight, 64);
}

static void none_passes_unless_the_breaker_allows_it(void **state)
{
    (void)state;
    health_slot_set(breaker, HEALTH_STATE_DOWN);
    assert_int_equal(fail_requests(100, READS, 100), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(requests_like_the_failed_ones_are_sampled),
        TEST(another_class_or_client_passes),
        TEST(hung_trials_are_bounded_and_leave_room_for_others),
        TEST(none_passes_unless_the_breaker_allows_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
