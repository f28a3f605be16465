/* What the collector of spans is sent, and when, in simulated time. */
#include "node/control/inspect/traces.h"

#include "tests/unit/node/control/outside.h"

#define TICK_MS 200

static struct traces *traces;
static unsigned written, taken; /* spans, by workers and from them */

static size_t take_spans(void *owner, struct buffer *out)
{
    const size_t count = written - taken;

    (void)owner;
    while (taken < written)
        buffer_printf(out, "{\"n\":%u},\n", ++taken);
    return count;
}

static void begin(const char *otlp)
{
    char spec[512];

    snprintf(spec, sizeof spec,
             "telemetry: {otlp: {endpoint: 'http://otel.example:4318/ours?tenant=a', %s}}",
             otlp);
    outside_open("Cluster", spec);
    control.has_side = true;
    control.side.spans = take_spans;
    written = taken = 0;
    traces = traces_new(&control);
}

static int end(void **state)
{
    (void)state;
    traces_stop(traces);
    traces_free(traces);
    outside_close();
    return 0;
}

static void tick_with(unsigned spans)
{
    written += spans;
    fake_client_advance(TICK_MS);
    traces_tick(traces, now_ms);
}

static void spans_are_posted_to_the_endpoint(void **state)
{
    (void)state;
    begin("");
    tick_with(2);
    assert_string_equal(sent.url, "http://otel.example:4318/ours/v1/traces?tenant=a");
    assert_non_null(strstr(sent.request, "POST /ours/v1/traces?tenant=a HTTP/1.1\r\n"));
    assert_non_null(strstr(sent.request, "\"spans\":[{\"n\":1},\n{\"n\":2}]"));
}

static void the_collector_gets_its_headers(void **state)
{
    (void)state;
    begin("headers: {authorization: {inline: Bearer 123}}");
    tick_with(1);
    assert_non_null(strstr(sent.request, "\r\nauthorization: Bearer 123\r\n"));
}

static void a_collector_is_waited_for_until_the_timeout(void **state)
{
    (void)state;
    begin("timeout: 20s");
    tick_with(1);
    const uint64_t begun_ms = now_ms;
    while (sent.is_pending && now_ms < begun_ms + 3600000)
        tick_with(0);
    assert_int_equal(now_ms - begun_ms, 20000);
}

static void what_finds_no_room_in_the_queue_is_dropped_the_newest_first(void **state)
{
    (void)state;
    begin("queue: 3");
    tick_with(2); /* they keep their places until they are taken */
    tick_with(4);
    tick_with(1);
    outside_answers(200);
    assert_non_null(strstr(sent.request, "\"spans\":[{\"n\":3}]"));
    outside_answers(200);
    assert_int_equal(traces_counts(traces)->dropped, 4);

    tick_with(5); /* more at once than it ever holds */
    assert_non_null(strstr(sent.request, "\"spans\":[{\"n\":8},\n{\"n\":9},\n{\"n\":10}]"));
    assert_int_equal(traces_counts(traces)->dropped, 6);
}

/* Returns how many of 5 spans count as refused after this 200 response. */
static uint64_t refused_by(const char *type, struct slice body)
{
    const struct traces_counts before = *traces_counts(traces),
                               *after = traces_counts(traces);

    tick_with(5);
    fake_client_respond((struct http_outcome){
        .status = 200, .content_type = slice_from_string(type), .body = body});
    assert_int_equal(after->waiting, 0);
    assert_int_equal(after->sent + after->refused, before.sent + before.refused + 5);
    return after->refused - before.refused;
}

static void spans_rejected_in_a_partial_success_are_not_counted_as_sent(void **state)
{
#define PARTIAL(members) \
    refused_by("application/json", SLICE("{\"partialSuccess\":{" members "}}"))
    (void)state;
    begin("");
    assert_int_equal(PARTIAL("\"rejectedSpans\":\"2\",\"errorMessage\":\"quota\""), 2);
    assert_int_equal(PARTIAL("\"rejected_spans\":3"), 3);
    assert_int_equal(PARTIAL("\"rejectedSpans\":99"), 5);
    assert_int_equal(PARTIAL("\"rejectedSpans\":-1"), 0);
    assert_int_equal(PARTIAL("\"errorMessage\":\"a warning\""), 0);
    assert_int_equal(refused_by("application/x-protobuf", SLICE("\n\t\10\4\22\5quota")), 4);
    assert_int_equal(refused_by("application/x-protobuf", SLICE("\n\t\10\4")), 0);
    assert_int_equal(refused_by("text/plain", SLICE("OK")), 0);
}

static void only_the_statuses_that_otlp_names_are_retried(void **state)
{
    (void)state;
    begin("");
    for (unsigned status = 400; status <= 511; status++) {
        fake_client_advance(30000);
        tick_with(1);
        outside_answers(status);
        fake_client_advance(30000);
        tick_with(0);
        assert_int_equal(sent.is_pending,
                         status == 429 || (status >= 502 && status <= 504));
        if (sent.is_pending)
            outside_answers(200);
    }
}

static void retry_after_delays_the_next_request(void **state)
{
    (void)state;
    begin("");
    tick_with(1);
    fake_client_respond((struct http_outcome){.status = 503, .retry_after_ms = 90000});
    const uint64_t begun_ms = now_ms;
    while (!sent.is_pending && now_ms < begun_ms + 3600000)
        tick_with(1);
    assert_int_equal(now_ms - begun_ms, 90000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(spans_are_posted_to_the_endpoint, end),
        cmocka_unit_test_teardown(the_collector_gets_its_headers, end),
        cmocka_unit_test_teardown(a_collector_is_waited_for_until_the_timeout, end),
        cmocka_unit_test_teardown(
            what_finds_no_room_in_the_queue_is_dropped_the_newest_first, end),
        cmocka_unit_test_teardown(
            spans_rejected_in_a_partial_success_are_not_counted_as_sent, end),
        cmocka_unit_test_teardown(only_the_statuses_that_otlp_names_are_retried, end),
        cmocka_unit_test_teardown(retry_after_delays_the_next_request, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
