/* Which retries a worker throttles, with two endpoints that respond alike. */
#include "tests/unit/node/proxy/fixture.h"

#define FAILING   GET("/status/503")
#define THROTTLED "gw_retries_total{service=\"pair\",result=\"throttled\"}"
#define RETRY     "when: [503, reset], backoffMax: 1ms"

static struct origin one, two;
static struct gateway gateway;

static int set_up(void **state)
{
    (void)state;
    origin_start(&one, "one");
    origin_start(&two, "two");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&one);
    origin_stop(&two);
    return 0;
}

static void start(const char *service, const char *retry)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec: {%s endpoints: [{name: a, address: \"127.0.0.1:%u\"}, "
             "{name: b, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: pair, retry: {%s}}\n",
             service, (unsigned)one.port, (unsigned)two.port, retry);
    gateway_start(&gateway, yaml);
}

static unsigned attempts_of(const char *request, unsigned status)
{
    const unsigned before = one.requests + two.requests;

    assert_int_equal(ask_status(gateway.port, request), status);
    return one.requests + two.requests - before;
}

static void fail_until_throttled(void)
{
    const uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;

    while (attempts_of(FAILING, 503) == 2)
        assert_true(time_monotonic_ms() < until_ms);
}

/* The requests last for longer than throttling takes to begin. */
static void assert_always_retried(const char *request, unsigned status)
{
    const uint64_t until_ms = time_monotonic_ms() + 700;

    for (unsigned i = 0; i < 30 || time_monotonic_ms() < until_ms; i++)
        assert_int_equal(attempts_of(request, status), 2);
    gateway_stop(&gateway);
}

static void a_throttled_request_gets_the_upstream_response_and_is_counted(void **state)
{
    (void)state;
    start("", RETRY);
    fail_until_throttled();
    assert_int_equal(gateway_metric(&gateway, THROTTLED), 1);
    gateway_stop(&gateway);
}

static void a_success_ends_throttling_and_other_classes_are_retried(void **state)
{
    (void)state;
    start("", RETRY);
    fail_until_throttled();
    assert_int_equal(attempts_of(GET("/status/200"), 200), 1);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(attempts_of(FAILING, 503), 2);
    fail_until_throttled();
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(attempts_of(GET("/status/503?other=1"), 503), 2);
    gateway_stop(&gateway);
}

static void resets_are_not_throttled(void **state)
{
    (void)state;
    start("", RETRY);
    assert_always_retried(GET("/reset"), 502);
}

static void a_set_budget_or_backoff_turns_throttling_off(void **state)
{
    (void)state;
    start("retryBudget: {floor: 3},", RETRY);
    assert_always_retried(FAILING, 503);
    start("retryBudget: {ratio: 20%},", RETRY);
    assert_always_retried(FAILING, 503);
    start("", "when: [503], backoff: 1ms");
    assert_always_retried(FAILING, 503);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_throttled_request_gets_the_upstream_response_and_is_counted),
        cmocka_unit_test(a_success_ends_throttling_and_other_classes_are_retried),
        cmocka_unit_test(resets_are_not_throttled),
        cmocka_unit_test(a_set_budget_or_backoff_turns_throttling_off),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
