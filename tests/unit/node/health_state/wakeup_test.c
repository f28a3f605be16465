/* The health thread is woken by the first failure, not by every one. */
#include "node/health_state/health_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

static uint64_t rings(struct health_state *health_state)
{
    uint64_t count = 0;

    return read(health_state_wakeup_fd(health_state), &count, sizeof count) == sizeof count
               ? count
               : 0;
}

static void the_first_failure_rings_once(void **state)
{
    struct health_state *health_state = health_state_new();
    struct health_slot *slot = health_slot_ref(health_state, SLICE("shop/a:1"));
    struct health_state_shard *shard = health_state_shard(health_state, 0);
    (void)state;

    health_state_record(shard, slot, HEALTH_STATE_BAD, 1, 1000);
    assert_int_equal(rings(health_state), 0); /* no listener yet */
    health_state_wakeup_arm(health_state);
    health_state_record(shard, slot, HEALTH_STATE_GOOD, 1, 1000);
    assert_int_equal(rings(health_state), 0);
    for (int i = 0; i < 5; i++)
        health_state_record(shard, slot, HEALTH_STATE_BAD, 1, 1000);
    assert_int_equal(rings(health_state), 1);
    health_state_record(shard, slot, HEALTH_STATE_BAD, 1, 1000);
    assert_int_equal(rings(health_state), 0);
    health_state_wakeup_arm(health_state);
    health_state_record(shard, slot, HEALTH_STATE_BAD, 1, 1000);
    assert_int_equal(rings(health_state), 1);
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_first_failure_rings_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
