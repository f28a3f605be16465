/* Which series leave the page after their object was deleted, and when they return. */
#include "node/control/inspect/orphaned_series.h"

#include "tests/unit/node/object.h"

#define CAP 20

static struct metrics *metrics;
static struct catalog catalog;
static struct health_state *health_state;

static int set_up(void **state)
{
    (void)state;
    metrics = metrics_new(CAP);
    health_state = health_state_new();
    catalog_init(&catalog);
    put_object(&catalog,
               GW "kind: Listener\nmetadata: {name: web}\nspec: {bind: ':8080'}\n");
    put_object(&catalog, GW "kind: Service\nmetadata: {name: shop}\n"
                            "spec: {endpoints: [{name: a, address: '10.0.0.1:80'}]}\n");
    put_object(&catalog, GW "kind: Route\nmetadata: {name: cart}\nspec: {service: shop}\n");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    catalog_deinit(&catalog);
    health_state_free(health_state);
    metrics_free(metrics);
    return 0;
}

static void run_passes(unsigned count)
{
    const struct compile_options options = {.health_state = health_state};
    struct runtime_config *runtime;
    struct error err = ERROR_NONE;

    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    for (unsigned i = 0; i < count; i++)
        orphaned_series_retire(metrics, &catalog, runtime);
    runtime_config_unref(runtime);
}

static void count(const char *labels)
{
    metric_add(metrics_counter(metrics, "gw_a_total", "A.", slice_from_string(labels), -1),
               1);
}

static bool shows(const char *text)
{
    struct buffer page;

    buffer_init(&page, 0);
    metrics_render(metrics, &page);
    buffer_append_byte(&page, '\0');
    const bool is_shown = strstr(page.data, text) != NULL;
    buffer_deinit(&page);
    return is_shown;
}

static void only_series_of_deleted_objects_are_retired(void **state)
{
    static const struct {
        const char *labels;
        bool stays;
    } series[] = {{"route=\"cart\"", true},
                  {"route=\"_none\"", true},
                  {"route=\"Listener/web\"", true},
                  {"service=\"shop\",endpoint=\"a\"", true},
                  {"service=\"shop\",region=\"eu\"", true},
                  {"service=\"_relay\",endpoint=\"eu-1\"", true},
                  {"reason=\"old\"", true},
                  {"route=\"old\"", false},
                  {"route=\"Listener/old\"", false},
                  {"service=\"old\"", false},
                  {"service=\"shop\",route=\"old\"", false},
                  {"service=\"shop\",endpoint=\"old\"", false}};
    const size_t series_count = sizeof series / sizeof *series;

    (void)state;
    for (size_t i = 0; i < series_count; i++)
        count(series[i].labels);
    run_passes(1);
    for (size_t i = 0; i < series_count; i++)
        assert_true(shows(series[i].labels));
    run_passes(1);
    for (size_t i = 0; i < series_count; i++)
        assert_int_equal(shows(series[i].labels), series[i].stays);
}

static void endpoints_of_a_large_service_are_found_by_name(void **state)
{
    struct buffer yaml;

    (void)state;
    buffer_init(&yaml, 0);
    buffer_printf(&yaml,
                  GW "kind: Service\nmetadata: {name: large}\nspec:\n  endpoints:\n");
    for (unsigned i = 1; i <= 100; i++)
        buffer_printf(&yaml, "  - {name: e%u, address: '10.0.1.%u:80'}\n", i, i);
    buffer_append_byte(&yaml, '\0');
    put_object(&catalog, yaml.data);
    buffer_deinit(&yaml);
    count("service=\"large\",endpoint=\"e100\"");
    count("service=\"large\",endpoint=\"e101\"");
    run_passes(2);
    assert_true(shows("e100"));
    assert_false(shows("e101"));
}

static void a_series_stays_while_it_changes_and_returns_when_it_does(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        count("route=\"old\"");
        run_passes(1);
        assert_true(shows("route=\"old\""));
    }
    run_passes(1);
    assert_false(shows("route=\"old\""));
    count("route=\"old\"");
    assert_true(shows("{route=\"old\"} 4\n"));
}

static void a_worker_gauge_stays_until_it_is_zero_and_returns_with_its_object(void **state)
{
    struct metric_cell *open =
        metrics_gauge(metrics, "gw_b", "B.", SLICE("route=\"old\""), 0);

    (void)state;
    metric_set(open, 1);
    metric_set(metrics_gauge(metrics, "gw_state", "C.", SLICE("service=\"old\""), -1), 1);
    run_passes(3);
    assert_false(shows("service=\"old\""));
    assert_true(shows("route=\"old\""));
    metric_set(open, 0);
    run_passes(2);
    assert_false(shows("route=\"old\""));
    put_object(&catalog, GW "kind: Route\nmetadata: {name: old}\nspec: {service: shop}\n");
    run_passes(1);
    assert_true(shows("route=\"old\""));
}

static void retired_series_free_the_cap_up_to_sixteen_times(void **state)
{
    char labels[32];
    unsigned created = 0;

    (void)state;
    for (; created < 20 * CAP && !metrics_is_dropping(metrics); created++) {
        snprintf(labels, sizeof labels, "route=\"r%u\"", created);
        count(labels);
        run_passes(1);
    }
    assert_int_equal(created, 17 * CAP + 1);
    assert_true(shows("{route=\"_other\"} 1\n"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_series_of_deleted_objects_are_retired),
        TEST(endpoints_of_a_large_service_are_found_by_name),
        TEST(a_series_stays_while_it_changes_and_returns_when_it_does),
        TEST(a_worker_gauge_stays_until_it_is_zero_and_returns_with_its_object),
        TEST(retired_series_free_the_cap_up_to_sixteen_times),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
