/* The header that tells an upstream how long the gateway will wait. */
#include "tests/unit/node/proxy/fixture.h"

#include "base/time.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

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

static const char *yaml_of(const char *listener, const char *policy)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  endpoints:\n"
             "    - {name: first, address: \"127.0.0.1:%u\"}\n"
             "    - {name: second, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: pair\n%s",
             listener, (unsigned)one.port, (unsigned)two.port, policy);
    return yaml;
}

/* Milliseconds that the upstream was told, or -1. /head gives back what it got. */
static long told(const char *request)
{
    struct answer answer;
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 200);
    const char *header = strcasestr(answer.body, "\r\ngw-timeout-ms: ");
    long ms = header == NULL ? -1 : strtol(header + 17, NULL, 10);
    assert_true(header == NULL || strcasestr(header + 10, "\r\ngw-timeout-ms: ") == NULL);
    answer_free(&answer);
    return ms;
}

#define SAYING(ms) "GET /head HTTP/1.1\r\nHost: a\r\nGw-Timeout-Ms: " ms "\r\n\r\n"

static void the_upstream_hears_how_long_it_has(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", "  timeout: 40s\n"));
    assert_in_range(told(GET("/head")), 30000, 40000);
    assert_in_range(told(SAYING("7000")), 30000, 40000); /* untrusted client */
    gateway_publish(&gateway, yaml_of("", "  timeout: 40s\n  retry: {perTry: 20s}\n"), 2);
    assert_in_range(told(GET("/head")), 10000, 20000);
    gateway_publish(&gateway, yaml_of("", "  timeout: 0s\n"), 3);
    assert_int_equal(told(GET("/head")), -1);
    gateway_publish(&gateway,
                    yaml_of("", "  headers: {request: {remove: [gw-timeout-ms]}}\n"), 4);
    assert_int_equal(told(GET("/head")), -1);
    gateway_publish(
        &gateway, yaml_of("", "  headers: {request: {set: {gw-timeout-ms: \"5\"}}}\n"), 5);
    assert_int_equal(told(GET("/head")), 5);
    gateway_stop(&gateway);
}

static void a_proxy_in_front_may_have_less_time(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(", trustedProxies: [127.0.0.0/8]", "  timeout: 40s\n"));
    assert_in_range(told(SAYING("7000")), 1, 7000);
    assert_in_range(told(SAYING("70000")), 30000, 40000);
    assert_in_range(told(SAYING("soon")), 30000, 40000);
    ask(gateway.port, "GET /hang HTTP/1.1\r\nHost: a\r\ngw-timeout-ms: 500\r\n\r\n",
        &answer);
    assert_int_equal(answer.status, 504);
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void a_retry_has_what_is_left(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(", trustedProxies: [127.0.0.0/8]",
                                    "  retry: {max: 1, when: [503]}\n"));
    unsigned before = one.requests + two.requests;
    /* The retry waits for Retry-After: 1. The deadline is the client's, because a pause of
     * the worker would extend the Route's timeout. */
    assert_in_range(told("GET /again HTTP/1.1\r\nHost: a\r\nGw-Timeout-Ms: 5000\r\n\r\n"),
                    1, 4000);
    assert_int_equal(one.requests + two.requests, before + 2);
    gateway_stop(&gateway);
}

/* ---- gRPC ---- */

static struct h2_origin remote;
static struct guest guest;

static void begin_grpc(const char *policy)
{
    static char yaml[4096];
    h2_origin_start(&remote, 0);
    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
        "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
        "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
        "spec: {protocol: h2, endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
        "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
        (unsigned)remote.port, policy);
    gateway_start(&gateway, yaml);
    guest_open(&guest, gateway.port);
}

static void end_grpc(void)
{
    guest_close(&guest);
    gateway_stop(&gateway);
    h2_origin_stop(&remote);
}

static struct guest_call *call_grpc(const char *path, const char *timeout)
{
    const nghttp2_nv fields[] = {GUEST_NV("content-type", "application/grpc"),
                                 GUEST_NV("grpc-timeout", timeout)};
    struct guest_call *call = guest_ask_with(&guest, "POST", path, "words", 0, fields,
                                             timeout[0] == '\0' ? 1 : 2);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    return call;
}

static void a_request_by_grpc_goes_on_with_its_own_deadline(void **state)
{
    (void)state;
    begin_grpc("  timeout: 20s\n");
    /* Longer than the route's, which ends with the head of the answer. */
    const char *line = strstr(call_grpc("/echo", "40S")->head, "x-timeout: ");
    assert_non_null(line);
    assert_in_range(strtol(line + 11, NULL, 10), 30000, 40000);
    assert_int_equal(line[11 + strspn(line + 11, "0123456789")], 'm');
    assert_non_null(strstr(call_grpc("/echo", "")->head, "x-timeout: \n"));
    end_grpc();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_upstream_hears_how_long_it_has),
        cmocka_unit_test(a_proxy_in_front_may_have_less_time),
        cmocka_unit_test(a_retry_has_what_is_left),
        cmocka_unit_test(a_request_by_grpc_goes_on_with_its_own_deadline),
    };
    return cmocka_run_group_tests_name("patience", tests, set_up, tear_down);
}
