/* Hedging: a second attempt while the first is pending. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/node/proxy/h2_origin.h"

static struct origin good;
static struct gateway gateway;
static int silent_fd; /* takes connections and never says anything */
static uint16_t silent_port;

static const char *yaml_of(const char *timeout, const char *hedge)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  balance: round-robin\n  endpoints:\n"
             "    - {name: silent, address: \"127.0.0.1:%u\"}\n"
             "    - {name: good, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: pair\n  timeout: %s\n"
             "  hedge: %s\n",
             (unsigned)silent_port, (unsigned)good.port, timeout, hedge);
    return yaml;
}

static int set_up(void **state)
{
    struct error err = ERROR_NONE;
    (void)state;
    origin_start(&good, "good");
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &silent_fd, &err), GW_OK);
    silent_port = port_of(silent_fd);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (silent_fd >= 0)
        close(silent_fd);
    origin_stop(&good);
    return 0;
}

static double hedges(const char *result)
{
    char series[80];
    snprintf(series, sizeof series, "gw_hedges_total{service=\"pair\",result=\"%s\"}",
             result);
    return gateway_metric(&gateway, series);
}

static double outcomes(const char *endpoint, const char *outcome)
{
    char series[160];
    snprintf(series, sizeof series,
             "gw_upstream_requests_total{service=\"pair\",endpoint=\"%s\",region=\"\","
             "outcome=\"%s\"}",
             endpoint, outcome);
    return gateway_metric(&gateway, series);
}

static void the_first_response_wins_and_the_other_attempt_is_cancelled(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("10s", "{after: 20ms, budget: \"100%\"}"));
    for (int i = 0; i < 10; i++) {
        ask(gateway.port, GET("/head"), &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
    }
    /* A slow machine may ask the silent one second, too. */
    assert_true(hedges("won") >= 4);
    eventually(outcomes("good", "success") == 10);
    eventually(outcomes("silent", "cancelled") == hedges("sent"));
    gateway_stop(&gateway);
}

static void a_body_is_sent_to_both(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("10s", "{after: 20ms, budget: \"100%\"}"));
    for (int i = 0; i < 4; i++) {
        ask(gateway.port, "PUT /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
            &answer);
        assert_int_equal(answer.status, 200);
        assert_string_equal(answer.body, "hello");
        answer_free(&answer);
    }
    assert_true(hedges("won") >= 1);
    gateway_stop(&gateway);
}

static void what_may_not_be_repeated_is_not(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("300ms", "{after: 1ms, budget: \"100%\"}"));
    for (int i = 0; i < 2; i++) {
        ask(gateway.port,
            "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello", &answer);
        answer_free(&answer);
    }
    eventually(outcomes("silent", "timeout") == 1);
    assert_true(hedges("sent") == 0);
    gateway_stop(&gateway);
}

static void beyond_the_budget_the_first_goes_on_alone(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("300ms", "{after: 1ms, budget: \"0%\"}"));
    for (int i = 0; i < 2; i++) {
        ask(gateway.port, GET("/slow/20"), &answer);
        answer_free(&answer);
    }
    assert_true(hedges("sent") == 0);
    assert_true(hedges("over_budget") >= 1);
    eventually(outcomes("silent", "timeout") == 1);
    gateway_stop(&gateway);
}

/* The silent one answers in the end by tearing its connections down. */
static void *hang_up(void *argument)
{
    (void)argument;
    /* Not `eventually`: only the test's own thread may fail. */
    for (int waited_ms = 0; hedges("sent") < 1 && waited_ms < 1000 * WAIT_S; waited_ms++)
        usleep(1000);
    close(silent_fd);
    silent_fd = -1;
    return NULL;
}

static void when_the_first_fails_the_second_takes_its_place(void **state)
{
    struct answer answer;
    pthread_t thread;
    unsigned before;
    (void)state;
    gateway_start(&gateway, yaml_of("10s", "{after: 20ms, budget: \"100%\"}"));
    before = good.requests;
    pthread_create(&thread, NULL, hang_up, NULL);
    for (int i = 0; i < 2; i++) {
        ask(gateway.port, GET("/slow/400"), &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
    }
    pthread_join(thread, NULL);
    assert_true(hedges("sent") >= 1);
    assert_true(outcomes("silent", "cancelled") + outcomes("silent", "reset") +
                    outcomes("silent", "connect_failure") >=
                1);
    assert_true(good.requests - before <= 3); /* no retry beside the hedge */
    gateway_stop(&gateway);
}

static void a_client_that_leaves_ends_both(void **state)
{
    const struct linger reset = {.l_onoff = 1, .l_linger = 0};
    (void)state;
    /* The timeout is longer than `eventually` waits, so only the client ends an attempt. */
    gateway_start(&gateway, yaml_of("10m", "{after: 5ms, budget: \"100%\"}"));
    for (int round = 1; round <= 4; round++) {
        int fd = dial(gateway.port);
        good.gone = false;
        write_all(fd, GET("/hang"), strlen(GET("/hang")));
        eventually(hedges("sent") == round && good.requests == (unsigned)round);
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        close(fd);
        eventually(outcomes("silent", "cancelled") == round);
        eventually(outcomes("good", "cancelled") == round);
        eventually(good.gone);
    }
    gateway_stop(&gateway);
}

/* With two endpoints that never answer, of that weight. */
static const char *yaml_of_three(uint16_t second_port, int weight)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  balance: round-robin\n  slowStart: {for: 0s}\n  endpoints:\n"
             "    - {name: silent, address: \"127.0.0.1:%u\", weight: %d}\n"
             "    - {name: second, address: \"127.0.0.1:%u\", weight: %d}\n"
             "    - {name: good, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: pair\n  timeout: 5s\n"
             "  hedge: {after: 20ms, max: 2, budget: \"100%%\"}\n",
             (unsigned)silent_port, weight, (unsigned)second_port, weight,
             (unsigned)good.port);
    return yaml;
}

static void as_many_more_are_asked_as_the_policy_says(void **state)
{
    struct error err = ERROR_NONE;
    int second_fd;
    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &second_fd, &err), GW_OK);
    gateway_start(&gateway, yaml_of_three(port_of(second_fd), 0));
    for (int i = 0; i < 10; i++) /* what the budget saves up */
        assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    gateway_publish(&gateway, yaml_of_three(port_of(second_fd), 1), 2);
    for (int i = 0; i < 6; i++)
        assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    eventually(outcomes("good", "success") == 16);
    /* Every losing attempt is cancelled, on both silent endpoints if both were tried. */
    eventually(outcomes("silent", "cancelled") + outcomes("second", "cancelled") ==
               hedges("sent"));
    assert_true(hedges("sent") > hedges("won"));
    gateway_stop(&gateway);
    close(second_fd);
}

#define CROWD 8 /* as many as the budget saves up */

/* All of them find the same connection, which has yet to come to be. */
static void hedges_that_share_a_new_connection_are_sent_once_each(void **state)
{
    struct h2_origin quick;
    char yaml[4096], request[128];
    struct visitor tcp_server[CROWD];
    struct answer answer;
    int key = 0;
    (void)state;
    h2_origin_start(&quick, 0);
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  protocol: h2\n  balance: hash\n"
             "  hash: {by: header, name: x-key, boundedLoad: \"1000%%\"}\n  endpoints:\n"
             "    - {name: silent, address: \"127.0.0.1:%u\"}\n"
             "    - {name: quick, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: pair\n"
             "  hedge: {after: 50ms, budget: \"100%%\"}\n",
             (unsigned)silent_port, (unsigned)quick.port);
    gateway_start(&gateway, yaml);
    do { /* a key whose first attempt is the silent one's */
        snprintf(request, sizeof request,
                 "GET /size/5 HTTP/1.1\r\nHost: a\r\nX-Key: %d\r\n\r\n", ++key);
        assert_int_equal(ask_status(gateway.port, request), 200);
        assert_true(key < 100);
    } while (hedges("won") == 0);
    gateway_stop(&gateway);

    gateway_start(&gateway, yaml); /* without connections */
    unsigned before = quick.requests;
    for (int i = 0; i < CROWD; i++)
        visitor_open(&tcp_server[i], gateway.port);
    for (int i = 0; i < CROWD; i++)
        write_text(tcp_server[i].fd, "%s", request);
    for (int i = 0; i < CROWD; i++) {
        visitor_read(&tcp_server[i], false, &answer);
        assert_int_equal(answer.status, 200);
        assert_int_equal(answer.body_size, 5);
        answer_free(&answer);
        visitor_close(&tcp_server[i]);
    }
    eventually(hedges("sent") > 0);
    eventually(quick.requests - before == hedges("sent"));
    gateway_stop(&gateway);
    h2_origin_stop(&quick);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_first_response_wins_and_the_other_attempt_is_cancelled, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_body_is_sent_to_both, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_may_not_be_repeated_is_not, set_up, tear_down),
        cmocka_unit_test_setup_teardown(beyond_the_budget_the_first_goes_on_alone, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(when_the_first_fails_the_second_takes_its_place,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_client_that_leaves_ends_both, set_up, tear_down),
        cmocka_unit_test_setup_teardown(as_many_more_are_asked_as_the_policy_says, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            hedges_that_share_a_new_connection_are_sent_once_each, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
