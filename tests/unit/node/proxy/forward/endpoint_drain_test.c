/* Endpoints that a configuration no longer names, or that are drained, with requests under
 * way. */
#include "tests/unit/node/proxy/fixture.h"

#include "base/time.h"

static struct origin one, two;
static struct gateway gateway;

static const char *yaml_of(uint16_t port, const char *drain)
{
    static char yaml[2048];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: main}\n"
             "spec: {endpoints: [{name: it, address: \"127.0.0.1:%u\"}], drain: %s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: main, timeout: 60s}\n",
             (unsigned)port, drain);
    return yaml;
}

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

struct call {
    pthread_t thread;
    const char *request;
    int status;
};

static void *make_call(void *argument)
{
    struct call *call = argument;
    struct answer answer;
    ask(gateway.port, call->request, &answer);
    call->status = answer.status;
    answer_free(&answer);
    return NULL;
}

static void call_start(struct call *call, const char *request)
{
    unsigned before = one.requests;
    call->request = request;
    pthread_create(&call->thread, NULL, make_call, call);
    eventually(one.requests > before);
}

static void a_request_at_a_removed_endpoint_may_finish(void **state)
{
    struct call call;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, "30s"));
    call_start(&call, GET("/slow/1500"));
    gateway_publish(&gateway, yaml_of(two.port, "30s"), 2);
    assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    pthread_join(call.thread, NULL);
    assert_int_equal(call.status, 200);
    gateway_stop(&gateway);
}

static void but_no_longer_than_its_time(void **state)
{
    struct call call;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, "100ms"));
    call_start(&call, GET("/hang"));
    gateway_publish(&gateway, yaml_of(two.port, "100ms"), 2);
    pthread_join(call.thread, NULL);
    assert_int_equal(call.status, 504);
    assert_true(gateway_metric(&gateway, "gw_drain_cuts_total{service=\"main\"}") == 1);
    assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    gateway_stop(&gateway);
}

static void one_that_comes_back_goes_on(void **state)
{
    struct call call;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, "100ms"));
    call_start(&call, GET("/slow/2500"));
    gateway_publish(&gateway, yaml_of(two.port, "100ms"), 2);
    gateway_publish(&gateway, yaml_of(one.port, "100ms"), 3);
    pthread_join(call.thread, NULL);
    assert_int_equal(call.status, 200);
    gateway_stop(&gateway);
}

static void drain(uint16_t port)
{
    char key[32];
    snprintf(key, sizeof key, "main/127.0.0.1:%u", (unsigned)port);
    struct health_slot *slot =
        health_slot_find(gateway.health_state, slice_from_string(key));
    assert_non_null(slot);
    health_slot_publish(slot,
                        &(struct health_decision){.is_draining = true,
                                                  .said_ms = time_monotonic_us() / 1000});
    health_slot_unref(gateway.health_state, slot);
}

static void a_request_at_a_drained_endpoint_may_finish(void **state)
{
    struct call call;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, "1h"));
    call_start(&call, GET("/slow/1200")); /* the worker looks once meanwhile */
    drain(one.port);
    assert_int_equal(ask_status(gateway.port, GET("/head")), 503);
    pthread_join(call.thread, NULL);
    assert_int_equal(call.status, 200);
    gateway_stop(&gateway);
}

static void and_is_cut_and_counted_after_its_time(void **state)
{
    struct call call;
    struct visitor tunnel;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, "100ms"));
    visitor_open(&tunnel, gateway.port);
    write_text(tunnel.fd, "GET /tunnel/echo HTTP/1.1\r\nHost: a.example\r\n"
                          "Connection: upgrade\r\nUpgrade: websocket\r\n\r\n");
    visitor_read(&tunnel, false, &answer);
    assert_int_equal(answer.status, 101);
    answer_free(&answer);
    call_start(&call, GET("/hang"));
    drain(one.port);
    gateway_publish(&gateway, yaml_of(one.port, "100ms"), 2); /* names it, ends nothing */
    pthread_join(call.thread, NULL);
    assert_int_equal(call.status, 504);
    eventually(gateway_metric(&gateway, "gw_drain_cuts_total{service=\"main\"}") == 2);
    eventually(gateway_metric(&gateway, "gw_tunnels_active{route=\"all\"}") == 0);
    visitor_close(&tunnel);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_request_at_a_removed_endpoint_may_finish, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(but_no_longer_than_its_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_that_comes_back_goes_on, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_at_a_drained_endpoint_may_finish, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(and_is_cut_and_counted_after_its_time, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
