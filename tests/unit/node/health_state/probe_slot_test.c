/* Trials: one request is admitted, and its outcome is reported. */
#include "node/health_state/health_state.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>

#include <cmocka.h>

static struct health_state *health_state;
static struct health_slot *slot, *service;
static struct rng chance;

static int setup(void **state)
{
    (void)state;
    health_state = health_state_new();
    slot = health_slot_ref(health_state, SLICE("a/x:1"));
    service = health_slot_ref(health_state, SLICE("a"));
    health_slot_set(slot, HEALTH_STATE_DOWN);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    health_slot_unref(health_state, slot);
    health_slot_unref(health_state, service);
    health_state_free(health_state);
    return 0;
}

static bool ask(uint64_t client, uint64_t now_ms, uint64_t *ret_trial)
{
    const struct health_request call = {client, now_ms, &chance};
    return health_slot_admit(slot, &call, ret_trial);
}

static void offer(uint64_t number, uint64_t barred)
{
    health_slot_offer(slot, &(struct health_state_trial){number, barred, .until_ms = 500});
}

static void one_call_gets_through_and_its_outcome_is_told(void **state)
{
    (void)state;
    struct health_state_result result;
    uint64_t trial;

    assert_false(ask(1, 100, &trial));
    assert_false(health_slot_has_trials(service));
    offer(7, 0);
    assert_true(health_slot_has_trials(service));
    assert_true(ask(1, 100, &trial));
    assert_int_equal(trial, 7);
    assert_false(health_slot_has_trials(service));
    assert_false(ask(1, 101, &trial));
    assert_int_equal(trial, 0);
    assert_false(health_slot_result(slot, 7, &result));

    health_state_record_trial(slot, 7, HEALTH_STATE_BAD, 1, 130);
    assert_true(health_slot_result(slot, 7, &result));
    assert_int_equal(result.outcome, HEALTH_STATE_BAD);
    assert_int_equal(result.client, 1);
    assert_int_equal(result.at_ms, 130);
    assert_false(health_slot_result(slot, 6, &result));
}

static void the_client_that_failed_the_last_trial_does_not_get_the_next(void **state)
{
    (void)state;
    uint64_t trial;

    offer(7, 42);
    assert_false(ask(42, 100, &trial));
    assert_true(ask(43, 100, &trial));
}

static void a_trial_does_not_begin_late_or_once_withdrawn(void **state)
{
    (void)state;
    uint64_t trial;

    offer(7, 0);
    assert_false(ask(1, 500, &trial));
    assert_true(health_slot_withdraw(slot, 7));
    assert_false(health_slot_has_trials(service));
    assert_false(ask(1, 100, &trial));
    assert_false(health_slot_withdraw(slot, 7));
    offer(8, 0);
    assert_true(ask(1, 100, &trial));
    assert_false(health_slot_withdraw(slot, 8));
}

static void the_late_outcome_of_a_trial_before_changes_nothing(void **state)
{
    (void)state;
    struct health_state_result result;
    uint64_t trial;

    offer(7, 0);
    assert_true(ask(1, 100, &trial));
    offer(8, 0);
    offer(9, 0); /* no request took 8 */
    assert_true(ask(2, 100, &trial));
    assert_int_equal(trial, 9);
    assert_false(health_slot_has_trials(service));
    health_state_record_trial(slot, 7, HEALTH_STATE_BAD, 1, 130);
    assert_false(health_slot_result(slot, 9, &result));
    health_state_record_trial(slot, 9, HEALTH_STATE_GOOD, 2, 140);
    health_state_record_trial(slot, 9, HEALTH_STATE_BAD, 3, 150);
    assert_true(health_slot_result(slot, 9, &result));
    assert_int_equal(result.outcome, HEALTH_STATE_GOOD);
    assert_int_equal(result.client, 2);
}

static _Atomic unsigned taken;
static _Atomic bool is_over;

static void *take_all(void *context)
{
    (void)context;
    struct rng own;
    rng_init(&own, 1);
    const struct health_request call = {1, 100, &own};
    while (!is_over) {
        uint64_t trial = health_slot_try(slot, &call);
        if (trial == 0)
            continue;
        taken++;
        health_state_record_trial(slot, trial, HEALTH_STATE_GOOD, 1, 100);
    }
    return NULL;
}

static void each_trial_goes_to_exactly_one_of_many_threads(void **state)
{
    (void)state;
    enum { TRIALS = 2000 };
    pthread_t threads[3];
    struct health_state_result result;

    taken = 0;
    for (int i = 0; i < 3; i++)
        pthread_create(&threads[i], NULL, take_all, NULL);
    for (uint64_t number = 1; number <= TRIALS; number++) {
        offer(number, 0);
        while (!health_slot_result(slot, number, &result))
            ;
    }
    is_over = true;
    for (int i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(taken, TRIALS);
    assert_false(health_slot_has_trials(service));
}

int main(void)
{
    rng_init(&chance, 1);
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(one_call_gets_through_and_its_outcome_is_told),
        TEST(the_client_that_failed_the_last_trial_does_not_get_the_next),
        TEST(a_trial_does_not_begin_late_or_once_withdrawn),
        TEST(the_late_outcome_of_a_trial_before_changes_nothing),
        TEST(each_trial_goes_to_exactly_one_of_many_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
