/* When a compile reads the time zones of quotas again. */
#include "node/policy/consumer_zones.h"
#include "node/policy/consumers.h"
#include "node/policy/limits/calendar_quota.h"
#include "node/policy/policy.h"
#include "node/runtime_config/lookup.h"
#include "tests/unit/node/object.h"

#include <stdlib.h>

static struct catalog catalog;

/* Compiles the next revision, and returns when the first day of ann's quota ends. */
static uint64_t compile_day_end_ms(struct compile_options *options,
                                   struct runtime_config **runtime)
{
    struct runtime_config *previous = *runtime;
    struct error err = ERROR_NONE;

    options->revision++;
    options->previous = previous;
    assert_int_equal(runtime_config_compile(&catalog, options, runtime, &err), GW_OK);
    runtime_config_unref(previous);
    const struct credential *credential = consumers_find(
        lookup_consumers(*runtime), CREDENTIAL_SUBJECT, SLICE("https://id.example|ann"), 1);
    return time_zone_day_end_ms(credential->consumer->rate->quota->zone, 0);
}

static void a_reload_reads_the_zones_even_with_a_new_revision(void **state)
{
    struct health_state *health_state = health_state_new();
    struct compile_options options = {.node_name = SLICE("eu-1"),
                                      .node_region = SLICE("eu"),
                                      .health_state = health_state};
    struct runtime_config *runtime = NULL;

    (void)state;
    catalog_init(&catalog);
    put_object(&catalog, GW "kind: Consumer\nmetadata: {name: ann}\n"
                            "spec: {jwtSubjects: ['https://id.example|ann'], "
                            "quota: {limit: 9, per: day, timeZone: Europe/Berlin}}\n");
    const uint64_t first_ms = compile_day_end_ms(&options, &runtime);
    setenv("TZDIR", "/nonexistent", 1); /* a quota without its zone uses UTC */
    const uint64_t unchanged_ms = compile_day_end_ms(&options, &runtime);
    consumer_zones_invalidate();
    const uint64_t reloaded_ms = compile_day_end_ms(&options, &runtime);
    unsetenv("TZDIR");
    assert_int_equal(unchanged_ms, first_ms);
    assert_int_equal(reloaded_ms, first_ms + 3600000);
    assert_false(consumer_zones_are_outdated(lookup_consumers(runtime)));
    runtime_config_unref(runtime);
    health_state_free(health_state);
    catalog_deinit(&catalog);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reload_reads_the_zones_even_with_a_new_revision),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
