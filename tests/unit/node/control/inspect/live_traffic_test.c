/* The dashboard's traffic figures: rates computed from counters, worst first. */
#include "node/control/inspect/live_traffic.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct metrics *metrics;
static struct traffic traffic;

static int setup(void **state)
{
    (void)state;
    metrics = metrics_new(1000);
    traffic_init(&traffic);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    traffic_deinit(&traffic);
    metrics_free(metrics);
    return 0;
}

static void answer(const char *route, const char *class, unsigned count, uint64_t us)
{
    struct buffer labels;

    buffer_init(&labels, 0);
    metric_label(&labels, "route", slice_from_string(route));
    metric_label(&labels, "code_class", slice_from_string(class));
    struct metric_histogram *cell = metrics_histogram(
        metrics, "gw_http_request_duration_seconds", "How long.", buffer_slice(&labels), 0);
    for (unsigned i = 0; i < count; i++)
        metric_observe_us(cell, us);
    buffer_deinit(&labels);
}

static const char *told(void)
{
    static char text[65536];
    struct buffer out;
    struct json_writer writer;

    buffer_init(&out, 0);
    json_writer_init(&writer, &out, false);
    json_write_object(&writer);
    traffic_emit(&traffic, &writer);
    json_write_object_end(&writer);
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(buffer_slice(&out)));
    buffer_deinit(&out);
    return text;
}

static void what_was_before_the_first_look_is_no_rate(void **state)
{
    (void)state;
    answer("shop", "2xx", 1000, 500);
    assert_true(traffic_update(&traffic, metrics, 1000));
    assert_non_null(strstr(told(), "\"traffic\":{\"rate\":0.00"));
    answer("shop", "2xx", 20, 500);
    assert_true(traffic_update(&traffic, metrics, 3000));
    assert_non_null(strstr(told(), "\"traffic\":{\"rate\":10.00"));
}

static void what_fails_comes_first(void **state)
{
    (void)state;
    traffic_update(&traffic, metrics, 1000);
    answer("busy", "2xx", 500, 500);
    answer("sick", "5xx", 2, 500);
    traffic_update(&traffic, metrics, 2000);
    const char *text = told();
    const char *sick = strstr(text, "\"name\":\"sick\",\"rate\":2.00,\"refused\":0.00,"
                                    "\"failed\":2.00");
    assert_non_null(sick);
    assert_true(sick < strstr(text, "\"name\":\"busy\""));
}

static void a_cancelled_attempt_is_not_counted_as_failed(void **state)
{
    struct buffer labels;

    (void)state;
    buffer_init(&labels, 0);
    metric_label(&labels, "service", SLICE("hedged"));
    metric_label(&labels, "outcome", SLICE("cancelled"));
    struct metric_cell *cell = metrics_counter(metrics, "gw_upstream_requests_total",
                                               "Attempts.", buffer_slice(&labels), 0);
    traffic_update(&traffic, metrics, 1000);
    metric_add(cell, 5);
    traffic_update(&traffic, metrics, 2000);
    assert_non_null(strstr(told(), "\"name\":\"hedged\",\"rate\":0.00,\"refused\":0.00,"
                                   "\"failed\":0.00"));
    buffer_deinit(&labels);
}

static void a_rate_fades_when_requests_cease(void **state)
{
    (void)state;
    traffic_update(&traffic, metrics, 1000);
    answer("shop", "2xx", 100, 500);
    for (uint64_t now_ms = 2000; now_ms <= 32000; now_ms += 1000)
        traffic_update(&traffic, metrics, now_ms);
    assert_non_null(strstr(told(), "\"name\":\"shop\",\"rate\":0.0"));
}

static void latency_is_read_out_of_the_buckets(void **state)
{
    (void)state;
    traffic_update(&traffic, metrics, 1000);
    answer("shop", "2xx", 100, 20000); /* between 10 and 25 ms */
    traffic_update(&traffic, metrics, 2000);
    assert_non_null(strstr(told(), "\"p50Ms\":17.50,\"p99Ms\":24.85"));
}

static void a_name_comes_out_as_it_went_in(void **state)
{
    (void)state;
    const char *name = "a\"b\\c\n<script>,d=\"1\"";
    struct buffer labels, value;

    buffer_init(&labels, 0);
    buffer_init(&value, 0);
    metric_label(&labels, "first", SLICE("x,route=\"no\""));
    metric_label(&labels, "route", slice_from_string(name));
    assert_true(metric_label_read(buffer_slice(&labels), SLICE("route"), &value));
    assert_true(slice_equal(buffer_slice(&value), slice_from_string(name)));
    assert_false(metric_label_read(buffer_slice(&labels), SLICE("other"), &value));
    buffer_deinit(&labels);
    buffer_deinit(&value);
}

static void of_many_routes_the_rest_is_counted(void **state)
{
    (void)state;
    char name[16];

    traffic_update(&traffic, metrics, 1000);
    for (int i = 0; i < TRAFFIC_ROWS_MAX + 7; i++) {
        snprintf(name, sizeof name, "r%d", i);
        answer(name, "2xx", 1, 500);
    }
    traffic_update(&traffic, metrics, 2000);
    assert_non_null(strstr(told(), "\"routesMore\":7"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(what_was_before_the_first_look_is_no_rate),
        TEST(what_fails_comes_first),
        TEST(a_cancelled_attempt_is_not_counted_as_failed),
        TEST(a_rate_fades_when_requests_cease),
        TEST(latency_is_read_out_of_the_buckets),
        TEST(a_name_comes_out_as_it_went_in),
        TEST(of_many_routes_the_rest_is_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
