/* The contents of the access log, and what it redacts. */
#include "node/observe/access_log.h"
#include "node/proxy/worker/worker_internal.h"
#include "tests/unit/node/proxy/fixture.h"

#include <jansson.h>

static struct origin origin;
static struct gateway gateway;
static char dir[64], path[128];
static char yaml[4096];

static const char *yaml_with(const char *log)
{
    snprintf(yaml, sizeof yaml,
             "%s---\napiVersion: gw/v1\nkind: Cluster\nmetadata: {name: test}\n"
             "spec: {telemetry: {accessLog: %s}}\n",
             plain_yaml(origin.port), log);
    return yaml;
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    strcpy(dir, "/tmp/gw-access.XXXXXX");
    if (mkdtemp(dir) == NULL)
        return 1;
    snprintf(path, sizeof path, "%s/access.log", dir);
    origin_start(&origin, "one");
    if (access_log_open(1, &gateway_access_log, &err) != GW_OK)
        return 1;
    access_log_target(gateway_access_log, slice_from_string(path));
    gateway_start(&gateway, yaml_with("{}"));
    return 0;
}

static int tear_down(void **state)
{
    char command[200];
    (void)state;
    gateway_stop(&gateway);
    access_log_close(gateway_access_log);
    origin_stop(&origin);
    snprintf(command, sizeof command, "rm -rf '%s'", dir);
    return system(command);
}

static char text[1 << 20];

/* The lines so far, and none from now on. */
static const char *all_lines(void)
{
    int fd = open(path, O_RDONLY);
    ssize_t size = fd < 0 ? 0 : read(fd, text, sizeof text - 1);
    if (fd >= 0)
        close(fd);
    text[size < 0 ? 0 : size] = '\0';
    return text;
}

static void forget_lines(void)
{
    usleep(60000); /* for what is still on its way */
    if (access(path, F_OK) == 0)
        assert_int_equal(truncate(path, 0), 0);
}

static const char *line_with(const char *what)
{
    const char *line = NULL;
    eventually((line = strstr(all_lines(), what)) != NULL && strchr(line, '\n') != NULL);
    while (line > text && line[-1] != '\n')
        line--;
    *strchr(line, '\n') = '\0';
    return line;
}

static json_t *json_with(const char *what)
{
    json_error_t error;
    const char *line = line_with(what);
    json_t *json = json_loads(line, JSON_REJECT_DUPLICATES, &error);
    if (json == NULL)
        print_error("no JSON: %s: %s\n", error.text, line);
    assert_non_null(json);
    return json;
}

static const char *member(json_t *json, const char *name)
{
    return json_string_value(json_object_get(json, name));
}

static void a_line_tells_the_request(void **state)
{
    (void)state;
    assert_int_equal(ask_status(gateway.port,
                                "POST /count/a?b=c HTTP/1.1\r\nHost: a.example\r\n"
                                "User-Agent: a \"quoted\"\\ \xc3\xa9\r\nContent-Length: "
                                "5\r\n\r\nhello"),
                     200);
    json_t *json = json_with("/count/a");
    assert_int_equal(strlen(member(json, "ts")), 24);
    assert_string_equal(member(json, "node"), "eu-1");
    assert_string_equal(member(json, "region"), "eu");
    assert_non_null(member(json, "request_id"));
    assert_string_equal(member(json, "client_ip"), "127.0.0.1");
    assert_string_equal(member(json, "method"), "POST");
    assert_string_equal(member(json, "host"), "a.example");
    assert_string_equal(member(json, "path"), "/count/a?b=c");
    assert_string_equal(member(json, "protocol"), "HTTP/1.1");
    assert_string_equal(member(json, "user_agent"), "a \"quoted\"\\ \xc3\x83\xc2\xa9");
    assert_string_equal(member(json, "route"), "all");
    assert_string_equal(member(json, "service"), "one");
    assert_string_equal(member(json, "endpoint"), "one-1");
    assert_int_equal(json_integer_value(json_object_get(json, "status")), 200);
    assert_int_equal(json_integer_value(json_object_get(json, "attempts")), 1);
    assert_int_equal(json_integer_value(json_object_get(json, "bytes_in")), 5);
    assert_int_equal(json_integer_value(json_object_get(json, "bytes_out")), 1);
    assert_int_equal(json_integer_value(json_object_get(json, "config_revision")), 1);
    assert_true(json_real_value(json_object_get(json, "duration_ms")) >=
                json_real_value(json_object_get(json, "upstream_ms")));
    assert_null(json_object_get(json, "reason"));
    json_decref(json);
}

static const char *pair_yaml(uint16_t port)
{
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\nspec:\n"
             "  endpoints:\n"
             "    - {name: a, address: \"127.0.0.1:%u\"}\n"
             "    - {name: b, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\nspec:\n"
             "  match: {path: {prefix: /}}\n  service: pair\n"
             "  bulkhead: {inFlight: 1, queue: 1, wait: 5s}\n"
             "  retry: {max: 2, when: [connect-failure, 503], backoff: 1ms}\n",
             (unsigned)port, (unsigned)port);
    return yaml;
}

static void assert_attempts(const char *line, int attempts, const char *reasons)
{
    json_t *json = json_with(line);
    assert_int_equal(json_integer_value(json_object_get(json, "attempts")), attempts);
    assert_string_equal(member(json, "attempt_reasons"), reasons);
    assert_null(json_object_get(json, "queue_ms"));
    json_decref(json);
}

/* Under way or waiting. A number that the worker writes: any value of it will do. */
__attribute__((no_sanitize("thread"))) static unsigned calls(void)
{
    return gateway.worker->exchange_count;
}

static void it_says_why_a_request_took_several_attempts_and_waited(void **state)
{
    struct visitor first, second;
    struct answer answer;
    (void)state;
    gateway_publish(&gateway, pair_yaml(dead_port()), 100);
    assert_int_equal(ask_status(gateway.port, GET("/nobody")), 502);
    assert_attempts("/nobody", 2, "upstream_connect");
    gateway_publish(&gateway, pair_yaml(origin.port), 101);
    assert_int_equal(ask_status(gateway.port, GET("/status/503")), 503);
    assert_attempts("/status/503", 2, "503");

    /* The second waits until the first gives up. */
    visitor_open(&first, gateway.port);
    write_text(first.fd, GET("/hang"));
    eventually(calls() == 1);
    visitor_open(&second, gateway.port);
    write_text(second.fd, GET("/size/2"));
    eventually(calls() == 2);
    reset_connection(first.fd);
    visitor_close(&first);
    visitor_read(&second, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&second);
    json_t *json = json_with("/size/2");
    assert_true(json_real_value(json_object_get(json, "queue_ms")) > 0);
    json_decref(json);
}

static void what_never_became_a_request_has_a_line_too(void **state)
{
    (void)state;
    assert_int_equal(ask_status(gateway.port, "GET / HTTP/1.1\r\n\r\n"), 400);
    json_t *json = json_with("bad_request");
    assert_int_equal(json_integer_value(json_object_get(json, "status")), 400);
    assert_string_equal(member(json, "client_ip"), "127.0.0.1");
    json_decref(json);
}

static void what_health_refuses_names_its_verdict(void **state)
{
    struct health_slot *slot = health_slot_find(gateway.health_state, SLICE("one"));
    (void)state;
    health_slot_publish(
        slot, &(struct health_decision){.verdict = 77, .by = HEALTH_STATE_BY_OPERATOR});
    assert_int_equal(ask_status(gateway.port, GET("/refused")), 503);
    health_slot_set(slot, HEALTH_STATE_UP);
    health_slot_unref(gateway.health_state, slot);
    json_t *json = json_with("/refused");
    assert_string_equal(member(json, "reason"), "breaker_open");
    assert_string_equal(member(json, "reason_detail"), "operator");
    assert_int_equal(json_integer_value(json_object_get(json, "verdict_index")), 77);
    json_decref(json);
}

static void the_longest_request_still_makes_a_line(void **state)
{
    static char request[32768];
    (void)state;
    size_t size = (size_t)snprintf(request, sizeof request, "GET /long/");
    for (int i = 0; i < 8000; i++)
        request[size++] = '"';
    size += (size_t)snprintf(request + size, sizeof request - size,
                             " HTTP/1.1\r\nHost: a.example\r\nUser-Agent: ");
    for (int i = 0; i < 8000; i++)
        request[size++] = (char)0xff;
    snprintf(request + size, sizeof request - size, "\r\n\r\n");
    assert_int_equal(ask_status(gateway.port, request), 200);
    json_t *json = json_with("/long/");
    assert_int_equal(json_integer_value(json_object_get(json, "status")), 200);
    assert_non_null(member(json, "route"));
    json_decref(json);
}

static void values_named_in_redact_are_hidden(void **state)
{
    (void)state;
    gateway_publish(&gateway,
                    yaml_with("{redact: [query.token, header.x-key, cookie.session], "
                              "headers: [x-key, cookie, x-open]}"),
                    2);
    ask_status(gateway.port,
               "GET /hide?a=1&token=secret&b=2&t%6fken=secret&Token=secret "
               "HTTP/1.1\r\nHost: a.example\r\nX-Key: secret\r\nX-Open: said\r\n"
               "Cookie: session=secret; theme=dark\r\n\r\n");
    json_t *json = json_with("/hide");
    assert_null(strstr(text, "secret"));
    assert_string_equal(member(json, "path"),
                        "/hide?a=1&token=***&b=2&t%6fken=***&Token=***");
    assert_non_null(member(json, "header_x_key"));
    assert_string_equal(member(json, "header_x_key"), "***");
    assert_string_equal(member(json, "header_x_open"), "said");
    assert_string_equal(member(json, "header_cookie"), "session=***; theme=dark");
    json_decref(json);
}

static void a_sample_leaves_lines_out_but_not_those_of_failures(void **state)
{
    (void)state;
    gateway_publish(&gateway, yaml_with("{sample: \"0%\", errors: \"100%\"}"), 3);
    assert_int_equal(ask_status(gateway.port, GET("/unsampled")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/bad")), 502);
    line_with("upstream_invalid");
    assert_null(strstr(all_lines(), "/unsampled"));
}

static void failures_have_a_share_of_their_own(void **state)
{
    (void)state;
    forget_lines();
    gateway_publish(&gateway, yaml_with("{sample: \"0%\", errors: \"0%\"}"), 4);
    assert_int_equal(ask_status(gateway.port, GET("/bad")), 502);
    gateway_publish(&gateway, yaml_with("{}"), 5);
    assert_int_equal(ask_status(gateway.port, GET("/after")), 200);
    line_with("/after");
    assert_null(strstr(all_lines(), "upstream_invalid"));
}

static void a_log_that_is_not_enabled_has_no_lines(void **state)
{
    (void)state;
    gateway_publish(&gateway, yaml_with("{enabled: false}"), 6);
    assert_int_equal(ask_status(gateway.port, GET("/disabled")), 200);
    gateway_publish(&gateway, yaml_with("{}"), 7);
    assert_int_equal(ask_status(gateway.port, GET("/enabled")), 200);
    line_with("/enabled");
    assert_null(strstr(all_lines(), "/disabled"));
}

/* A route beside the plain one. */
static const char *yaml_with_route(const char *log, const char *sample)
{
    size_t size = strlen(yaml_with(log));
    snprintf(yaml + size, sizeof yaml - size,
             "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: own}\n"
             "spec: {match: {path: {prefix: /own}}, respond: {status: 200}, "
             "accessLog: {sample: \"%s\"}}\n",
             sample);
    return yaml;
}

static void a_route_may_have_a_sample_of_its_own(void **state)
{
    (void)state;
    forget_lines();
    gateway_publish(&gateway, yaml_with_route("{sample: \"0%\", errors: \"0%\"}", "100%"),
                    9);
    assert_int_equal(ask_status(gateway.port, GET("/quiet")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/own/loud")), 200);
    line_with("/own/loud");
    assert_null(strstr(all_lines(), "/quiet"));
    gateway_publish(&gateway, yaml_with_route("{}", "0%"), 10);
    assert_int_equal(ask_status(gateway.port, GET("/own/hidden")), 200);
    assert_int_equal(ask_status(gateway.port, GET("/plain")), 200);
    line_with("/plain");
    assert_null(strstr(all_lines(), "/own/hidden"));
    gateway_publish(&gateway, yaml_with("{}"), 11);
}

static void text_has_the_same_fields(void **state)
{
    (void)state;
    forget_lines();
    gateway_publish(&gateway, yaml_with("{format: text}"), 12);
    ask_status(gateway.port, "GET /in-text?a=b HTTP/1.1\r\nHost: a.example\r\n"
                             "User-Agent: a b\r\n\r\n");
    const char *line = line_with("/in-text");
    assert_memory_equal(line, "ts=20", 5);
    assert_non_null(strstr(line, " method=GET host=a.example path=\"/in-text?a=b\" "
                                 "protocol=HTTP/1.1 user_agent=\"a b\" status=200 "
                                 "route=all service=one endpoint=one-1 "));
}

static void lines_are_counted(void **state)
{
    (void)state;
    eventually(gateway_metric(&gateway, "gw_access_log_lines_total") >= 7);
    assert_true(gateway_metric(&gateway, "gw_access_log_lost_lines_total") == 0);
}

#define FORGED "%s%n%999999d ${jndi:x} \"},\t{\"status\":1 status=1 \\"

static void assert_harmless(const char *lines, unsigned count)
{
    for (const char *at = lines; *at != '\0'; at++) {
        if (at == lines || at[-1] == '\n')
            assert_true(strncmp(at, "{\"ts\":\"20", 9) == 0 ||
                        strncmp(at, "ts=20", 5) == 0);
        count -= *at == '\n';
        assert_true(*at == '\n' || (*at >= ' ' && *at < 0x7f));
    }
    assert_int_equal(count, 0);
}

static void a_client_cannot_inject_a_log_line_or_field(void **state)
{
    char request[128];
    (void)state;
    for (unsigned is_text = 0; is_text < 2; is_text++) {
        gateway_publish(&gateway, yaml_with(is_text ? "{format: text}" : "{}"),
                        200 + is_text);
        forget_lines();
        for (int byte = 1; byte < 256; byte++) {
            snprintf(request, sizeof request, "GET /?a%cb HTTP/1.1\r\nHost: a\r\n\r\n",
                     byte);
            ask_status(gateway.port, request);
            snprintf(request, sizeof request,
                     "GET / HTTP/1.1\r\nHost: a\r\nUser-Agent: a%c[2Jb\r\n\r\n", byte);
            ask_status(gateway.port, request);
        }
        ask_status(gateway.port, "GET /forged%0D%0A%1B?%n HTTP/1.1\r\nHost: a\r\n"
                                 "User-Agent: " FORGED "\r\n\r\n");
        assert_non_null(strstr(line_with("/forged"), "/forged%0D%0A%1B?%n"));
        assert_harmless(all_lines(), 2 * 255 + 1);
        if (is_text) {
            assert_non_null(strstr(line_with("/forged"),
                                   " user_agent=\"%s%n%999999d ${jndi:x} \\\"},"));
            assert_non_null(
                strstr(line_with("/forged"), "\\\":1 status=1 \\\\\" status=200 "));
            continue;
        }
        json_t *json = json_with("/forged");
        assert_string_equal(member(json, "user_agent"), FORGED);
        assert_int_equal(json_integer_value(json_object_get(json, "status")), 200);
        json_decref(json);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_tells_the_request),
        cmocka_unit_test(what_never_became_a_request_has_a_line_too),
        cmocka_unit_test(what_health_refuses_names_its_verdict),
        cmocka_unit_test(the_longest_request_still_makes_a_line),
        cmocka_unit_test(values_named_in_redact_are_hidden),
        cmocka_unit_test(a_sample_leaves_lines_out_but_not_those_of_failures),
        cmocka_unit_test(failures_have_a_share_of_their_own),
        cmocka_unit_test(a_log_that_is_not_enabled_has_no_lines),
        cmocka_unit_test(a_route_may_have_a_sample_of_its_own),
        cmocka_unit_test(text_has_the_same_fields),
        cmocka_unit_test(lines_are_counted),
        cmocka_unit_test(it_says_why_a_request_took_several_attempts_and_waited),
        cmocka_unit_test(a_client_cannot_inject_a_log_line_or_field),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
