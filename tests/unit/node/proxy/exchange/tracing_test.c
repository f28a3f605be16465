/* Trace context propagation, and the spans that are recorded. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/observe/spans.h"

#define TRACE  "4bf92f3577b34da6a3ce929d0e0e4736"
#define PARENT "00f067aa0ba902b7"

static struct origin good;
static struct gateway gateway;
static int silent_fd; /* takes connections and never says anything */
static struct buffer told;

static const char *yaml_of(const char *otlp, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: test}\n"
             "spec: {telemetry: {otlp: {endpoint: \"http://127.0.0.1:4318\", %s}}}\n---\n"
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: good}\n"
             "spec: {endpoints: [{name: good, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair}\n"
             "spec:\n  balance: round-robin\n  endpoints:\n"
             "    - {name: silent, address: \"127.0.0.1:%u\"}\n"
             "    - {name: good, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, %s}\n",
             otlp, (unsigned)good.port, (unsigned)port_of(silent_fd), (unsigned)good.port,
             route);
    return yaml;
}

static int set_up(void **state)
{
    struct error err = ERROR_NONE;
    (void)state;
    origin_start(&good, "good");
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &silent_fd, &err), GW_OK);
    gateway_spans = spans_new(1);
    assert_true(spans_add(gateway_spans, 0));
    buffer_init(&told, 0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&told);
    spans_free(gateway_spans);
    close(silent_fd);
    origin_stop(&good);
    return 0;
}

static unsigned count(const char *text)
{
    unsigned found = 0;
    for (const char *at = told.data; at != NULL && (at = strstr(at, text)) != NULL; at++)
        found++;
    return found;
}

/* What was told since the last time, as soon as there are so many spans. */
static void take_spans(size_t wanted)
{
    size_t spans = 0;
    buffer_reset(&told);
    eventually((spans += spans_take(gateway_spans, &told)) >= wanted);
    buffer_append_byte(&told, '\0');
    assert_int_equal(spans, wanted);
}

/* The upstream's `traceparent` of a call with those header lines. */
static const char *ask_with(const char *lines)
{
    static char parent[64];
    struct answer answer;
    char request[1024];
    snprintf(request, sizeof request, "GET /head HTTP/1.1\r\nHost: a\r\n%s\r\n", lines);
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 200);
    const char *at = strstr(answer.body, "traceparent: ");
    assert_non_null(at);
    snprintf(parent, sizeof parent, "%.55s", at + 13);
    assert_null(strstr(at + 13, "traceparent: "));
    answer_free(&answer);
    return parent;
}

static void a_hedge_is_a_span_and_a_parent_of_its_own(void **state)
{
    char own[80];
    (void)state;
    gateway_start(&gateway,
                  yaml_of("sample: \"100%\"",
                          "service: pair, hedge: {after: 20ms, budget: \"100%\"}"));
    for (int i = 0; i < 2; i++) { /* one of them meets the silent one first */
        const char *parent = ask_with("traceparent: 00-" TRACE "-" PARENT "-01\r\n");
        snprintf(own, sizeof own, "\"spanId\":\"%.16s\",\"parentSpanId\"", parent + 36);
        size_t spans = 0;
        buffer_reset(&told);
        eventually((spans += spans_take(gateway_spans, &told)) > 0 &&
                   memmem(told.data, told.size, "\"kind\":2", 8) != NULL);
        buffer_append_byte(&told, '\0');
        assert_int_equal(count(own), 1); /* the responding upstream got its own span id */
        assert_int_equal(count("\"kind\":3"), spans - 1);
        assert_int_equal(count("\"traceId\":\"" TRACE), spans);
        if (spans == 3)
            break;
    }
    assert_int_equal(count("\"cancelled\""), 1);
    assert_int_equal(count("http.request.resend_count"), 1);
    gateway_stop(&gateway);
}

static void a_doubtful_parent_is_none(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("sample: \"0%\"", "service: good"));
    assert_string_not_equal(ask_with(""), "");
    assert_null(strstr(ask_with("traceparent: 00-" TRACE "-" PARENT "-01\r\n"
                                "traceparent: 00-" TRACE "-" PARENT "-01\r\n"),
                       TRACE));
    assert_null(strstr(ask_with("traceparent: 00-" TRACE "-" PARENT "\r\n"), TRACE));
    assert_non_null(strstr(ask_with("traceparent: 00-" TRACE "-" PARENT "-00\r\n"), TRACE));
    assert_int_equal(spans_take(gateway_spans, &told), 0);
    gateway_stop(&gateway);
}

static void a_policy_has_the_last_word_on_the_header(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("sample: \"100%\"",
                                    "service: good, headers: {request: {set: {traceparent: "
                                    "mine}}}"));
    assert_memory_equal(ask_with(""), "mine", 4);
    take_spans(2);
    gateway_stop(&gateway);
}

static void the_sample_says_how_many_requests_are_traced(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("sample: \"100%\"", "service: good"));
    for (int i = 0; i < 20; i++)
        assert_string_equal(ask_with("") + 53, "01");
    take_spans(40);
    gateway_publish(&gateway, yaml_of("sample: \"0%\"", "service: good"), 2);
    for (int i = 0; i < 20; i++)
        assert_string_equal(ask_with("") + 53, "00");
    gateway_stop(&gateway);
}

static void where_parents_are_ignored_every_trace_begins_here(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("parent: ignore, sample: \"0%\"", "service: good"));
    const char *parent = ask_with("traceparent: 00-" TRACE "-" PARENT "-01\r\n");
    assert_null(strstr(parent, TRACE));
    assert_string_equal(parent + 53, "00");
    gateway_stop(&gateway);
}

static void a_route_may_have_a_sample_of_its_own(void **state)
{
    (void)state;
    gateway_start(&gateway,
                  yaml_of("sample: \"0%\"", "service: good, trace: {sample: \"100%\"}"));
    assert_string_equal(ask_with("") + 53, "01");
    take_spans(2);
    gateway_publish(
        &gateway, yaml_of("sample: \"100%\"", "service: good, trace: {sample: \"0%\"}"), 2);
    assert_string_equal(ask_with("") + 53, "00");
    gateway_stop(&gateway);
    assert_int_equal(spans_take(gateway_spans, &told), 0);
}

static void strangers_get_so_many_traces_and_no_more(void **state)
{
    unsigned followed = 0;
    bool is_refused = false;
    (void)state;
    gateway_workers = 100; /* this one has a hundredth of the node's */
    gateway_start(&gateway, yaml_of("sample: \"0%\"", "service: good"));
    gateway_workers = 0;
    while (!is_refused && followed < 10000) {
        const char *parent = ask_with("traceparent: 00-" TRACE "-" PARENT "-01\r\n");
        assert_non_null(strstr(parent, TRACE)); /* the trace stays whole */
        is_refused = strcmp(parent + 53, "00") == 0;
        followed += !is_refused;
    }
    assert_true(is_refused);
    assert_true(followed >= 10);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hedge_is_a_span_and_a_parent_of_its_own),
        cmocka_unit_test(a_doubtful_parent_is_none),
        cmocka_unit_test(a_policy_has_the_last_word_on_the_header),
        cmocka_unit_test(the_sample_says_how_many_requests_are_traced),
        cmocka_unit_test(where_parents_are_ignored_every_trace_begins_here),
        cmocka_unit_test(a_route_may_have_a_sample_of_its_own),
        cmocka_unit_test(strangers_get_so_many_traces_and_no_more),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
