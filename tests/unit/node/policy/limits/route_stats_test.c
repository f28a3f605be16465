/* Per-route traffic counts and top clients. */
#include "node/policy/limits/route_stats.h"

#include "base/hash.h"
#include "base/rng.h"
#include "model/catalog/config_limits.h"
#include "model/formats/units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct route_stats route_stats;

static int begin(void **state)
{
    (void)state;
    memset(&route_stats, 0, sizeof route_stats);
    return 0;
}

static void what_came_is_taken_once(void **state)
{
    struct anomaly_sample sample;

    (void)state;
    assert_false(route_stats_take(&route_stats, 7, &sample));
    route_stats_add(&route_stats, 7, 200, 10, 1);
    route_stats_add(&route_stats, 7, 503, 20, 2);
    route_stats_add(&route_stats, 7, 401, 30, 3);
    route_stats_add(&route_stats, 7 + ROUTE_STATS_MAX, 200, 5,
                    1); /* another, of the same place */
    assert_true(route_stats_take(&route_stats, 7, &sample));
    assert_int_equal(sample.requests, 3);
    assert_int_equal(sample.errors, 1);
    assert_int_equal(sample.denials, 1);
    assert_int_equal(sample.latency_us, 60);
    assert_true(route_stats_take(&route_stats, 7, &sample));
    assert_int_equal(sample.requests, 0);
    assert_true(route_stats_take(&route_stats, 7 + ROUTE_STATS_MAX, &sample));
    assert_int_equal(sample.requests, 1);
    route_stats_drop(&route_stats, 7);
    assert_false(route_stats_take(&route_stats, 7, &sample));
}

static void as_many_routes_as_apply_accepts_are_counted(void **state)
{
    struct anomaly_sample sample;

    (void)state;
    for (unsigned pass = 0; pass < 2; pass++) {
        for (unsigned i = 0; i < CONFIG_ANOMALY_ROUTES_MAX; i++) {
            const uint64_t route = hash_stable(slice_of(&i, sizeof i)) | 1;
            if (pass == 0)
                route_stats_add(&route_stats, route, 200, 10, 1);
            else
                assert_true(route_stats_take(&route_stats, route, &sample) &&
                            sample.requests == 1);
        }
    }
}

static void the_busiest_client_is_found_among_many(void **state)
{
    struct anomaly_sample sample;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (unsigned i = 0; i < 10000; i++)
        route_stats_add(&route_stats, 7, 200, 1,
                        i % 3 == 0 ? 0xabcdef1234567893 : rng_next(&rng));
    assert_true(route_stats_take(&route_stats, 7, &sample));
    assert_in_range(sample.client, 10000 / 3 - 10000 / 8, 10000 / 3 + 1);
    for (unsigned i = 0; i < 10000; i++)
        route_stats_add(&route_stats, 7, 200, 1, rng_next(&rng));
    assert_true(route_stats_take(&route_stats, 7, &sample));
    assert_true(sample.client < 100);
}

static void a_million_one_time_clients_do_not_evict_a_regular_one(void **state)
{
    static const uint8_t regular[16] = {0x20, 0x01, 0x0d, 0xb8, [15] = 1},
                         late[4] = {192, 0, 2, 7};
    struct anomaly_sample of_regular = {0}, of_late = {0};
    struct route_stat_report report;
    char text[UNIT_TEXT_SIZE];

    (void)state;
    for (uint32_t i = 0; i < 1000000; i++) {
        const uint8_t stranger[4] = {10, (uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i};
        if (i % 100 == 0)
            route_stats_add_client(&route_stats, 7, 503, 2, regular, true);
        if (i % 100 == 0 && i >= 500000)
            route_stats_add_client(&route_stats, 7, 200, 1, late, false);
        route_stats_add_client(&route_stats, 7, 200, 1, stranger, false);
    }
    for (uint32_t i = 0; i < ROUTE_STAT_CLIENTS; i++) {
        assert_true(route_stats_take_client(&route_stats, i, &report));
        cidr_print(&report.client, text);
        if (strcmp(text, "2001:db8::/64") == 0)
            of_regular = report.sample;
        if (strcmp(text, "192.0.2.7/32") == 0)
            of_late = report.sample;
    }
    assert_int_equal(of_regular.errors, 10000);
    assert_int_equal(of_regular.latency_us, 20000);
    assert_in_range(of_late.requests, 4900, 5000);
    assert_true(sizeof route_stats.clients < 1u << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(what_came_is_taken_once, begin),
        cmocka_unit_test_setup(the_busiest_client_is_found_among_many, begin),
        cmocka_unit_test_setup(as_many_routes_as_apply_accepts_are_counted, begin),
        cmocka_unit_test_setup(a_million_one_time_clients_do_not_evict_a_regular_one,
                               begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
