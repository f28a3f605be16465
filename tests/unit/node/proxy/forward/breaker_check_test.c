/* Requests obey the health state, and their outcomes are recorded in it. */
#include "tests/unit/node/proxy/fixture.h"

static struct origin one, two;
static struct gateway gateway;

#define AT "apiVersion: gw/v1\n"

/* A service of two endpoints, and another one to fall back on. */
static const char *yaml_of(const char *service, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             AT "kind: Listener\nmetadata: {name: http}\n"
                "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], "
                "trustedProxies: [127.0.0.0/8]}\n---\n" AT
                "kind: Service\nmetadata: {name: pair}\n"
                "spec:\n%s  endpoints:\n"
                "    - {name: one, address: \"127.0.0.1:%u\"}\n"
                "    - {name: two, address: \"127.0.0.1:%u\"}\n---\n" AT
                "kind: Service\nmetadata: {name: spare}\n"
                "spec: {endpoints: [{name: spare, address: \"127.0.0.1:%u\"}]}\n---\n" AT
                "kind: Route\nmetadata: {name: all}\n"
                "spec:\n  match: {path: {prefix: /}}\n  service: pair\n%s",
             service, (unsigned)one.port, (unsigned)two.port, (unsigned)two.port, route);
    return yaml;
}

#define NO_RETRY "  retry: {max: 0}\n"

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

static struct health_slot *slot_of(const char *key)
{
    struct health_slot *slot =
        health_slot_find(gateway.health_state, slice_from_string(key));
    assert_non_null(slot);
    health_slot_unref(gateway.health_state, slot); /* the snapshot holds it */
    return slot;
}

static struct health_slot *slot_at(const struct origin *origin)
{
    char key[64];
    snprintf(key, sizeof key, "pair/127.0.0.1:%u", (unsigned)origin->port);
    return slot_of(key);
}

/* Sums of all looks. */
static struct {
    unsigned good, bad;
    uint64_t client;
} heard;

static void hear(void *owner, const struct health_outcomes *news)
{
    (void)owner;
    heard.good += news->good;
    heard.bad += news->bad;
    if (news->bad > 0)
        heard.client = news->client;
}

static bool has_heard(unsigned good, unsigned bad)
{
    health_state_collect(gateway.health_state, hear, NULL);
    return heard.good == good && heard.bad == bad;
}

static int status_from(const char *client_ip, const char *path)
{
    char request[256];
    snprintf(request, sizeof request,
             "GET %s HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: %s\r\n\r\n", path, client_ip);
    return ask_status(gateway.port, request);
}

static int set_up_scene(void **state)
{
    (void)state;
    memset(&heard, 0, sizeof heard);
    return 0;
}

/* --- services ------------------------------------------------------------------- */

static void a_service_that_is_open_is_not_called(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", NO_RETRY));
    health_slot_publish(
        slot_of("pair"),
        &(struct health_decision){.verdict = 77, .next_ms = time_monotonic_ms() + 1000000});
    unsigned before = one.requests + two.requests;
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "breaker_open");
    assert_in_range(atoi(header_of(&answer, "retry-after")), 900, 1000);
    answer_free(&answer);
    assert_int_equal(one.requests + two.requests, before);
    assert_true(health_slot_asked_ms(slot_of("pair")) > 0);

    health_slot_set(slot_of("pair"), HEALTH_STATE_UP);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_stop(&gateway);
}

static void a_request_of_another_class_passes_an_open_breaker(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", NO_RETRY));
    health_slot_publish(slot_of("pair"),
                        &(struct health_decision){.allows_extra_trials = true});
    for (int i = 0; i < 20; i++) { /* more than may be in flight at once */
        assert_int_equal(status_from("10.0.0.1", "/status/503"), 503);
        assert_int_equal(status_from("10.0.0.1", "/"), 200);
    }
    gateway_stop(&gateway);
}

static void its_requests_go_to_the_fallback(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", "  fallback: {service: spare}\n"));
    health_slot_set(slot_of("pair"), HEALTH_STATE_DOWN);
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 200);
    assert_header(&answer, "x-upstream", "two");
    answer_free(&answer);
    health_slot_set(slot_of("spare"), HEALTH_STATE_DOWN);
    ask(gateway.port, GET("/"), &answer);
    assert_header(&answer, "gw-reason", "breaker_open");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void a_ramp_refuses_nothing_that_has_nowhere_else_to_go(void **state)
{
    unsigned served = 0;
    (void)state;
    gateway_start(&gateway, yaml_of("", NO_RETRY));
    health_slot_publish(slot_of("pair"), &(struct health_decision){.share = 2500});
    for (int i = 0; i < 400; i++)
        served += ask_status(gateway.port, GET("/")) == 200;
    assert_int_equal(served, 400);
    gateway_stop(&gateway);
}

/* --- trials --------------------------------------------------------------------- */

static void one_call_tries_a_service_and_tells(void **state)
{
    struct health_state_result result;
    (void)state;
    gateway_start(&gateway, yaml_of("", NO_RETRY));
    struct health_slot *slot = slot_of("pair");
    health_slot_set(slot, HEALTH_STATE_DOWN);
    health_slot_offer(slot, &(struct health_state_trial){5, 0, .until_ms = UINT64_MAX});
    assert_int_equal(status_from("192.0.2.1", "/status/503"), 503);
    eventually(health_slot_result(slot, 5, &result));
    assert_int_equal(result.outcome, HEALTH_STATE_BAD);

    /* The network that failed it does not get the next. */
    health_slot_offer(
        slot, &(struct health_state_trial){6, result.client, .until_ms = UINT64_MAX});
    unsigned before = one.requests + two.requests;
    assert_int_equal(status_from("192.0.2.200", "/"), 503);
    assert_int_equal(one.requests + two.requests, before);
    assert_int_equal(status_from("192.0.3.1", "/"), 200);
    eventually(health_slot_result(slot, 6, &result));
    assert_int_equal(result.outcome, HEALTH_STATE_GOOD);
    gateway_stop(&gateway);
}

static void one_call_tries_an_endpoint(void **state)
{
    struct health_state_result result;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    struct health_slot *slot = slot_at(&one);
    health_slot_set(slot, HEALTH_STATE_DOWN);
    for (int i = 0; i < 10; i++) {
        ask(gateway.port, GET("/"), &answer);
        assert_header(&answer, "x-upstream", "two");
        answer_free(&answer);
    }
    health_slot_offer(slot, &(struct health_state_trial){5, 0, .until_ms = UINT64_MAX});
    /* Not one that could not be repeated. */
    ask(gateway.port, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_header(&answer, "x-upstream", "two");
    answer_free(&answer);
    ask(gateway.port, GET("/"), &answer);
    assert_header(&answer, "x-upstream", "one");
    answer_free(&answer);
    eventually(health_slot_result(slot, 5, &result));
    assert_int_equal(result.outcome, HEALTH_STATE_GOOD);
    ask(gateway.port, GET("/"), &answer);
    assert_header(&answer, "x-upstream", "two");
    answer_free(&answer);
    gateway_stop(&gateway);
}

/* --- panic ---------------------------------------------------------------------- */

static void in_a_panic_the_service_says_what_then(void **state)
{
    const struct health_decision panic = {
        .share = HEALTH_STATE_ALL, .is_panic = true, .verdict = 9};
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  panic: {mode: none}\n", NO_RETRY));
    health_slot_set(slot_at(&one), HEALTH_STATE_DOWN);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    health_slot_publish(slot_of("pair"), &panic);
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "panic_none");
    answer_free(&answer);

    static const char *const modes[] = {"  balance: random\n  panic: {mode: all}\n",
                                        "  balance: random\n  panic: {mode: spill}\n"};
    for (unsigned i = 0; i < 2; i++) {
        gateway_publish(&gateway, yaml_of(modes[i], NO_RETRY), 2 + i);
        unsigned before = one.requests;
        for (int k = 0; k < 40; k++)
            assert_int_equal(ask_status(gateway.port, GET("/")), 200);
        assert_true(one.requests > before); /* though it is down */
    }
    gateway_stop(&gateway);
}

/* --- books ---------------------------------------------------------------------- */

static void what_became_of_requests_is_booked(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", NO_RETRY));
    assert_int_equal(status_from("192.0.2.1", "/"), 200);
    assert_int_equal(status_from("192.0.2.1", "/status/404"), 404);
    assert_int_equal(status_from("192.0.2.1", "/status/500"), 500);
    eventually(has_heard(2, 1)); /* as HEALTH_STATE_SERVER_ERROR, for outlier ejection */
    assert_int_equal(status_from("192.0.2.1", "/status/503"), 503);
    eventually(has_heard(2, 2));
    uint64_t client = heard.client;
    assert_int_equal(status_from("192.0.2.9", "/reset"), 502);
    eventually(has_heard(2, 3));
    assert_true(heard.client == client); /* the same network */
    assert_int_equal(status_from("2001:db8:1:2::1", "/bad"), 502);
    eventually(has_heard(2, 4));
    assert_true(heard.client != client);
    client = heard.client;
    assert_int_equal(status_from("2001:db8:1:3::1", "/status/502"), 502);
    eventually(has_heard(2, 5));
    assert_true(heard.client == client);
    gateway_stop(&gateway);
}

static void a_service_says_what_counts_as_a_failure(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  breaker: {failures: [\"500\"]}\n", NO_RETRY));
    assert_int_equal(ask_status(gateway.port, GET("/status/503")), 503);
    eventually(has_heard(1, 0) || heard.bad > 0);
    assert_int_equal(heard.bad, 0);
    assert_int_equal(ask_status(gateway.port, GET("/status/500")), 500);
    assert_int_equal(ask_status(gateway.port, GET("/reset")), 502);
    eventually(has_heard(1, 1));
    gateway_stop(&gateway);
}

static void each_attempt_counts_once(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("", "  retry: {max: 1, when: [\"503\"], backoff: 1ms}\n"));
    assert_int_equal(ask_status(gateway.port, GET("/status/503")), 503);
    eventually(has_heard(0, 2));
    gateway_stop(&gateway);
}

static void a_slow_request_body_does_not_count_against_the_upstream(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", NO_RETRY "  timeout: 1s\n"));
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhe");
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 504);
    answer_free(&answer);
    visitor_close(&visitor);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    eventually(has_heard(1, 0));
    assert_int_equal(ask_status(gateway.port, GET("/hang")), 504);
    eventually(has_heard(1, 1));
    gateway_stop(&gateway);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, set_up_scene)
    const struct CMUnitTest tests[] = {
        TEST(a_service_that_is_open_is_not_called),
        TEST(a_request_of_another_class_passes_an_open_breaker),
        TEST(its_requests_go_to_the_fallback),
        TEST(a_ramp_refuses_nothing_that_has_nowhere_else_to_go),
        TEST(one_call_tries_a_service_and_tells),
        TEST(one_call_tries_an_endpoint),
        TEST(in_a_panic_the_service_says_what_then),
        TEST(what_became_of_requests_is_booked),
        TEST(a_service_says_what_counts_as_a_failure),
        TEST(each_attempt_counts_once),
        TEST(a_slow_request_body_does_not_count_against_the_upstream),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
