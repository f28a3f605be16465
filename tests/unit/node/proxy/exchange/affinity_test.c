/* Session affinity as a client sees it: hash keys, cookies and traffic splits. Also
 * limits on concurrent requests. */
#include "tests/unit/node/proxy/fixture.h"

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

static int second_weight = 1; /* of the second endpoint of Service pair */

/* `service`: more fields of Service pair; `route`: of the Route, its service too. */
static const char *yaml_of(const char *service, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: first}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: second}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  endpoints:\n"
             "    - {name: first, address: \"127.0.0.1:%u\"}\n"
             "    - {name: second, address: \"127.0.0.1:%u\", weight: %d}\n%s---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n%s",
             (unsigned)one.port, (unsigned)two.port, (unsigned)one.port, (unsigned)two.port,
             second_weight, service, route);
    return yaml;
}

/* Sends a request with this header line ("" for none). Returns the upstream: 1 or 2. */
static int who_answers(const char *header, struct answer *answer)
{
    char request[512];
    snprintf(request, sizeof request, "GET / HTTP/1.1\r\nHost: a\r\n%s%s\r\n", header,
             header[0] == '\0' ? "" : "\r\n");
    ask(gateway.port, request, answer);
    assert_int_equal(answer->status, 200);
    return strcmp(answer->body, "one") == 0 ? 1 : 2;
}

static int who(const char *header)
{
    struct answer answer;
    int number = who_answers(header, &answer);
    answer_free(&answer);
    return number;
}

/* The ring depends on the endpoints' random ports. With few keys, all would sometimes map
 * to one endpoint. */
enum { KEY_COUNT = 40 };

static void a_key_in_a_header_or_cookie_finds_its_endpoint(void **state)
{
    (void)state;
    static const struct {
        const char *by, *line;
    } ways[] = {{"{by: header, name: x-user}", "X-User: u"},
                {"{by: cookie, name: user}", "Cookie: a=b; user=u"}};
    for (unsigned w = 0; w < 2; w++) {
        char service[128], line[64];
        int seen[3] = {0};
        snprintf(service, sizeof service, "  balance: hash\n  hash: %s\n", ways[w].by);
        gateway_start(&gateway, yaml_of(service, "  service: pair\n"));
        for (int user = 0; user < KEY_COUNT; user++) {
            snprintf(line, sizeof line, "%s%d", ways[w].line, user);
            int number = who(line);
            for (int i = 0; i < 3; i++)
                assert_int_equal(who(line), number);
            seen[number]++;
        }
        assert_true(seen[1] > 0 && seen[2] > 0);
        gateway_stop(&gateway);
    }
}

static void a_path_finds_its_endpoint(void **state)
{
    int seen[3] = {0};
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  balance: hash\n  hash: {by: path}\n", "  service: pair\n"));
    for (int page = 0; page < KEY_COUNT; page++) {
        int first = 0;
        for (int i = 0; i < 3; i++) { /* whatever the query is */
            char request[128];
            struct answer answer;
            snprintf(request, sizeof request,
                     "GET /name/%d?try=%d HTTP/1.1\r\nHost: a\r\n\r\n", page, i);
            ask(gateway.port, request, &answer);
            int number = strcmp(answer.body, "one") == 0 ? 1 : 2;
            answer_free(&answer);
            first = i == 0 ? number : first;
            assert_int_equal(number, first);
        }
        seen[first]++;
    }
    assert_true(seen[1] > 0 && seen[2] > 0);
    gateway_stop(&gateway);
}

static void the_client_s_address_finds_its_endpoint(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  balance: hash\n  hash: {by: source}\n", "  service: pair\n"));
    int number = who("");
    for (int i = 0; i < 10; i++)
        assert_int_equal(who(""), number);
    gateway_stop(&gateway);
}

static void a_sticky_cookie_brings_the_client_back(void **state)
{
    struct answer answer;
    char line[128];
    (void)state;
    gateway_start(&gateway, yaml_of("  balance: round-robin\n"
                                    "  sticky: {cookie: gw, ttl: 2h, secure: false}\n",
                                    "  service: pair\n"));
    int number = who_answers("", &answer);
    const char *cookie = header_of(&answer, "set-cookie");
    assert_non_null(cookie);
    assert_non_null(strstr(cookie, "; Path=/; HttpOnly; Max-Age=7200"));
    assert_null(strstr(cookie, "Secure"));
    snprintf(line, sizeof line, "Cookie: %.*s", (int)strcspn(cookie, ";"), cookie);
    answer_free(&answer);
    for (int i = 0; i < 6; i++) {
        assert_int_equal(who_answers(line, &answer), number);
        assert_null(header_of(&answer, "set-cookie"));
        answer_free(&answer);
    }
    /* A cookie that names no endpoint is replaced. */
    who_answers("Cookie: gw=0123456789abcdef", &answer);
    assert_non_null(header_of(&answer, "set-cookie"));
    answer_free(&answer);
    gateway_stop(&gateway);
}

/* Service twin has the endpoints of Service pair, and the Route for /twin. */
static const char *yaml_with_twin(const char *twin_cookie)
{
    static char yaml[4096];
    snprintf(
        yaml, sizeof yaml,
        "%s---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: twin}\n"
        "spec: {balance: round-robin, sticky: {cookie: %s}, endpoints: [\n"
        "  {name: first, address: \"127.0.0.1:%u\"},\n"
        "  {name: second, address: \"127.0.0.1:%u\"}]}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: twin}\n"
        "spec: {match: {path: {prefix: /twin}}, service: twin}\n",
        yaml_of("  balance: round-robin\n  sticky: {cookie: gw}\n", "  service: pair\n"),
        twin_cookie, (unsigned)one.port, (unsigned)two.port);
    return yaml;
}

/* Frees the answer. */
static void take_cookie(struct answer *answer, char line[static 128])
{
    const char *cookie = header_of(answer, "set-cookie");
    assert_non_null(cookie);
    snprintf(line, 128, "Cookie: %.*s", (int)strcspn(cookie, ";"), cookie);
    answer_free(answer);
}

static void services_with_one_cookie_name_do_not_overwrite_each_other(void **state)
{
    struct answer answer;
    char alone[128], shared[128], twin[128];
    (void)state;
    gateway_start(&gateway, yaml_with_twin("other"));
    const int number = who_answers("", &answer);
    take_cookie(&answer, alone);
    assert_memory_equal(alone, "Cookie: gw=", 11);

    gateway_publish(&gateway, yaml_with_twin("gw"), 2);
    assert_int_equal(who_answers(alone, &answer), number);
    take_cookie(&answer, shared);
    ask(gateway.port, GET("/twin"), &answer);
    take_cookie(&answer, twin);
    assert_memory_equal(shared, "Cookie: gw-", 11);
    assert_memory_not_equal(shared, twin, strcspn(shared, "="));
    for (int i = 0; i < 4; i++) {
        assert_int_equal(who(alone), number);
        assert_int_equal(who(shared), number);
    }

    gateway_publish(&gateway, yaml_with_twin("other"), 3);
    for (int i = 0; i < 4; i++)
        assert_int_equal(who(shared), number);
    gateway_stop(&gateway);
}

static void slow_start_applies_to_an_endpoint_that_regains_weight(void **state)
{
    static const char slow[] = "  balance: random\n  slowStart: {for: 1h, from: \"10%\"}\n";
    unsigned on_second = 0;

    (void)state;
    gateway_start(&gateway, yaml_of(slow, "  service: pair\n"));
    second_weight = 0;
    gateway_publish(&gateway, yaml_of(slow, "  service: pair\n"), 2);
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(who(""), 1);
    second_weight = 1;
    gateway_publish(&gateway, yaml_of(slow, "  service: pair\n"), 3);
    for (unsigned i = 0; i < 400; i++)
        on_second += who("") == 2;
    assert_in_range(on_second, 1, 100); /* a tenth of one in two, not half */
    gateway_stop(&gateway);
}

static void a_split_keeps_a_client_on_its_side(void **state)
{
    struct answer answer;
    char line[64];
    int seen[3] = {0};
    (void)state;
    gateway_start(&gateway,
                  yaml_of("", "  split: [{service: first, weight: 1}, "
                              "{service: second, weight: 1}]\n  splitBy: cookie\n"));
    for (int client = 0; client < 72; client++) {
        int number = who_answers("", &answer);
        const char *cookie = header_of(&answer, "set-cookie");
        assert_non_null(cookie);
        assert_memory_equal(cookie, "gw-split=", 9);
        snprintf(line, sizeof line, "Cookie: %.25s", cookie);
        answer_free(&answer);
        for (int i = 0; i < 3; i++) {
            assert_int_equal(who_answers(line, &answer), number);
            assert_null(header_of(&answer, "set-cookie"));
            answer_free(&answer);
        }
        seen[number]++;
    }
    assert_true(seen[1] >= 12 && seen[2] >= 12);
    gateway_stop(&gateway);
}

static void a_split_by_address_has_one_side_for_one_address(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("", "  split: [{service: first, weight: 1}, "
                              "{service: second, weight: 1}]\n  splitBy: client-ip\n"));
    int number = who("");
    for (int i = 0; i < 10; i++)
        assert_int_equal(who(""), number);
    gateway_stop(&gateway);
}

static void a_matching_header_or_cookie_selects_the_canary(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("", "  split:\n    - {service: first, weight: 1}\n"
                              "    - {service: second, weight: 0, when: {header: "
                              "x-canary}}\n"
                              "    - {service: second, weight: 0, when: {cookie: ring, "
                              "exact: beta}}\n"));
    for (int i = 0; i < 5; i++) {
        assert_int_equal(who(""), 1);
        assert_int_equal(who("X-Canary: 1"), 2);
        assert_int_equal(who("Cookie: ring=beta"), 2);
        assert_int_equal(who("Cookie: ring=stable"), 1);
    }
    gateway_stop(&gateway);
}

/* ---- bulkheads ---- */

static void send_get(struct visitor *visitor, const char *path)
{
    visitor_open(visitor, gateway.port);
    write_text(visitor->fd, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path);
}

static int read_status(struct visitor *visitor, const char **ret_reason)
{
    static char reason[64];
    struct answer answer;
    visitor_read(visitor, false, &answer);
    const char *word = header_of(&answer, "gw-reason");
    snprintf(reason, sizeof reason, "%s", word == NULL ? "" : word);
    if (ret_reason != NULL)
        *ret_reason = reason;
    answer_free(&answer);
    visitor_close(visitor);
    return answer.status;
}

static void check_bulkhead(const char *service, const char *route)
{
    struct visitor first, second;
    const char *reason;
    gateway_start(&gateway, yaml_of(service, route));
    unsigned before = one.requests + two.requests;

    /* One place, one that waits, and no more. */
    send_get(&first, "/slow/300");
    eventually(one.requests + two.requests == before + 1);
    send_get(&second, "/");
    struct visitor third;
    eventually((send_get(&third, "/"), read_status(&third, &reason) == 503));
    assert_string_equal(reason, "bulkhead_full");
    assert_int_equal(read_status(&first, NULL), 200);
    assert_int_equal(read_status(&second, NULL), 200);

    /* A request that waits too long is rejected. A client that disconnects frees its
     * slot. */
    send_get(&first, "/slow/4000");
    eventually(one.requests + two.requests == before + 3);
    send_get(&second, "/");
    eventually((send_get(&third, "/"), read_status(&third, &reason) == 503));
    assert_int_equal(read_status(&second, &reason), 504);
    assert_string_equal(reason, "queue_timeout");
    send_get(&second, "/");
    reset_connection(first.fd); /* a mere end of sending would leave it there */
    visitor_close(&first);
    assert_int_equal(read_status(&second, NULL), 200);
    gateway_stop(&gateway);
}

static void a_service_has_so_many_requests_at_once(void **state)
{
    (void)state;
    check_bulkhead("  bulkhead: {inFlight: 1, queue: 1, wait: 1500ms}\n",
                   "  service: pair\n");
}

static void a_route_has_so_many_requests_at_once(void **state)
{
    (void)state;
    check_bulkhead("", "  service: pair\n"
                       "  bulkhead: {inFlight: 1, queue: 1, wait: 1500ms}\n");
}

static void a_tunnel_is_sticky_and_takes_no_place(void **state)
{
    struct visitor tunnel;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  bulkhead: {inFlight: 1, queue: 0}\n"
                                    "  sticky: {cookie: gw}\n",
                                    "  service: pair\n"));
    visitor_open(&tunnel, gateway.port);
    write_text(tunnel.fd, "GET /tunnel/echo HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\n"
                          "Upgrade: websocket\r\n\r\n");
    visitor_read(&tunnel, false, &answer);
    assert_int_equal(answer.status, 101);
    assert_non_null(header_of(&answer, "set-cookie"));
    answer_free(&answer);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    visitor_close(&tunnel);
    gateway_stop(&gateway);
}

/* With two endpoints of which each takes one request at a time, by `pool`. */
static void check_pool(const char *pool)
{
    struct visitor first, second, third;
    const char *reason;
    gateway_start(&gateway, yaml_of(pool, "  service: pair\n"));
    unsigned before_one = one.requests, before_two = two.requests;
    send_get(&first, "/slow/1000");
    send_get(&second, "/slow/1000");
    eventually(one.requests == before_one + 1 && two.requests == before_two + 1);
    send_get(&third, "/");
    assert_int_equal(read_status(&third, &reason), 503);
    assert_string_equal(reason, "overloaded");
    assert_int_equal(read_status(&first, NULL), 200);
    assert_int_equal(read_status(&second, NULL), 200);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_stop(&gateway);
}

static void an_endpoint_without_a_connection_left_is_passed_over(void **state)
{
    (void)state;
    check_pool("  pool: {connections: 1}\n");
}

static void so_is_one_with_as_many_requests_as_it_may_have(void **state)
{
    (void)state;
    check_pool("  pool: {endpointInFlight: 1}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_in_a_header_or_cookie_finds_its_endpoint),
        cmocka_unit_test(a_path_finds_its_endpoint),
        cmocka_unit_test(the_client_s_address_finds_its_endpoint),
        cmocka_unit_test(a_sticky_cookie_brings_the_client_back),
        cmocka_unit_test(services_with_one_cookie_name_do_not_overwrite_each_other),
        cmocka_unit_test(slow_start_applies_to_an_endpoint_that_regains_weight),
        cmocka_unit_test(a_split_keeps_a_client_on_its_side),
        cmocka_unit_test(a_split_by_address_has_one_side_for_one_address),
        cmocka_unit_test(a_matching_header_or_cookie_selects_the_canary),
        cmocka_unit_test(a_service_has_so_many_requests_at_once),
        cmocka_unit_test(a_route_has_so_many_requests_at_once),
        cmocka_unit_test(a_tunnel_is_sticky_and_takes_no_place),
        cmocka_unit_test(an_endpoint_without_a_connection_left_is_passed_over),
        cmocka_unit_test(so_is_one_with_as_many_requests_as_it_may_have),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
