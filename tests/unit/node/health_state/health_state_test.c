/* The health state: each key has one slot that never moves and starts as up. Tests
 * published decisions and which requests they admit. */
#include "node/health_state/health_state.h"

#include "node/health_state/failure_run.h"
#include "node/health_state/health_state_internal.h"
#include "node/health_state/symptom.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void a_key_has_one_slot_that_starts_up(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();

    struct health_slot *a = health_slot_ref(health_state, SLICE("hello/127.0.0.1:80"));
    struct health_slot *b = health_slot_ref(health_state, SLICE("hello/127.0.0.1:80"));
    struct health_slot *other = health_slot_ref(health_state, SLICE("hello/127.0.0.1:81"));
    assert_ptr_equal(a, b);
    assert_ptr_not_equal(a, other);
    assert_int_equal(health_slot_state(a), HEALTH_STATE_UP);

    health_slot_set(a, HEALTH_STATE_DOWN);
    assert_int_equal(health_slot_state(b), HEALTH_STATE_DOWN);
    assert_int_equal(health_slot_state(other), HEALTH_STATE_UP);

    health_slot_unref(health_state, a);
    assert_int_equal(health_slot_state(b), HEALTH_STATE_DOWN);
    health_slot_unref(health_state, b);
    health_slot_unref(health_state, other);
    health_slot_unref(health_state, NULL);
    assert_int_equal(health_slot_count(health_state), 0);
    health_state_free(health_state);
    health_state_free(NULL);
}

static void a_slot_given_back_starts_again_as_up(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();

    struct health_slot *slot = health_slot_ref(health_state, SLICE("a/x:1"));
    health_slot_set(slot, HEALTH_STATE_DOWN);
    health_slot_unref(health_state, slot);
    assert_null(health_slot_find(health_state, SLICE("a/x:1")));
    struct health_slot *again = health_slot_ref(health_state, SLICE("b/x:1"));
    assert_ptr_equal(slot, again);
    assert_int_equal(health_slot_state(again), HEALTH_STATE_UP);
    health_slot_unref(health_state, again);
    health_state_free(health_state);
}

static void slots_do_not_move_while_thousands_are_made(void **state)
{
    (void)state;
    enum { COUNT = 5000 };
    static struct health_slot *slots[COUNT];
    struct health_state *health_state = health_state_new();
    char key[32];

    for (int i = 0; i < COUNT; i++) {
        snprintf(key, sizeof key, "s/%d", i);
        slots[i] = health_slot_ref(health_state, slice_from_string(key));
        health_slot_set(slots[i], i % 2 == 0 ? HEALTH_STATE_DRAINING : HEALTH_STATE_UP);
    }
    for (int i = 0; i < COUNT; i++) {
        snprintf(key, sizeof key, "s/%d", i);
        struct health_slot *found = health_slot_find(health_state, slice_from_string(key));
        assert_ptr_equal(found, slots[i]);
        assert_int_equal(health_slot_state(found),
                         i % 2 == 0 ? HEALTH_STATE_DRAINING : HEALTH_STATE_UP);
        health_slot_unref(health_state, found);
        health_slot_unref(health_state, found);
    }
    assert_int_equal(health_slot_count(health_state), 0);
    health_state_free(health_state);
}

static void *churn(void *context)
{
    struct health_state *health_state = context;
    char key[32];

    for (int i = 0; i < 20000; i++) {
        snprintf(key, sizeof key, "s/%d", i % 37);
        struct health_slot *slot = health_slot_ref(health_state, slice_from_string(key));
        health_slot_set(slot, HEALTH_STATE_DOWN);
        (void)health_slot_state(slot);
        health_slot_unref(health_state, slot);
    }
    return NULL;
}

static void threads_may_take_and_give_back_at_once(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    pthread_t threads[4];

    for (int i = 0; i < 4; i++)
        pthread_create(&threads[i], NULL, churn, health_state);
    for (int i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(health_slot_count(health_state), 0);
    health_state_free(health_state);
}

static void an_endpoint_holds_the_slot_of_its_service(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();

    struct health_slot *endpoint = health_slot_ref(health_state, SLICE("a/x:1"));
    struct health_slot *service = health_slot_find(health_state, SLICE("a"));
    assert_non_null(service);
    health_slot_unref(health_state, service);
    assert_int_equal(health_slot_count(health_state), 2);
    health_slot_unref(health_state, endpoint);
    assert_int_equal(health_slot_count(health_state), 0);
    health_state_free(health_state);
}

/* --- what is said ------------------------------------------------------------- */

static struct rng chance;

static struct health_request call_of(uint64_t client, uint64_t now_ms)
{
    return (struct health_request){client, now_ms, &chance};
}

static unsigned admitted(struct health_slot *slot, unsigned calls)
{
    const struct health_request call = call_of(1, 1000);
    unsigned count = 0;
    uint64_t trial;

    for (unsigned i = 0; i < calls; i++)
        count += health_slot_admit(slot, &call, &trial);
    return count;
}

static void a_share_of_the_requests_gets_through(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    struct health_slot *slot = health_slot_ref(health_state, SLICE("a"));

    assert_int_equal(admitted(slot, 1000), 1000);
    health_slot_publish(slot, &(struct health_decision){.share = 2500});
    assert_int_equal(health_slot_state(slot), HEALTH_STATE_UP);
    assert_in_range(admitted(slot, 10000), 2250, 2750);
    health_slot_publish(slot, &(struct health_decision){.share = 0});
    assert_int_equal(health_slot_state(slot), HEALTH_STATE_DOWN);
    assert_int_equal(admitted(slot, 1000), 0);
    health_slot_publish(
        slot, &(struct health_decision){.share = HEALTH_STATE_ALL, .is_draining = true});
    assert_int_equal(health_slot_state(slot), HEALTH_STATE_DRAINING);
    assert_int_equal(health_slot_share(slot), 0);
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

static void a_refusal_says_why_and_for_how_long(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    struct health_slot *slot = health_slot_ref(health_state, SLICE("a"));
    uint64_t trial;

    assert_int_equal(health_slot_asked_ms(slot), 0);
    health_slot_publish(slot, &(struct health_decision){.by = HEALTH_STATE_BY_NODE,
                                                        .verdict = 77,
                                                        .next_ms = 6001,
                                                        .is_panic = true});
    const struct health_request call = call_of(1, 1000);
    assert_false(health_slot_admit(slot, &call, &trial));
    assert_int_equal(health_slot_asked_ms(slot), 1000);
    assert_int_equal(health_slot_retry_after_s(slot, 1000), 6);
    assert_int_equal(health_slot_retry_after_s(slot, 9000), 1);
    assert_int_equal(health_slot_verdict(slot), 77);
    assert_int_equal(health_slot_by(slot), HEALTH_STATE_BY_NODE);
    assert_true(health_slot_is_panic(slot));
    health_slot_unref(health_state, slot);

    slot = health_slot_ref(health_state, SLICE("b"));
    assert_int_equal(health_slot_verdict(slot), 0);
    assert_false(health_slot_is_panic(slot));
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

static void a_drain_begins_when_it_is_first_said(void **state)
{
    struct health_state *health_state = health_state_new();
    struct health_slot *slot = health_slot_ref(health_state, SLICE("shop/10.0.0.1:80"));

    (void)state;
    health_slot_publish(slot,
                        &(struct health_decision){.is_draining = true, .said_ms = 1000});
    health_slot_publish(slot,
                        &(struct health_decision){.is_draining = true, .said_ms = 2000});
    assert_int_equal(health_slot_drained_ms(slot), 1000);
    health_slot_publish(slot, &(struct health_decision){.said_ms = 3000});
    assert_int_equal(health_slot_drained_ms(slot), 0);
    health_slot_publish(slot,
                        &(struct health_decision){.is_draining = true, .said_ms = 4000});
    assert_int_equal(health_slot_drained_ms(slot), 4000);
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

static void a_service_is_calm_once_its_restricted_route_is_removed(void **state)
{
    struct health_state *health_state = health_state_new();
    struct health_slot *service = health_slot_ref(health_state, SLICE("shop"));
    struct health_slot *route = health_slot_ref(health_state, SLICE("shop:cart"));

    (void)state;
    health_slot_set(route, HEALTH_STATE_DOWN);
    assert_false(health_slot_is_unrestricted(service));
    health_slot_unref(health_state, route);
    assert_true(health_slot_is_unrestricted(service));
    health_slot_unref(health_state, service);
    health_state_free(health_state);
}

static void a_healthy_slot_has_no_detail_and_a_reused_one_is_cleared(void **state)
{
    struct health_state *health_state = health_state_new();
    struct health_slot *slot = health_slot_ref(health_state, SLICE("a"));
    (void)state;

    health_slot_set(slot, HEALTH_STATE_UP);
    health_slot_publish_remote(slot, 1, true);
    failure_run_record(slot, true, 1, 1000);
    symptom_record_check(slot, SYMPTOM_NONE, 1000);
    assert_null(atomic_load(&slot->detail));
    health_slot_hole_set(slot, 2000);
    assert_true(health_slot_is_hole(slot, 1000));
    health_slot_unref(health_state, slot);
    assert_ptr_equal(health_slot_ref(health_state, SLICE("b")), slot);
    assert_false(health_slot_is_hole(slot, 1000));
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

int main(void)
{
    rng_init(&chance, 1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_has_one_slot_that_starts_up),
        cmocka_unit_test(a_slot_given_back_starts_again_as_up),
        cmocka_unit_test(a_healthy_slot_has_no_detail_and_a_reused_one_is_cleared),
        cmocka_unit_test(slots_do_not_move_while_thousands_are_made),
        cmocka_unit_test(threads_may_take_and_give_back_at_once),
        cmocka_unit_test(an_endpoint_holds_the_slot_of_its_service),
        cmocka_unit_test(a_share_of_the_requests_gets_through),
        cmocka_unit_test(a_refusal_says_why_and_for_how_long),
        cmocka_unit_test(a_drain_begins_when_it_is_first_said),
        cmocka_unit_test(a_service_is_calm_once_its_restricted_route_is_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
