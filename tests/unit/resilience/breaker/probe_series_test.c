/* The pause between the trials of one node's series of probes. */
#include "resilience/breaker/probe_series.h"
#include "tests/unit/spec.h"

static struct breaker_rules rules;
static struct observer_service config;
static struct series_context context;
static struct series series;

static void begin(bool is_endpoint, const char *fields)
{
    const struct cluster_spec *cluster = spec_from(&cluster_schema, "");

    rules_of_service(&rules, spec_from(&service_schema, fields), &cluster->verdicts, 3, 1);
    config = (struct observer_service){
        .rules = &rules, .request_ms = 60000, .check = OBSERVER_CHECK_CONNECT};
    context = (struct series_context){.config = &config,
                                      .is_endpoint = is_endpoint,
                                      .is_wanted = true,
                                      .now_ms = 1000000};
    series_begin(&series, CAUSE_REQUESTS, context.now_ms, &context);
}

/* Fails a trial after `wait_ms`, and returns the pause until the next one. */
static uint64_t fail_after(uint64_t wait_ms)
{
    context.now_ms += wait_ms;
    series_tried(&series, OBSERVER_BAD, &context);
    return series.trial_ms - context.now_ms;
}

static void the_pause_of_an_endpoint_doubles_up_to_the_longest_open_time(void **state)
{
    (void)state;
    begin(true, "");
    assert_int_equal(fail_after(0), 250);
    for (uint64_t pause_ms = 250; pause_ms < 8000; pause_ms *= 2)
        assert_int_equal(fail_after(pause_ms), 2 * pause_ms);
    assert_int_equal(fail_after(8000), 8000);
}

static void a_new_lease_holder_continues_the_backoff(void **state)
{
    (void)state;
    begin(true, "");
    assert_int_equal(fail_after(6000), 6000);
    begin(true, "");
    assert_int_equal(fail_after(60000), 8000);
}

static void a_successful_trial_restarts_the_backoff(void **state)
{
    (void)state;
    begin(true, "");
    context.now_ms += 60000;
    series_tried(&series, OBSERVER_GOOD, &context);
    assert_int_equal(fail_after(50), 250);
}

static void a_service_is_tried_again_soon_after_a_long_outage(void **state)
{
    (void)state;
    begin(false, "");
    assert_int_equal(fail_after(60000), 250);
}

static void a_set_open_time_is_not_extended(void **state)
{
    (void)state;
    begin(true, "breaker: {open: {base: 1s}}");
    assert_int_equal(fail_after(60000), 250);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_pause_of_an_endpoint_doubles_up_to_the_longest_open_time),
        cmocka_unit_test(a_new_lease_holder_continues_the_backoff),
        cmocka_unit_test(a_successful_trial_restarts_the_backoff),
        cmocka_unit_test(a_service_is_tried_again_soon_after_a_long_outage),
        cmocka_unit_test(a_set_open_time_is_not_extended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
