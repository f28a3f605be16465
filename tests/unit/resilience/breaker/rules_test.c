/* A breaker's parameters, from the configuration through the log to durations. */
#include "resilience/breaker/rules.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct breaker_rules rules = {.open_base_ms = 5000,
                                           .open_max_ms = 300000,
                                           .jitter = 2000,
                                           .step_count = 2,
                                           .steps = {1000, GW_SHARE_ALL}};

static void the_time_open_doubles_up_to_its_limit(void **state)
{
    (void)state;
    struct breaker_rules plain = rules;

    plain.jitter = 0;
    assert_int_equal(rules_open_ms(&plain, 0, SLICE("a@eu"), 1), 5000);
    assert_int_equal(rules_open_ms(&plain, 3, SLICE("a@eu"), 1), 40000);
    assert_int_equal(rules_open_ms(&plain, 6, SLICE("a@eu"), 1), 300000);
    assert_int_equal(rules_open_ms(&plain, 4000000000u, SLICE("a@eu"), 1), 300000);
    assert_int_equal(rules_level_max(&plain), 6);
}

static void jitter_spreads_keys_and_is_the_same_on_every_node(void **state)
{
    (void)state;
    uint64_t low = UINT64_MAX, high = 0;

    for (uint64_t index = 1; index <= 1000; index++) {
        uint64_t open_ms = rules_open_ms(&rules, 0, SLICE("a@eu"), index);

        assert_int_equal(open_ms, rules_open_ms(&rules, 0, SLICE("a@eu"), index));
        low = open_ms < low ? open_ms : low;
        high = open_ms > high ? open_ms : high;
    }
    assert_in_range(low, 4000, 4050);
    assert_in_range(high, 5950, 6000);
}

static void rules_survive_the_log(void **state)
{
    (void)state;
    struct breaker_rules back = {0};
    struct buffer out;
    struct unpack_reader in;

    buffer_init(&out, 0);
    rules_pack(&out, &rules);
    unpack_reader_init(&in, buffer_slice(&out));
    assert_true(rules_unpack(&in, &back));
    assert_memory_equal(&back, &rules, sizeof back);
    for (size_t size = 0; size < out.size; size++) {
        unpack_reader_init(&in, slice_of(out.data, size));
        assert_false(rules_unpack(&in, &back));
    }
    buffer_deinit(&out);
}

static void the_defaults_are_those_of_the_reference(void **state)
{
    (void)state;
    struct breaker_rules made;
    struct cluster_verdicts verdicts = {.evidence_ms = 10000, .confirm_ms = 2000};
    uint32_t steps[20];
    struct service_spec service = {
        .breaker = {.enabled = true,
                    .window_ms = 10000,
                    .min_requests = 20,
                    .failure_ratio = 5000,
                    .consecutive = 5,
                    .open = {.base_ms = 5000, .max_ms = 300000, .jitter = 2000},
                    .probes = 3,
                    .ramp = {.steps = {steps, 20}, .step_time_ms = 5000}},
        .outlier = {.enabled = true, .max_ejected = 5000}};

    for (uint32_t i = 0; i < 20; i++)
        steps[i] = (i + 1) * 500;
    rules_of_service(&made, &service, &verdicts, 4, 7);
    assert_true(made.is_enabled && made.is_shared);
    assert_int_equal(made.consecutive, 5);
    assert_int_equal(made.endpoints, 4);
    assert_int_equal(made.revision, 7);
    assert_int_equal(made.step_count, RULES_STEPS_MAX);
    assert_int_equal(made.steps[RULES_STEPS_MAX - 1], GW_SHARE_ALL);
    struct breaker_rules later = made;
    later.revision = 9;
    assert_true(rules_equal(&made, &later));
    later.probes = 4;
    assert_false(rules_equal(&made, &later));
    service.breaker.scope = BREAKER_NODE;
    service.outlier.enabled = false;
    rules_of_service(&made, &service, &verdicts, 4, 7);
    assert_false(made.is_shared);
    assert_int_equal(made.ejected_max, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_time_open_doubles_up_to_its_limit),
        cmocka_unit_test(jitter_spreads_keys_and_is_the_same_on_every_node),
        cmocka_unit_test(rules_survive_the_log),
        cmocka_unit_test(the_defaults_are_those_of_the_reference),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
