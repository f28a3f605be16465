/* What the collector of spans is sent, and when, in simulated time. */
#include "node/control/traces.h"

#include "outside.h"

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
             "telemetry: {otlp: {endpoint: 'http://otel.example:4318/ours', %s}}", otlp);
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
    now_ms += TICK_MS;
    traces_tick(traces, now_ms);
}

static void spans_are_posted_to_the_endpoint(void **state)
{
    (void)state;
    begin("");
    tick_with(2);
    assert_string_equal(posted.to, "otel.example:4318");
    assert_non_null(strstr(posted.request, "POST /ours/v1/traces HTTP/1.1\r\n"));
    assert_non_null(strstr(posted.request, "\"spans\":[{\"n\":1},\n{\"n\":2}]"));
}

static void the_collector_gets_its_headers(void **state)
{
    (void)state;
    begin("headers: {authorization: {inline: Bearer 123}}");
    tick_with(1);
    assert_non_null(strstr(posted.request, "\r\nauthorization: Bearer 123\r\n"));
}

static void a_collector_is_waited_for_until_the_timeout(void **state)
{
    (void)state;
    begin("timeout: 20s");
    tick_with(1);
    const uint64_t begun_ms = now_ms;
    while (posted.done != NULL && now_ms < begun_ms + 3600000)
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
    assert_non_null(strstr(posted.request, "\"spans\":[{\"n\":3}]"));
    outside_answers(200);
    assert_int_equal(traces_counts(traces)->dropped, 4);

    tick_with(5); /* more at once than it ever holds */
    assert_non_null(
        strstr(posted.request, "\"spans\":[{\"n\":8},\n{\"n\":9},\n{\"n\":10}]"));
    assert_int_equal(traces_counts(traces)->dropped, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(spans_are_posted_to_the_endpoint, end),
        cmocka_unit_test_teardown(the_collector_gets_its_headers, end),
        cmocka_unit_test_teardown(a_collector_is_waited_for_until_the_timeout, end),
        cmocka_unit_test_teardown(
            what_finds_no_room_in_the_queue_is_dropped_the_newest_first, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
