/* The trip rules, with traffic that follows what the observer lets through. */
#include "base/rng.h"
#include "tests/unit/resilience/observer_fixture.h"
#include "tests/unit/spec.h"

#define ENDPOINTS 4
#define SHOP      "app:shop"
#define REPORTS   "app:reports"
#define EXPORTS   "app:exports"
#define MANY      0 /* a different client for each request */

static const char *const endpoints[ENDPOINTS] = {"app/a:1", "app/b:1", "app/c:1",
                                                 "app/d:1"};

static struct cast *c;
static struct rng rng;
static unsigned local_count;        /* the other endpoints are in another region */
static unsigned failing[ENDPOINTS]; /* percent of their requests */
static enum failure_kind kind;
static unsigned next, refused, failed, bad_votes;

static int set_up(void **state)
{
    cast_open(state);
    c = *state;
    rng_init(&rng, 1);
    memset(failing, 0, sizeof failing);
    kind = FAILURE_REQUEST;
    next = refused = failed = bad_votes = 0;
    return 0;
}

static void configure(unsigned local, unsigned remote, const char *fields)
{
    const struct cluster_spec *cluster = spec_from(&cluster_schema, "");

    rules_of_service(&c->rules, spec_from(&service_schema, fields), &cluster->verdicts,
                     local + remote, 1);
    c->service.has_standby = remote > 0;
    local_count = local;
}

static bool is_out(const char *name)
{
    return tag_of(c, name)->word.share == 0;
}

static unsigned pick(void)
{
    next++;
    for (unsigned i = 0; i < local_count; i++)
        if (!is_out(endpoints[(next + i) % local_count]))
            return (next + i) % local_count;
    for (unsigned i = local_count; i < c->rules.endpoints; i++)
        if (!is_out(endpoints[i]))
            return i;
    return 0;
}

/* `route` is NULL if the Service has only one. */
static void request(const char *route, uint64_t client, bool is_broken)
{
    if (is_out("app") || (route != NULL && is_out(route))) {
        refused++;
        return;
    }
    const unsigned index = pick();
    const bool is_bad = is_broken || rng_below(&rng, 100) < failing[index];
    client = client == MANY ? 100 + next % 37 : client;
    struct observer_outcomes news = {.good = !is_bad,
                                     .bad = is_bad,
                                     .client = client,
                                     .well = is_bad ? 0 : client,
                                     .kind = kind};

    failed += is_bad;
    if (route != NULL && !(is_bad && kind == FAILURE_CONNECT)) {
        news.name = slice_from_string(route);
        observer_hear(c->observer, &news, &c->time);
        news.route = news.name;
    }
    news.name = slice_from_string(endpoints[index]);
    observer_hear(c->observer, &news, &c->time);
}

static void step(void)
{
    turn(c);
    for (size_t i = 0; i < c->item_count; i++)
        bad_votes += c->items[i].type == MESSAGE_VOTE && c->items[i].vote.vote == VOTE_BAD;
}

/* `per_turn` requests every 50 ms. */
static void traffic(unsigned ms, unsigned per_turn, uint64_t client)
{
    for (unsigned t = 0; t < ms; t += 50) {
        for (unsigned i = 0; i < per_turn; i++)
            request(NULL, client, false);
        step();
    }
}

static void fail_all(unsigned count, unsigned percent)
{
    for (unsigned i = 0; i < count; i++)
        failing[i] = percent;
}

static unsigned count_out(void)
{
    unsigned count = 0;

    for (unsigned i = 0; i < ENDPOINTS; i++)
        count += is_out(endpoints[i]);
    return count;
}

static void assert_only_the_failing_route_opens(void)
{
    for (unsigned t = 0; t < 200; t++) {
        if (t % 20 == 0)
            request(SHOP, MANY, false);
        for (unsigned i = 0; i < 10; i++)
            request(REPORTS, MANY, true);
        step();
        assert_false(is_out("app") || is_out(SHOP));
        assert_int_equal(count_out(), 0);
    }
    assert_true(is_out(REPORTS));
}

static void a_failing_route_opens_only_its_own_breaker(void **state)
{
    (void)state;
    configure(3, 1, "");
    assert_only_the_failing_route_opens();
}

static void a_set_ratio_applies_to_each_route(void **state)
{
    (void)state;
    configure(3, 0, "breaker: {failureRatio: 30%}");
    assert_only_the_failing_route_opens();
}

static void two_routes_fail(bool is_shop_used)
{
    configure(2, 0, "");
    for (unsigned t = 0; t < 40; t++) {
        if (is_shop_used && t == 0)
            request(SHOP, MANY, false);
        for (unsigned i = 0; i < 5; i++) {
            request(REPORTS, MANY, true);
            request(EXPORTS, MANY, true);
        }
        step();
    }
}

static void a_service_opens_when_its_routes_with_traffic_fail(void **state)
{
    (void)state;
    two_routes_fail(false);
    assert_true(is_out("app"));
}

static void a_healthy_route_keeps_the_service_closed(void **state)
{
    (void)state;
    two_routes_fail(true);
    assert_false(is_out("app"));
    assert_true(is_out(REPORTS) && is_out(EXPORTS));
}

static void connection_failures_open_the_service_for_any_route_and_client(void **state)
{
    (void)state;
    configure(2, 0, "");
    kind = FAILURE_CONNECT;
    for (unsigned i = 0; i < 5; i++)
        request(REPORTS, 7, true);
    step();
    assert_true(is_out("app"));
    assert_false(is_out(REPORTS));
}

static void a_busy_service_opens_after_400_ms_of_connection_failures(void **state)
{
    (void)state;
    configure(1, 0, "");
    kind = FAILURE_CONNECT;
    traffic(5000, 10, MANY);
    fail_all(1, 100);
    traffic(350, 10, MANY);
    assert_int_equal(refused + bad_votes, 0);
    traffic(100, 10, MANY);
    assert_true(is_out("app"));
}

static void connections_that_fail_in_bursts_open_nothing(void **state)
{
    (void)state;
    configure(1, 0, "");
    kind = FAILURE_CONNECT;
    traffic(5000, 10, MANY);
    for (unsigned i = 0; i < 20; i++) {
        fail_all(1, 100);
        traffic(i == 0 ? 100 : 400, 10, MANY);
        fail_all(1, 0);
        traffic(50, 10, MANY);
    }
    assert_int_equal(refused, 0);
}

static void one_reachable_endpoint_keeps_the_service_closed(void **state)
{
    (void)state;
    configure(4, 0, "");
    kind = FAILURE_CONNECT;
    fail_all(3, 100);
    traffic(2000, 5, 7);
    assert_int_equal(count_out(), 3);
    assert_int_equal(refused, 0);
}

static void a_brownout_refuses_nothing(void **state)
{
    static const unsigned per_turn[] = {1, 10, 100};
    (void)state;

    configure(3, 0, "");
    for (unsigned percent = 50; percent <= 80; percent += 10) {
        for (size_t i = 0; i < 3; i++) {
            fail_all(3, percent);
            traffic(20000, per_turn[i], MANY);
        }
    }
    assert_int_equal(refused, 0);
    assert_int_equal(count_out(), 0);
}

static void a_service_opens_when_nearly_all_requests_fail(void **state)
{
    (void)state;
    configure(1, 0, "");
    traffic(20000, 10, MANY);
    fail_all(1, 100);
    traffic(900, 10, MANY);
    assert_false(is_out("app"));
    traffic(300, 10, MANY);
    assert_true(is_out("app"));
}

static void assert_one_client_opens_nothing(void)
{
    fail_all(2, 100);
    traffic(30000, 50, 7);
    assert_int_equal(refused + bad_votes + count_out(), 0);
}

static void one_client_opens_nothing(void **state)
{
    (void)state;
    configure(2, 0, "");
    assert_one_client_opens_nothing();
    request(NULL, 8, false);
    step();
    assert_true(is_out("app"));
}

static void one_client_opens_nothing_with_set_thresholds(void **state)
{
    (void)state;
    configure(2, 0, "breaker: {failureRatio: 10%, consecutive: 2}");
    assert_one_client_opens_nothing();
}

static void old_failures_do_not_confirm_one_client(void **state)
{
    (void)state;
    configure(1, 0, "breaker: {failureRatio: 50%}");
    for (unsigned i = 0; i < 4; i++)
        request(NULL, MANY, i < 3);
    fail_all(1, 100);
    traffic(5000, 5, 7);
    assert_int_equal(refused + bad_votes, 0);
}

static void failures_that_overflow_the_ring_are_not_a_second_client(void **state)
{
    (void)state;
    configure(1, 0, "");
    for (unsigned t = 0; t < 100; t++) {
        request(NULL, 7, true);
        observer_hear(c->observer,
                      &(struct observer_outcomes){.name = SLICE("app/a:1"), .bad = 500},
                      &c->time);
        step();
    }
    assert_int_equal(refused + bad_votes, 0);
}

static void failing_checks_confirm_one_client(void **state)
{
    (void)state;
    configure(1, 0, "");
    fail_all(1, 100);
    traffic(2000, 5, 7);
    observer_checked(c->observer, SLICE("app/a:1"), CHECK_FAILS, &c->time);
    traffic(100, 5, 7);
    assert_true(is_out("app"));
}

static void endpoints_that_an_operator_holds_down_do_not_confirm_one_client(void **state)
{
    (void)state;
    configure(2, 0, "");
    struct breaker held = {.state = BREAKER_FORCED_OPEN,
                           .reason = BREAKER_BY_OPERATOR,
                           .index = 5,
                           .rules = c->rules};
    record(c, "app/a:1@eu", &held);
    held.state = BREAKER_HALF_OPEN; /* the hold has just ended */
    held.reason = BREAKER_BY_EXPIRY;
    record(c, "app/b:1@eu", &held);
    step();
    assert_int_equal(count_out(), 2);
    fail_all(2, 100);
    traffic(3000, 50, 7);
    assert_int_equal(refused + bad_votes, 0);
    traffic(3000, 50, MANY);
    assert_true(refused > 0);
}

static void an_endpoint_that_begins_to_return_500_is_ejected_at_once(void **state)
{
    (void)state;
    configure(2, 0, "");
    traffic(20000, 10, MANY);
    kind = FAILURE_SERVER_ERROR;
    fail_all(1, 100);
    traffic(100, 10, MANY);
    assert_true(is_out(endpoints[0]));
    assert_int_equal(bad_votes, 1);
}

/* Returns how many requests the first endpoint fails until it is out. */
static unsigned failures_to_eject(uint64_t client)
{
    failed = 0;
    fail_all(1, 100);
    while (!is_out(endpoints[0]) && failed < 100)
        traffic(50, 3, client);
    return failed;
}

static void three_failures_eject_an_endpoint_of_a_flawless_service(void **state)
{
    (void)state;
    configure(3, 0, "");
    traffic(2000, 3, MANY);
    assert_int_equal(failures_to_eject(MANY), 3);
    assert_int_equal(bad_votes, 1);
}

static void a_quiet_service_needs_five_failures(void **state)
{
    (void)state;
    configure(3, 0, "");
    traffic(500, 3, MANY);
    assert_int_equal(failures_to_eject(MANY), 5);
}

static void three_failures_of_one_client_eject_nothing(void **state)
{
    (void)state;
    configure(3, 0, "");
    traffic(2000, 3, MANY);
    assert_true(failures_to_eject(7) >= 5);
    assert_int_equal(bad_votes, 0);
}

static void a_set_run_length_is_not_shortened(void **state)
{
    (void)state;
    configure(3, 0, "breaker: {consecutive: 5, minRequests: 1000}");
    traffic(2000, 3, MANY);
    assert_int_equal(failures_to_eject(MANY), 5);
}

static void assert_five_are_needed_after_a_failure_of(unsigned index)
{
    configure(3, 0, "");
    failing[index] = 100;
    traffic(50, 3, MANY);
    failing[index] = 0;
    traffic(3000, 3, MANY);
    assert_int_equal(failures_to_eject(MANY), 5);
}

static void an_endpoint_with_occasional_errors_needs_five_failures(void **state)
{
    (void)state;
    assert_five_are_needed_after_a_failure_of(0);
}

static void a_service_with_occasional_errors_needs_five_failures(void **state)
{
    (void)state;
    assert_five_are_needed_after_a_failure_of(1);
}

static void one_client_diverts_requests_but_ejects_nothing(void **state)
{
    (void)state;
    configure(2, 0, "");
    fail_all(1, 100);
    traffic(500, 10, 7);
    assert_true(is_out(endpoints[0]));
    assert_int_equal(bad_votes, 0);
}

static void status_500_everywhere_opens_nothing(void **state)
{
    (void)state;
    configure(2, 0, "");
    kind = FAILURE_SERVER_ERROR;
    fail_all(2, 100);
    traffic(20000, 10, MANY);
    assert_int_equal(refused + bad_votes + count_out(), 0);
}

static void assert_traffic_leaves_a_failing_region(unsigned per_turn, uint64_t client)
{
    configure(3, 1, "");
    traffic(20000, per_turn, client);
    fail_all(3, 100);
    traffic(1500, per_turn, client);
    failed = 0;
    traffic(5000, per_turn, client);
    assert_int_equal(failed + refused, 0);
}

static void busy_traffic_leaves_a_failing_region(void **state)
{
    (void)state;
    assert_traffic_leaves_a_failing_region(50, MANY);
}

static void a_single_client_leaves_a_failing_region(void **state)
{
    (void)state;
    assert_traffic_leaves_a_failing_region(1, 7);
}

static void traffic_returns_if_the_other_region_fails_too(void **state)
{
    (void)state;
    configure(2, 1, "");
    fail_all(3, 100);
    traffic(3000, 5, 7);
    assert_int_equal(refused + bad_votes + count_out(), 0);
}

static void healthy_routes_beyond_a_few_get_no_key(void **state)
{
    (void)state;
    configure(1, 0, "");
    for (unsigned i = 0; i < 1000; i++) {
        char name[32];
        snprintf(name, sizeof name, "app:r%u", i);
        calls(c, name, 1, 0, 7);
    }
    assert_in_range(observer_count(c->observer), 1, 17);
    wait(c, 20000);
    turns(c, 3);
    assert_int_equal(observer_count(c->observer), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, cast_close)
    const struct CMUnitTest tests[] = {
        TEST(a_failing_route_opens_only_its_own_breaker),
        TEST(a_set_ratio_applies_to_each_route),
        TEST(a_service_opens_when_its_routes_with_traffic_fail),
        TEST(a_healthy_route_keeps_the_service_closed),
        TEST(connection_failures_open_the_service_for_any_route_and_client),
        TEST(a_busy_service_opens_after_400_ms_of_connection_failures),
        TEST(connections_that_fail_in_bursts_open_nothing),
        TEST(one_reachable_endpoint_keeps_the_service_closed),
        TEST(a_brownout_refuses_nothing),
        TEST(a_service_opens_when_nearly_all_requests_fail),
        TEST(one_client_opens_nothing),
        TEST(one_client_opens_nothing_with_set_thresholds),
        TEST(old_failures_do_not_confirm_one_client),
        TEST(failures_that_overflow_the_ring_are_not_a_second_client),
        TEST(failing_checks_confirm_one_client),
        TEST(endpoints_that_an_operator_holds_down_do_not_confirm_one_client),
        TEST(an_endpoint_that_begins_to_return_500_is_ejected_at_once),
        TEST(three_failures_eject_an_endpoint_of_a_flawless_service),
        TEST(a_quiet_service_needs_five_failures),
        TEST(three_failures_of_one_client_eject_nothing),
        TEST(a_set_run_length_is_not_shortened),
        TEST(an_endpoint_with_occasional_errors_needs_five_failures),
        TEST(a_service_with_occasional_errors_needs_five_failures),
        TEST(one_client_diverts_requests_but_ejects_nothing),
        TEST(status_500_everywhere_opens_nothing),
        TEST(busy_traffic_leaves_a_failing_region),
        TEST(a_single_client_leaves_a_failing_region),
        TEST(traffic_returns_if_the_other_region_fails_too),
        TEST(healthy_routes_beyond_a_few_get_no_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
