/* Without a quorum, a node must neither flood an upstream that is down nor avoid one
 * that is up. */
#include "resilience/breaker/local_breaker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct breaker_rules rules = {.is_shared = true,
                                           .open_base_ms = 5000,
                                           .open_max_ms = 300000,
                                           .decay_ms = 60000,
                                           .probes = 3,
                                           .step_count = 4,
                                           .steps = {1000, 2500, 5000, 10000},
                                           .step_ms = 5000,
                                           .step_requests = 20,
                                           .step_extend = 3};

static struct local_breaker begun(const struct breaker *verdict, uint64_t now_ms)
{
    struct local_breaker alone;
    struct rng rng;

    rng_init(&rng, 1);
    local_breaker_begin(&alone, &rules, verdict, 1000000, &rng, now_ms);
    return alone;
}

static void turn(struct local_breaker *alone, bool is_bad, uint64_t now_ms)
{
    struct rng rng;

    rng_init(&rng, 1);
    local_breaker_turn(alone, &rules, is_bad, &rng, now_ms);
}

static void probed(struct local_breaker *alone, bool is_good, uint64_t now_ms)
{
    struct rng rng;

    rng_init(&rng, 1);
    local_breaker_probed(alone, &rules, is_good, &rng, now_ms);
}

static void what_fails_here_is_left_alone_for_twice_the_time(void **state)
{
    struct local_breaker alone = begun(NULL, 0);
    (void)state;

    turn(&alone, false, 100);
    assert_int_equal(local_breaker_share(&alone, &rules), 10000);
    turn(&alone, true, 100);
    assert_int_equal(local_breaker_share(&alone, &rules), 0);
    assert_false(local_breaker_wants_probe(&alone, 10099));
    assert_true(local_breaker_wants_probe(&alone, 10100));
    probed(&alone, false, 10100);
    assert_false(local_breaker_wants_probe(&alone, 30099));
    assert_true(local_breaker_wants_probe(&alone, 30100));
}

static void a_frozen_open_verdict_is_probed_and_ends_here(void **state)
{
    struct local_breaker alone =
        begun(&(struct breaker){.state = BREAKER_OPEN, .level = 1}, 0);
    (void)state;

    assert_true(local_breaker_wants_probe(&alone, 20000));
    probed(&alone, true, 20000);
    assert_true(local_breaker_wants_probe(&alone, 20001)); /* the next at once */
    probed(&alone, true, 20001);
    assert_int_equal(local_breaker_share(&alone, &rules), 0);
    probed(&alone, true, 20002);
    assert_int_equal(local_breaker_share(&alone, &rules), 1000);
}

static void the_ramp_goes_on_from_its_step_by_what_comes(void **state)
{
    struct local_breaker alone =
        begun(&(struct breaker){.state = BREAKER_RECOVERING, .step = 2}, 0);
    (void)state;

    assert_int_equal(local_breaker_share(&alone, &rules), 5000);
    turn(&alone, false, 1000000);
    assert_int_equal(local_breaker_share(&alone, &rules), 5000); /* no requests: it holds */
    local_breaker_count(&alone, 1, 0);
    turn(&alone, false, 1000000);
    assert_int_equal(alone.step, 3);
    local_breaker_count(&alone, 19, 0);
    turn(&alone, false, 1010000);
    assert_int_equal(alone.state, LOCAL_BREAKER_RECOVERING);
    local_breaker_count(&alone, 0, 1);
    turn(&alone, false, 1010000);
    assert_int_equal(alone.state, LOCAL_BREAKER_CLOSED);
}

static void trouble_in_the_ramp_opens_it_for_longer(void **state)
{
    struct local_breaker alone = begun(&(struct breaker){.state = BREAKER_RECOVERING}, 0);
    (void)state;

    turn(&alone, true, 0);
    assert_int_equal(alone.level, 1);
    assert_false(local_breaker_wants_probe(&alone, 19999));
    assert_true(local_breaker_wants_probe(&alone, 20000));
}

static void the_level_falls_with_successes_alone(void **state)
{
    struct local_breaker alone = begun(&(struct breaker){.level = 2}, 0);
    (void)state;

    turn(&alone, false, 60000);
    turn(&alone, false, 120000);
    assert_int_equal(alone.level, 2);
    local_breaker_count(&alone, 1, 0);
    turn(&alone, false, 180000);
    assert_int_equal(alone.level, 1);
}

static void what_was_forced_holds_to_its_end(void **state)
{
    struct breaker forced = {.state = BREAKER_FORCED_OPEN, .next_ms = 1007000};
    struct local_breaker alone = begun(&forced, 500);
    (void)state;

    turn(&alone, false, 7499);
    assert_false(local_breaker_wants_probe(&alone, 7499));
    turn(&alone, false, 7500);
    assert_true(local_breaker_wants_probe(&alone, 7500));
    assert_int_equal(local_breaker_share(&alone, &rules), 0);

    forced.state = BREAKER_FORCED_CLOSED;
    alone = begun(&forced, 500);
    turn(&alone, true, 7499);
    assert_int_equal(local_breaker_share(&alone, &rules), 10000);
    turn(&alone, false, 7500);
    turn(&alone, true, 7501);
    assert_int_equal(local_breaker_share(&alone, &rules), 0);
}

static void nodes_that_lost_the_quorum_together_do_not_probe_together(void **state)
{
    struct breaker_rules spread = rules;
    uint64_t first_ms = UINT64_MAX, last_ms = 0;
    (void)state;

    spread.jitter = 2000;
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct breaker verdict = {.state = BREAKER_OPEN};
        struct local_breaker alone;
        struct rng rng;
        rng_init(&rng, seed);
        local_breaker_begin(&alone, &spread, &verdict, 0, &rng, 0);
        first_ms = alone.next_ms < first_ms ? alone.next_ms : first_ms;
        last_ms = alone.next_ms > last_ms ? alone.next_ms : last_ms;
    }
    assert_in_range(first_ms, 8000, 9000);
    assert_in_range(last_ms, 11000, 12000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_fails_here_is_left_alone_for_twice_the_time),
        cmocka_unit_test(a_frozen_open_verdict_is_probed_and_ends_here),
        cmocka_unit_test(the_ramp_goes_on_from_its_step_by_what_comes),
        cmocka_unit_test(trouble_in_the_ramp_opens_it_for_longer),
        cmocka_unit_test(the_level_falls_with_successes_alone),
        cmocka_unit_test(what_was_forced_holds_to_its_end),
        cmocka_unit_test(nodes_that_lost_the_quorum_together_do_not_probe_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
