/* Attempts and retries: endpoint choice, timeouts, counts, and what the client sees. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/lib/hosts.h"
static struct origin one, two;
static struct gateway gateway;

static const char *service_more = ""; /* fields of the service */

static const char *yaml_of(uint16_t first, uint16_t second, const char *policy)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  connectTimeout: 300ms\n%s  endpoints:\n"
             "    - {name: first, address: \"127.0.0.1:%u\"}\n"
             "    - {name: second, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: pair\n%s",
             service_more, (unsigned)first, (unsigned)second, policy);
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    /* The first address of the name is dead. */
    hosts_use("127.0.0.9 two.local\n127.0.0.1 two.local\n");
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

static void a_refused_connection_is_retried_elsewhere_for_any_method(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(dead_port(), two.port, ""));
    for (int i = 0; i < 20; i++) {
        ask(gateway.port,
            "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello", &answer);
        assert_int_equal(answer.status, 200);
        assert_string_equal(answer.body, "hello");
        answer_free(&answer);
    }
    gateway_stop(&gateway);
}

static void a_refused_connection_costs_nothing_of_the_budget(void **state)
{
    (void)state;
    service_more = "  retryBudget: {ratio: \"0%\", floor: 0}\n";
    gateway_start(&gateway, yaml_of(dead_port(), two.port, ""));
    for (int i = 0; i < 20; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_stop(&gateway);
    gateway_start(&gateway, yaml_of(one.port, two.port, ""));
    unsigned before = one.requests + two.requests;
    assert_int_equal(ask_status(gateway.port, GET("/reset")), 502);
    assert_int_equal(one.requests + two.requests, before + 1);
    gateway_stop(&gateway);
    service_more = "";
}

/* How often the only call under way is sent, which is reset each time. */
static unsigned tries_within(const char *budget)
{
    const unsigned before = one.requests + two.requests;

    service_more = budget;
    gateway_start(&gateway, yaml_of(one.port, two.port, ""));
    service_more = "";
    assert_int_equal(ask_status(gateway.port, GET("/reset")), 502);
    gateway_stop(&gateway);
    return one.requests + two.requests - before;
}

static void retries_are_a_share_of_the_requests_under_way_or_the_floor(void **state)
{
    (void)state;
    assert_int_equal(tries_within("  retryBudget: {ratio: 99%, floor: 0}\n"), 1);
    assert_int_equal(tries_within("  retryBudget: {ratio: 100%, floor: 0}\n"), 2);
    assert_int_equal(tries_within("  retryBudget: {ratio: 0%, floor: 1}\n"), 2);
}

static void with_no_endpoint_alive_the_response_is_upstream_connect(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(dead_port(), dead_port(), ""));
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 502);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_connect");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void a_reset_before_the_response_is_retried_for_idempotent_methods(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port, ""));
    unsigned before = one.requests + two.requests;
    ask(gateway.port, GET("/reset"), &answer);
    assert_int_equal(answer.status, 502);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_reset");
    answer_free(&answer);
    /* Once more, elsewhere; and that was all. */
    assert_int_equal(one.requests + two.requests, before + 2);
    assert_true(one.requests > 0 && two.requests > 0);
    ask(gateway.port, "POST /reset HTTP/1.1\r\nHost: a\r\n\r\n", &answer);
    assert_int_equal(answer.status, 502);
    answer_free(&answer);
    assert_int_equal(one.requests + two.requests, before + 3);
    gateway_stop(&gateway);
}

static unsigned tries_of(const char *method)
{
    char request[64];
    unsigned before = one.requests + two.requests;
    snprintf(request, sizeof request, "%s /reset HTTP/1.1\r\nHost: a\r\n\r\n", method);
    assert_int_equal(ask_status(gateway.port, request), 502);
    return one.requests + two.requests - before;
}

/* One that HTTP itself does not know says nothing of others. */
static void a_method_is_retried_if_it_is_named(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port,
                                    "  retry: {methods: [GET, PROPFIND, REPORT]}\n"));
    assert_int_equal(tries_of("PROPFIND"), 2);
    assert_int_equal(tries_of("REPORT"), 2);
    assert_int_equal(tries_of("MOVE"), 1);
    assert_int_equal(tries_of("PUT"), 1);
    gateway_stop(&gateway);
}

static void statuses_are_retried_as_the_policy_says(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port,
                                    "  retry: {max: 2, when: [503], backoff: 1ms}\n"));
    unsigned before = one.requests + two.requests;
    ask(gateway.port, GET("/status/503"), &answer);
    /* The last answer is the client's: it is the best there is. */
    assert_int_equal(answer.status, 503);
    assert_string_equal(answer.body, "body");
    assert_null(header_of(&answer, "gw-reason"));
    answer_free(&answer);
    /* Two more tries were allowed, but there is only one more endpoint. */
    assert_int_equal(one.requests + two.requests, before + 2);
    /* Told to come back after the deadline: not at all. */
    ask(gateway.port, GET("/later"), &answer);
    assert_int_equal(answer.status, 503);
    answer_free(&answer);
    assert_int_equal(one.requests + two.requests, before + 3);
    /* A Retry-After date is treated as too long to wait for. */
    assert_int_equal(ask_status(gateway.port, GET("/later-by-date")), 503);
    assert_int_equal(one.requests + two.requests, before + 4);
    ask(gateway.port, GET("/status/500"), &answer);
    assert_int_equal(answer.status, 500);
    answer_free(&answer);
    assert_int_equal(one.requests + two.requests, before + 5);
    /* Nor does a route without a timeout keep its caller for long. */
    gateway_publish(
        &gateway,
        yaml_of(one.port, two.port,
                "  timeout: 0s\n  retry: {max: 2, when: [503], backoff: 1ms}\n"),
        2);
    assert_int_equal(ask_status(gateway.port, GET("/later")), 503);
    gateway_stop(&gateway);
}

static void no_endpoint_is_tried_twice(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port,
                                    "  retry: {max: 5, when: [503], backoff: 1ms}\n"));
    unsigned before_one = one.requests, before_two = two.requests;
    for (unsigned i = 1; i <= 10; i++) {
        assert_int_equal(ask_status(gateway.port, GET("/status/503")), 503);
        assert_int_equal(one.requests, before_one + i);
        assert_int_equal(two.requests, before_two + i);
    }
    gateway_stop(&gateway);
}

/* The first address is dead, the second is `one`. */
static void a_name_that_stands_for_two_addresses_is_tried_at_both(void **state)
{
    char yaml[4096];
    (void)state;
    snprintf(yaml, sizeof yaml, "%s", plain_yaml(one.port));
    char *address = strstr(strstr(yaml, "one-1"), "\"127.0.0.1:");
    memcpy(address, "\"two.local:", 11);
    gateway_start(&gateway, yaml);
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    unsigned before = one.requests;
    assert_int_equal(ask_status(gateway.port, GET("/reset")), 502);
    assert_in_range(one.requests - before, 1, 2);
    gateway_stop(&gateway);
}

static void each_try_and_the_whole_have_a_timeout(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(
        &gateway,
        yaml_of(one.port, two.port,
                "  timeout: 2s\n  retry: {max: 1, when: [timeout], perTry: 300ms, "
                "backoff: 1ms}\n"));
    unsigned before = one.requests + two.requests;
    uint64_t began_ms = time_monotonic_ms();
    ask(gateway.port, GET("/hang"), &answer);
    assert_int_equal(answer.status, 504);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_timeout");
    answer_free(&answer);
    assert_in_range(time_monotonic_ms() - began_ms, 600, 1990);
    eventually(one.requests + two.requests == before + 2);

    gateway_publish(&gateway, yaml_of(one.port, two.port, "  timeout: 500ms\n"), 2);
    ask(gateway.port, GET("/hang"), &answer);
    assert_int_equal(answer.status, 504);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_timeout");
    answer_free(&answer);
    /* A client that does not finish its body. */
    ask(gateway.port, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhe",
        &answer);
    assert_int_equal(answer.status, 504);
    assert_string_equal(header_of(&answer, "gw-reason"), "request_timeout");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void a_body_is_sent_again_whole_or_not_at_all(void **state)
{
    static char request[80000];
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port,
                                    "  retry: {max: 1, when: [503], backoff: 1ms}\n"));
    unsigned before = one.requests + two.requests;
    int head =
        snprintf(request, sizeof request,
                 "PUT /status/503 HTTP/1.1\r\nHost: a\r\nContent-Length: 60000\r\n\r\n");
    memset(request + head, 'y', 60000);
    request[head + 60000] = '\0';
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 503);
    answer_free(&answer);
    assert_int_equal(one.requests + two.requests, before + 2);
    head = snprintf(request, sizeof request,
                    "PUT /status/503 HTTP/1.1\r\nHost: a\r\nContent-Length: 70000\r\n\r\n");
    memset(request + head, 'y', 70000);
    request[head + 70000] = '\0';
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 503);
    answer_free(&answer);
    assert_int_equal(one.requests + two.requests, before + 3);
    gateway_stop(&gateway);
}

static void as_much_of_a_body_is_kept_as_the_policy_says(void **state)
{
    static const char *const framings[] = {"Content-Length: 3000000\r\n\r\n",
                                           "Transfer-Encoding: chunked\r\n\r\n2dc6c0\r\n"};
    static char body[3000000];
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port,
                                    "  retry: {max: 1, when: [503], backoff: 1ms, buffer: "
                                    "4MiB}\n"));
    for (size_t i = 0; i < sizeof body; i++)
        body[i] = (char)('a' + i % 23);
    for (unsigned i = 0; i < 4; i++) {
        unsigned before = one.requests + two.requests;
        visitor_open(&visitor, gateway.port);
        /* Refused once it is whole; what the second gets is what was sent. */
        write_text(visitor.fd, "PUT /once-busy HTTP/1.1\r\nHost: a\r\n%s", framings[i % 2]);
        write_all(visitor.fd, body, sizeof body);
        if (i % 2 == 1)
            write_text(visitor.fd, "\r\n0\r\n\r\n");
        visitor_read(&visitor, false, &answer);
        assert_int_equal(answer.status, 200);
        assert_int_equal(answer.body_size, sizeof body);
        assert_memory_equal(answer.body, body, sizeof body);
        answer_free(&answer);
        visitor_close(&visitor);
        assert_int_equal(one.requests + two.requests, before + 2);
    }
    gateway_stop(&gateway);
}

static void a_kept_connection_that_died_is_replaced_once(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, plain_yaml(one.port));
    visitor_open(&visitor, gateway.port);
    for (int i = 0; i < 10; i++) {
        /* The origin closes after this without saying so. */
        write_all(visitor.fd, GET("/bye"), strlen(GET("/bye")));
        visitor_read(&visitor, false, &answer);
        assert_string_equal(answer.body, "bye");
        answer_free(&answer);
        /* The second request on a connection is never answered, only on a fresh one. */
        write_all(visitor.fd, GET("/size/1"), strlen(GET("/size/1")));
        visitor_read(&visitor, false, &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
        write_all(visitor.fd, GET("/second-dies"), strlen(GET("/second-dies")));
        visitor_read(&visitor, false, &answer);
        assert_int_equal(answer.status, 200);
        assert_string_equal(answer.body, "first");
        answer_free(&answer);
    }
    assert_true(gateway_metric(&gateway,
                               "gw_retries_total{service=\"one\",result=\"stale\"}") >= 10);
    /* What is not idempotent is not sent twice. */
    write_all(visitor.fd, GET("/size/1"), strlen(GET("/size/1")));
    visitor_read(&visitor, false, &answer);
    answer_free(&answer);
    write_text(visitor.fd, "POST /second-dies HTTP/1.1\r\nHost: a\r\n\r\n");
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 502);
    answer_free(&answer);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

static void a_client_that_goes_away_frees_the_upstream(void **state)
{
    struct visitor visitor;
    (void)state;
    gateway_start(&gateway, plain_yaml(one.port));
    one.gone = false;
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, GET("/endless"), strlen(GET("/endless")));
    eventually(one.written > 0);
    visitor_close(&visitor);
    eventually(one.gone);
    eventually(gateway_metric(&gateway,
                              "gw_http_errors_total{route=\"all\",reason=\"client_"
                              "closed\"}") == 1);
    gateway_stop(&gateway);
}

static void a_name_is_resolved_and_its_address_kept(void **state)
{
    char yaml[2048];
    struct answer answer;
    (void)state;
    snprintf(yaml, sizeof yaml, "%s", plain_yaml(one.port));
    char *address = strstr(yaml, "\"127.0.0.1:");
    address = strstr(address + 1, "\"127.0.0.1:");
    memcpy(address, "\"localhost:", 11);
    gateway_start(&gateway, yaml);
    for (int i = 0; i < 3; i++) {
        ask(gateway.port, GET("/size/1"), &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
    }
    gateway_stop(&gateway);
}

static void a_split_goes_by_header_and_by_weight(void **state)
{
    char yaml[4096];
    struct answer answer;
    unsigned new_count = 0;
    (void)state;
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: old}\n"
             "spec: {endpoints: [{name: o, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: new}\n"
             "spec: {endpoints: [{name: n, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  split:\n"
             "    - {service: old, weight: 80}\n"
             "    - {service: new, weight: 20, when: {header: x-canary, exact: \"1\"}}\n",
             (unsigned)one.port, (unsigned)two.port);
    gateway_start(&gateway, yaml);
    for (int i = 0; i < 20; i++) {
        ask(gateway.port, "GET / HTTP/1.1\r\nHost: a\r\nX-Canary: 1\r\n\r\n", &answer);
        assert_string_equal(answer.body, "two");
        answer_free(&answer);
    }
    struct visitor visitor;
    visitor_open(&visitor, gateway.port);
    for (int i = 0; i < 500; i++) {
        write_all(visitor.fd, GET("/"), strlen(GET("/")));
        visitor_read(&visitor, false, &answer);
        new_count += strcmp(answer.body, "two") == 0;
        answer_free(&answer);
    }
    visitor_close(&visitor);
    assert_in_range(new_count, 50, 160); /* 100 expected; 5 sigma are 45 */
    gateway_stop(&gateway);
}

/* Either wait would end after the deadline, so there is no retry. */
static void a_wait_has_a_top_and_need_not_be_the_upstream_s(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(one.port, two.port,
                                    "  timeout: 3s\n  retry: {when: [503], backoff: 1m, "
                                    "backoffMax: 1ms, retryAfter: false}\n"));
    unsigned before = one.requests + two.requests;
    for (int i = 0; i < 2; i++)
        assert_int_equal(ask_status(gateway.port, GET("/later")), 503);
    assert_int_equal(one.requests + two.requests, before + 4);
    gateway_stop(&gateway);
}

static void there_are_as_many_more_tries_as_the_policy_says(void **state)
{
    static struct origin three;
    char rest[64], yaml[8192];
    (void)state;
    origin_start(&three, "three");
    gateway_start(&gateway, plain_yaml(one.port));
    for (unsigned max = 0; max <= 2; max++) {
        snprintf(rest, sizeof rest, "  retry: {max: %u}\n", max);
        const char *pair = yaml_of(one.port, two.port, rest);
        const char *at = strstr(pair, "    - {name: second");
        snprintf(yaml, sizeof yaml,
                 "%.*s    - {name: third, address: \"127.0.0.1:%u\"}\n%s", (int)(at - pair),
                 pair, (unsigned)three.port, at);
        gateway_publish(&gateway, yaml, 2 + max);
        unsigned before = three.requests;
        unsigned tries = tries_of("GET");
        assert_int_equal(tries + three.requests - before, 1 + max);
    }
    gateway_stop(&gateway);
    origin_stop(&three);
}

/* A wait is drawn between none and its bound, and one that would end behind the deadline is
 * not begun: of these 59 in 60. That more than 8 of 20 are shorter happens once in 10^10.
 */
static void a_wait_is_as_long_as_backoff_and_its_top_allow(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of(one.port, two.port,
                "  timeout: 1s\n  retry: {when: [503], backoff: 1m, backoffMax: 1m}\n"));
    unsigned before = one.requests + two.requests;
    for (int i = 0; i < 20; i++)
        assert_in_range(ask_status(gateway.port, GET("/status/503")), 503, 504);
    assert_true(one.requests + two.requests - before <= 20 + 8);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refused_connection_is_retried_elsewhere_for_any_method),
        cmocka_unit_test(a_refused_connection_costs_nothing_of_the_budget),
        cmocka_unit_test(retries_are_a_share_of_the_requests_under_way_or_the_floor),
        cmocka_unit_test(with_no_endpoint_alive_the_response_is_upstream_connect),
        cmocka_unit_test(a_reset_before_the_response_is_retried_for_idempotent_methods),
        cmocka_unit_test(a_method_is_retried_if_it_is_named),
        cmocka_unit_test(statuses_are_retried_as_the_policy_says),
        cmocka_unit_test(no_endpoint_is_tried_twice),
        cmocka_unit_test(a_name_that_stands_for_two_addresses_is_tried_at_both),
        cmocka_unit_test(each_try_and_the_whole_have_a_timeout),
        cmocka_unit_test(a_body_is_sent_again_whole_or_not_at_all),
        cmocka_unit_test(as_much_of_a_body_is_kept_as_the_policy_says),
        cmocka_unit_test(a_kept_connection_that_died_is_replaced_once),
        cmocka_unit_test(a_client_that_goes_away_frees_the_upstream),
        cmocka_unit_test(a_name_is_resolved_and_its_address_kept),
        cmocka_unit_test(a_split_goes_by_header_and_by_weight),
        cmocka_unit_test(a_wait_has_a_top_and_need_not_be_the_upstream_s),
        cmocka_unit_test(there_are_as_many_more_tries_as_the_policy_says),
        cmocka_unit_test(a_wait_is_as_long_as_backoff_and_its_top_allow),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
