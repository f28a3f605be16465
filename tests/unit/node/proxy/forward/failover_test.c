/* Failover on the node's own evidence: refused connections, hangs and crashes. No health
 * thread runs here, so the health state says that every endpoint is up unless a test
 * changes it. */
#include "tests/unit/node/proxy/fixture.h"

#include <poll.h>

#define POST      "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello"
#define NO_BUDGET "retryBudget: {ratio: 0%, floor: 0}, "
#define BATCH     12u

static struct origin one, two;
static struct gateway gateway;
static char endpoints[4096];

static int set_up(void **state)
{
    (void)state;
    endpoints[0] = '\0';
    origin_start(&one, "one");
    origin_start(&two, "two");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&one);
    origin_stop(&two);
    return 0;
}

/* The gateway is in "eu". `host` is the last byte of a loopback address. */
static void add_at(unsigned host, uint16_t port, const char *region)
{
    const size_t size = strlen(endpoints);

    snprintf(endpoints + size, sizeof endpoints - size,
             "%s{name: e%zu, address: '127.0.0.%u:%u', region: %s}", size > 0 ? ", " : "",
             size, host, (unsigned)port, region);
}

static void add(uint16_t port, const char *region)
{
    add_at(1, port, region);
}

static void add_dead(unsigned count, const char *region)
{
    const uint16_t port = dead_port();

    for (unsigned i = 0; i < count; i++)
        add_at(2 + i, port, region);
}

static void start(const char *service, const char *route)
{
    static char yaml[8192];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: '127.0.0.1:8080', protocols: [http/1.1], "
             "trustedProxies: [127.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Region\nmetadata: {name: eu}\nspec: {}\n---\n"
             "apiVersion: gw/v1\nkind: Region\nmetadata: {name: us}\nspec: {}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: s}\n"
             "spec: {%sendpoints: [%s]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {%smatch: {path: {prefix: /}}, service: s}\n",
             service, endpoints, route);
    gateway_start(&gateway, yaml);
}

static struct health_slot *slot_at(unsigned host, uint16_t port)
{
    char key[64];

    snprintf(key, sizeof key, "s/127.0.0.%u:%u", host, (unsigned)port);
    struct health_slot *slot =
        health_slot_find(gateway.health_state, slice_from_string(key));
    assert_non_null(slot);
    health_slot_unref(gateway.health_state, slot); /* the snapshot holds it */
    return slot;
}

static void ask_times(unsigned count, const char *request)
{
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(ask_status(gateway.port, request), 200);
}

static bool is_served_by(const struct origin *origin)
{
    const unsigned before = origin->requests;

    ask_times(1, GET("/"));
    return origin->requests > before;
}

static unsigned retries(void)
{
    const double count =
        gateway_metric(&gateway, "gw_retries_total{service=\"s\",result=\"sent\"}");

    return count > 0 ? (unsigned)count : 0;
}

static struct visitor batch[BATCH];

static void send_batch(const char *request)
{
    for (unsigned i = 0; i < BATCH; i++) {
        visitor_open(&batch[i], gateway.port);
        write_all(batch[i].fd, request, strlen(request));
    }
}

/* Returns how many responses have the status. */
static unsigned read_batch(int status)
{
    unsigned count = 0;

    for (unsigned i = 0; i < BATCH; i++) {
        struct answer answer;
        visitor_read(&batch[i], false, &answer);
        count += answer.status == status;
        answer_free(&answer);
        visitor_close(&batch[i]);
    }
    return count;
}

static int listen_at(uint16_t port)
{
    char address[32];
    struct error err;
    int fd;

    snprintf(address, sizeof address, "127.0.0.1:%u", (unsigned)port);
    assert_int_equal(listener_open_fd(slice_from_string(address), &fd, &err), GW_OK);
    return fd;
}

/* ---- refused connections ---- */

static void a_failed_connect_moves_on_through_a_dead_region(void **state)
{
    (void)state;
    add_dead(20, "eu"); /* more than the list of tried endpoints holds */
    add(two.port, "us");
    start("", "");
    ask_times(10, POST);
    assert_int_equal(retries(), 20);
}

static void strict_locality_is_not_left(void **state)
{
    (void)state;
    add_dead(3, "eu");
    add(two.port, "us");
    start("locality: strict, ", "");
    assert_int_equal(ask_status(gateway.port, POST), 502);
    assert_int_equal(two.requests, 0);
}

static void a_configured_max_limits_failed_connects(void **state)
{
    (void)state;
    add_dead(3, "eu");
    add(two.port, "us");
    start("", "retry: {max: 1}, ");
    assert_int_equal(ask_status(gateway.port, POST), 502);
    assert_int_equal(retries(), 1);
    ask_times(5, POST);
}

static void a_refusing_endpoint_gets_nothing_until_it_is_back(void **state)
{
    const uint16_t port = dead_port();
    struct origin back = {.name = "back", .port = port};
    unsigned failed = 0;
    (void)state;

    add(port, "eu");
    add(two.port, "eu");
    start("balance: round-robin, ", "retry: {max: 0}, ");
    for (unsigned i = 0; i < 20; i++)
        failed += ask_status(gateway.port, GET("/")) != 200;
    assert_int_equal(failed, 1);

    back.listen_fd = listen_at(port);
    fcntl(back.listen_fd, F_SETFL, 0);
    pthread_create(&back.thread, NULL, origin_run, &back);
    eventually(is_served_by(&back));
    gateway_stop(&gateway);
    origin_stop(&back);
    start("", "");
}

static void a_background_connect_sends_a_proxy_header_without_a_client(void **state)
{
    const uint16_t port = dead_port();
    char line[32] = "";
    (void)state;

    add(port, "eu");
    add_dead(1, "eu");
    start("proxyProtocol: v1, ", "");
    assert_int_equal(ask_status(gateway.port, GET("/")), 502);
    const int fd = listen_at(port);
    assert_int_equal(poll(&(struct pollfd){fd, POLLIN, 0}, 1, WAIT_S * 1000), 1);
    const int accepted = accept(fd, NULL, NULL);
    assert_true(recv(accepted, line, sizeof line - 1, MSG_WAITALL) >= 0);
    assert_string_equal(line, "PROXY UNKNOWN\r\n");
    close(accepted);
    close(fd);
}

static void an_ejected_endpoint_is_tried_when_no_other_connects(void **state)
{
    (void)state;
    add_dead(1, "eu");
    add(two.port, "eu");
    start("", "");
    health_slot_set(slot_at(1, two.port), HEALTH_STATE_DOWN);
    ask_times(3, POST);
    health_slot_publish(slot_at(1, two.port),
                        &(struct health_decision){.by = HEALTH_STATE_BY_OPERATOR});
    assert_int_equal(ask_status(gateway.port, POST), 502);
}

static void a_retry_goes_to_an_ejected_endpoint_when_no_other_is_left(void **state)
{
    (void)state;
    add(one.port, "eu");
    add(two.port, "eu");
    start("", "retry: {when: [503]}, ");
    health_slot_publish(slot_at(1, two.port),
                        &(struct health_decision){.allows_extra_trials = true});
    ask_times(3, GET("/"));
    assert_int_equal(two.requests, 0);
    assert_int_equal(ask_status(gateway.port, GET("/status/503")), 503);
    assert_int_equal(one.requests, 4);
    assert_int_equal(two.requests, 1);

    health_slot_set(slot_at(1, two.port),
                    HEALTH_STATE_DOWN); /* by its checks, or by an operator */
    assert_int_equal(ask_status(gateway.port, GET("/status/503")), 503);
    assert_int_equal(two.requests, 1);
}

static void a_retry_that_the_breaker_refuses_is_not_reported_as_a_reset(void **state)
{
    struct answer answer;
    (void)state;

    add(one.port, "eu");
    add(two.port, "eu");
    start("", "retry: {when: [503]}, ");
    struct health_slot *service = health_slot_find(gateway.health_state, SLICE("s"));
    health_slot_set(service, HEALTH_STATE_DOWN);
    health_slot_offer(service,
                      &(struct health_state_trial){.number = 1, .until_ms = UINT64_MAX});
    health_slot_unref(gateway.health_state, service);
    ask(gateway.port, GET("/status/503"), &answer);
    assert_int_equal(one.requests + two.requests, 1);
    assert_int_equal(answer.status, 503);
    assert_string_equal(header_of(&answer, "gw-reason"), "breaker_open");
    answer_free(&answer);
}

static void by_default_a_panic_keeps_to_the_healthy_endpoints(void **state)
{
    (void)state;
    add(one.port, "eu");
    add(two.port, "eu");
    start("balance: round-robin, ", "");
    struct health_slot *service = health_slot_find(gateway.health_state, SLICE("s"));
    health_slot_publish(
        service, &(struct health_decision){.share = HEALTH_STATE_ALL, .is_panic = true});
    health_slot_unref(gateway.health_state, service);
    health_slot_set(slot_at(1, one.port), HEALTH_STATE_DOWN);
    ask_times(10, GET("/"));
    assert_int_equal(one.requests, 0);
    health_slot_set(slot_at(1, two.port), HEALTH_STATE_DOWN);
    ask_times(10, GET("/"));
}

/* ---- hangs ---- */

static void traffic_leaves_a_hung_region_and_returns(void **state)
{
    (void)state;
    add(one.port, "eu");
    add(two.port, "us");
    start("", "");
    ask_times(100, GET("/item/17"));
    health_slot_hole_set(slot_at(1, one.port), UINT64_MAX);
    send_batch(GET("/item/4711"));
    assert_int_equal(read_batch(200), BATCH);
    ask_times(5, POST); /* would never be answered in the hung region */
    assert_int_equal(one.requests, 100);

    health_slot_hole_set(slot_at(1, one.port), 0);
    eventually(is_served_by(&one));
    assert_true(is_served_by(&one));
}

static bool is_batch_answered(void)
{
    for (unsigned i = 0; i < BATCH; i++)
        if (poll(&(struct pollfd){batch[i].fd, POLLIN, 0}, 1, 10) != 1)
            return false;
    return true;
}

static void a_hung_path_is_left_while_another_one_responds(void **state)
{
    (void)state;
    add(one.port, "eu");
    add(two.port, "us");
    start("", "");
    ask_times(100, GET("/item/17"));
    one.items_hang = true;
    send_batch(GET("/item/4711"));
    while (!is_batch_answered())
        ask_times(1, GET("/"));
    assert_int_equal(read_batch(200), BATCH);
    assert_true(two.requests >= BATCH);
    eventually(is_served_by(&one));
}

/* The first attempt may have deleted the object, and may yet say so. */
static void the_404_of_a_resent_delete_does_not_win(void **state)
{
    static const char request[] = "DELETE /status/404 HTTP/1.1\r\nHost: a\r\n\r\n";
    (void)state;
    add(one.port, "eu");
    add(two.port, "us");
    start("", "");
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(ask_status(gateway.port, request), 404);
    health_slot_hole_set(slot_at(1, one.port), UINT64_MAX);
    send_batch(request);
    eventually(two.requests >= 2);
    health_slot_hole_set(slot_at(1, one.port), 0);
    assert_int_equal(read_batch(504), BATCH);
}

static void slow_requests_beside_fast_ones_divert_nothing(void **state)
{
    (void)state;
    add(one.port, "eu");
    add(two.port, "us");
    start("", "");
    ask_times(100, GET("/"));
    send_batch(GET("/slow/900"));
    assert_int_equal(read_batch(200), BATCH);
    assert_int_equal(two.requests, 0);
}

/* ---- the retry budget ---- */

/* Half of a batch is in flight at an endpoint that then closes all of its connections. */
static void crash(bool restarts)
{
    const int fd = listen_at(0);
    int accepted[BATCH / 2];

    add(port_of(fd), "eu");
    add(two.port, "eu");
    start(NO_BUDGET "balance: round-robin, ", "");
    send_batch(GET("/"));
    for (unsigned i = 0; i < BATCH / 2; i++) {
        assert_int_equal(poll(&(struct pollfd){fd, POLLIN, 0}, 1, WAIT_S * 1000), 1);
        accepted[i] = accept(fd, NULL, NULL);
        assert_int_equal(poll(&(struct pollfd){accepted[i], POLLIN, 0}, 1, WAIT_S * 1000),
                         1);
    }
    if (!restarts)
        close(fd);
    for (unsigned i = 0; i < BATCH / 2; i++)
        close(accepted[i]);
    assert_int_equal(read_batch(200), BATCH);
    if (restarts)
        close(fd);
}

static void a_crash_needs_no_budget(void **state)
{
    (void)state;
    crash(false);
}

static void a_crash_with_an_immediate_restart_needs_no_budget(void **state)
{
    (void)state;
    crash(true);
}

static void the_budget_stops_a_storm_of_resets(void **state)
{
    (void)state;
    add(one.port, "eu");
    add(two.port, "eu");
    start(NO_BUDGET "balance: round-robin, ", "retry: {max: 5}, ");
    for (unsigned i = 0; i < 3; i++) {
        send_batch(GET("/reset"));
        assert_int_equal(read_batch(502), BATCH);
    }
    /* On a slow machine, the first batch can look like a crash. */
    assert_in_range(one.requests + two.requests, 3 * BATCH, 3 * BATCH + BATCH / 2);
}

static _Atomic int failing_status;

/* Responds to every request at once with `failing_status`, until the socket is shut down.
 */
static void *run_failing_origin(void *listen_fd)
{
    char text[2048];
    int fd;

    while ((fd = accept(*(int *)listen_fd, NULL, NULL)) >= 0) {
        while (recv(fd, text, sizeof text, 0) > 0)
            write_text(fd, "HTTP/1.1 %d Failed\r\nContent-Length: 0\r\n\r\n",
                       failing_status);
        close(fd);
    }
    return NULL;
}

static void an_endpoint_that_fails_fast_with_any_5xx_gets_less_traffic(void **state)
{
    static const int statuses[] = {500, 501, 503, 507};
    int fd = listen_at(0);
    pthread_t thread;
    (void)state;
    fcntl(fd, F_SETFL, 0);
    pthread_create(&thread, NULL, run_failing_origin, &fd);
    add(port_of(fd), "eu");
    add(two.port, "eu");
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        unsigned failed = 0;
        failing_status = statuses[i];
        start("", "retry: {max: 0}, ");
        for (unsigned k = 0; k < 60; k++)
            failed += ask_status(gateway.port, GET("/slow/2")) != 200;
        assert_in_range(failed, 1, 20);
        gateway_stop(&gateway);
    }
    shutdown(fd, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(fd);
    start("", ""); /* for tear_down */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_failed_connect_moves_on_through_a_dead_region),
        TEST(strict_locality_is_not_left),
        TEST(a_configured_max_limits_failed_connects),
        TEST(a_refusing_endpoint_gets_nothing_until_it_is_back),
        TEST(a_background_connect_sends_a_proxy_header_without_a_client),
        TEST(an_ejected_endpoint_is_tried_when_no_other_connects),
        TEST(a_retry_goes_to_an_ejected_endpoint_when_no_other_is_left),
        TEST(a_retry_that_the_breaker_refuses_is_not_reported_as_a_reset),
        TEST(by_default_a_panic_keeps_to_the_healthy_endpoints),
        TEST(traffic_leaves_a_hung_region_and_returns),
        TEST(a_hung_path_is_left_while_another_one_responds),
        TEST(the_404_of_a_resent_delete_does_not_win),
        TEST(slow_requests_beside_fast_ones_divert_nothing),
        TEST(a_crash_needs_no_budget),
        TEST(a_crash_with_an_immediate_restart_needs_no_budget),
        TEST(the_budget_stops_a_storm_of_resets),
        TEST(an_endpoint_that_fails_fast_with_any_5xx_gets_less_traffic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
