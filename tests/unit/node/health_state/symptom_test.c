/* When failed checks and requests make a symptom, and when it ends. */
#include "node/health_state/symptom.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct symptom_rules rules = {.failed_checks = 3, .check_ms = 5000};
static struct health_state *health_state;
static struct health_slot *endpoint;

static int set_up(void **state)
{
    (void)state;
    health_state = health_state_new();
    endpoint = health_slot_ref(health_state, SLICE("shop/127.0.0.1:80"));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    health_slot_unref(health_state, endpoint);
    health_state_free(health_state);
    return 0;
}

static void record_requests(uint32_t good, uint32_t refused, uint64_t now_ms)
{
    symptom_record_requests(&(struct health_outcomes){.slot = endpoint,
                                                      .good = good,
                                                      .bad = refused,
                                                      .client = 1,
                                                      .outcome = HEALTH_STATE_UNREACHABLE},
                            now_ms);
}

static void two_failed_connections_count_until_a_request_succeeds(void **state)
{
    (void)state;
    symptom_record_check(endpoint, SYMPTOM_CONNECT, 100);
    assert_int_equal(symptom_of(endpoint, &rules, 100), SYMPTOM_NONE);
    record_requests(0, 1, 200);
    assert_int_equal(symptom_of(endpoint, &rules, 200), SYMPTOM_CONNECT);
    record_requests(1, 0, 300);
    assert_int_equal(symptom_of(endpoint, &rules, 300), SYMPTOM_NONE);
}

static void failed_requests_are_forgotten_without_traffic(void **state)
{
    (void)state;
    record_requests(0, 5, 100);
    assert_int_equal(symptom_of(endpoint, &rules, 100 + SYMPTOM_REQUEST_MS),
                     SYMPTOM_CONNECT);
    assert_int_equal(symptom_of(endpoint, &rules, 101 + SYMPTOM_REQUEST_MS), SYMPTOM_NONE);
}

static void rejected_checks_count_from_fall_until_a_recovery(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < rules.failed_checks; i++) {
        assert_int_equal(symptom_of(endpoint, &rules, 100), SYMPTOM_NONE);
        symptom_record_check(endpoint, SYMPTOM_CHECK_REJECTED, 100);
    }
    record_requests(1, 0, 150);
    assert_int_equal(symptom_of(endpoint, &rules, 150), SYMPTOM_CHECK_REJECTED);
    symptom_record_recovery(endpoint, 200);
    assert_int_equal(symptom_of(endpoint, &rules, 200), SYMPTOM_NONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(two_failed_connections_count_until_a_request_succeeds),
        TEST(failed_requests_are_forgotten_without_traffic),
        TEST(rejected_checks_count_from_fall_until_a_recovery),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
