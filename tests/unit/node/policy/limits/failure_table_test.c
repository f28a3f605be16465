/* Failure counting: windows, eviction, and the queue of ban candidates. */
#include "node/policy/limits/failure_table.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MINUTE UINT64_C(60000)

static struct failure_table failures;
static const struct ban_plan plan = {.name = SLICE("Policy/partners"),
                                     .id = 7,
                                     .rules = {.after = 5, .window_ms = MINUTE},
                                     .ipv6_prefix = 64};

static int start(void **state)
{
    (void)state;
    return failure_table_init(&failures) ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    failure_table_deinit(&failures);
    return 0;
}

static void fail_from(const char *ip, uint64_t now_ms)
{
    uint8_t bytes[16];
    bool is_ip6 = strchr(ip, ':') != NULL;

    assert_int_equal(inet_pton(is_ip6 ? AF_INET6 : AF_INET, ip, bytes), 1);
    failure_table_add(&failures, &plan, bytes, is_ip6, now_ms);
}

static void too_many_failures_within_the_window_make_a_ban_candidate(void **state)
{
    struct ban_candidate strike;

    (void)state;
    for (uint64_t i = 0; i < 4; i++)
        fail_from("192.0.2.7", 1000 + i * 10000);
    assert_false(failure_table_take(&failures, &strike));
    fail_from("192.0.2.7", 36000);
    assert_true(failure_table_take(&failures, &strike));
    assert_int_equal(strike.count, 5);
    assert_int_equal(strike.client.bits, 32);
    assert_int_equal(strike.client.address[3], 7);
    assert_string_equal(strike.why, "Policy/partners");
    assert_false(failure_table_take(&failures, &strike)); /* once */
    fail_from("192.0.2.7", 36001);                        /* and from the beginning */
    assert_false(failure_table_take(&failures, &strike));
}

static void what_is_older_than_the_window_never_counts(void **state)
{
    struct ban_candidate strike;

    (void)state;
    for (uint64_t at_ms = 1000; at_ms < 20 * MINUTE; at_ms += MINUTE / 4)
        fail_from("192.0.2.7", at_ms);
    assert_false(failure_table_take(&failures, &strike));
    for (uint64_t at_ms = 30 * MINUTE; at_ms < 31 * MINUTE; at_ms += MINUTE / 8)
        fail_from("192.0.2.7", at_ms);
    assert_true(failure_table_take(&failures, &strike));
}

static void a_network_of_ipv6_is_one_client(void **state)
{
    static const char *const ips[] = {"2001:db8::1", "2001:db8::2", "2001:db8::3",
                                      "2001:db8::4", "2001:db8:0:0:9::1"};
    struct ban_candidate strike;

    (void)state;
    for (unsigned i = 0; i < 5; i++)
        fail_from("2001:db8:0:1::1", 1000 + i * 50000); /* another's, and slowly */
    for (unsigned i = 0; i < 5; i++)
        fail_from(ips[i], 1000);
    assert_true(failure_table_take(&failures, &strike));
    assert_int_equal(strike.client.bits, 64);
    for (unsigned i = 0; i < 5; i++)
        fail_from(i % 2 ? "192.0.2.9" : "::ffff:192.0.2.9", 1000);
    assert_true(failure_table_take(&failures, &strike));
    assert_int_equal(strike.client.bits, 32);
}

static void a_million_single_failures_do_not_evict_a_repeating_client(void **state)
{
    struct ban_candidate strike;
    uint8_t ip[4];

    (void)state;
    for (uint32_t i = 0; i < 1000000; i++) {
        uint32_t word = htonl(0x0a000000 + i);
        memcpy(ip, &word, 4);
        failure_table_add(&failures, &plan, ip, false, 1000 + i / 100);
        if (i % 250000 == 1000 || i == 1001)
            fail_from("192.0.2.7", 1000 + i / 100);
    }
    assert_true(atomic_load(&failures.forgotten) > 800000);
    assert_true(failure_table_take(&failures, &strike));
    assert_int_equal(strike.client.address[0], 192);
}

static void a_full_tray_is_counted(void **state)
{
    struct ban_candidate strike;
    char ip[32];
    unsigned taken = 0;

    (void)state;
    for (unsigned i = 0; i < FAILURE_TABLE_TRAY + 10; i++) {
        snprintf(ip, sizeof ip, "10.1.%u.%u", i / 256, i % 256);
        for (unsigned k = 0; k < 5; k++)
            fail_from(ip, 1000);
    }
    assert_int_equal(atomic_load(&failures.lost), 10);
    while (failure_table_take(&failures, &strike))
        taken++;
    assert_int_equal(taken, FAILURE_TABLE_TRAY);
}

static void *fail_often(void *ip)
{
    for (int i = 0; i < 50000; i++)
        fail_from(ip, 1000);
    return NULL;
}

static void threads_count_together(void **state)
{
    static char ip[] = "192.0.2.7";
    pthread_t threads[4];
    struct ban_candidate strike;
    uint64_t taken = 0;

    (void)state;
    for (int i = 0; i < 4; i++)
        pthread_create(&threads[i], NULL, fail_often, ip);
    for (int i = 0; i < 100000; i++)
        taken += failure_table_take(&failures, &strike);
    for (int i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    while (failure_table_take(&failures, &strike))
        taken++;
    assert_int_equal(taken + atomic_load(&failures.lost), 4 * 50000 / 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            too_many_failures_within_the_window_make_a_ban_candidate, start, end),
        cmocka_unit_test_setup_teardown(what_is_older_than_the_window_never_counts, start,
                                        end),
        cmocka_unit_test_setup_teardown(a_network_of_ipv6_is_one_client, start, end),
        cmocka_unit_test_setup_teardown(
            a_million_single_failures_do_not_evict_a_repeating_client, start, end),
        cmocka_unit_test_setup_teardown(a_full_tray_is_counted, start, end),
        cmocka_unit_test_setup_teardown(threads_count_together, start, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
