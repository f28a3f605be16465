/* A worker's state of Services: created on first use, and dropped above a bound. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/service_cache.h"

#define EVICTIONS      "gw_service_cache_evictions_total"
#define LARGE_SIZE     512u /* in the cache: the Service and its endpoints */
#define LARGE_SERVICES (SERVICE_CACHE_SIZE_MAX / LARGE_SIZE + 2)

static struct origin one, two;
static struct gateway gateway;
static struct buffer yaml;

static void begin_yaml(void)
{
    buffer_reset(&yaml);
    buffer_printf(&yaml, "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
                         "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n");
}

/* Adds a Service and a Route for the host `name`. `second` may be NULL. `spare_count` more
 * endpoints have no weight. */
static void add_service(const char *name, const char *settings, const struct origin *first,
                        const struct origin *second, unsigned spare_count)
{
    buffer_printf(&yaml,
                  "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: %s}\n"
                  "spec: {match: {hosts: [%s]}, service: %s, timeout: 60s}\n"
                  "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: %s}\n"
                  "spec: {%s, endpoints: [{name: first, address: \"127.0.0.1:%u\"}",
                  name, name, name, name, settings, (unsigned)first->port);
    if (second != NULL)
        buffer_printf(&yaml, ", {name: second, address: \"127.0.0.1:%u\"}",
                      (unsigned)second->port);
    for (unsigned i = 0; i < spare_count; i++)
        buffer_printf(&yaml, ", {name: e%u, address: \"127.0.0.2:%u\", weight: 0}", i,
                      i + 1);
    buffer_printf(&yaml, "]}\n");
}

static const char *end_yaml(void)
{
    buffer_append_byte(&yaml, '\0');
    return yaml.data;
}

static int status_of(const char *host, const char *path)
{
    char request[128];

    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nhost: %s\r\n\r\n", path, host);
    return ask_status(gateway.port, request);
}

static void begin_request(struct visitor *visitor, const char *request)
{
    visitor_open(visitor, gateway.port);
    write_all(visitor->fd, request, strlen(request));
}

static int set_up(void **state)
{
    (void)state;
    buffer_init(&yaml, 0);
    origin_start(&one, "one");
    origin_start(&two, "two");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&one);
    origin_stop(&two);
    buffer_deinit(&yaml);
    return 0;
}

static const char *large_name(unsigned number)
{
    static char name[16];

    snprintf(name, sizeof name, "large%u", number);
    return name;
}

/* The three oldest entries have a host name, a request and an idle connection. The upstream
 * closes the connections of all others. */
static void only_services_without_requests_and_connections_are_dropped(void **state)
{
    struct visitor waiting;

    (void)state;
    begin_yaml();
    buffer_printf(&yaml, "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: named}\n"
                         "spec: {endpoints: [{name: first, address: \"localhost:1\"}]}\n");
    add_service("busy", "drain: 0s", &two, NULL, 0);
    add_service("connected", "drain: 0s", &two, NULL, 0);
    for (unsigned i = 0; i < LARGE_SERVICES; i++)
        add_service(large_name(i), "drain: 0s", &one, NULL, LARGE_SIZE - 2);
    gateway_start(&gateway, end_yaml());
    begin_request(&waiting, "GET /hang HTTP/1.1\r\nhost: busy\r\n\r\n");
    eventually(two.requests == 1);
    assert_int_equal(status_of("connected", "/head"), 200);
    for (unsigned i = 0; i < LARGE_SERVICES; i++)
        assert_int_equal(status_of(large_name(i), "/close/1"), 200);

    eventually(gateway_metric(&gateway, EVICTIONS) == 3);
    for (unsigned i = 0; i < LARGE_SERVICES; i++)
        assert_int_equal(status_of(large_name(i), "/head"), 200);
    assert_int_equal(status_of("connected", "/head"), 200);
    assert_int_equal(two.connections, 2);
    assert_true(gateway_metric(&gateway, "gw_drain_cuts_total{service=\"busy\"}") == 0);
    visitor_close(&waiting);
}

static void after_an_eviction_round_robin_begins_at_any_endpoint(void **state)
{
    enum { SMALL_SERVICES = 40 };
    char name[16];

    (void)state;
    begin_yaml();
    for (unsigned i = 0; i < LARGE_SERVICES; i++)
        add_service(large_name(i), "drain: 0s", &one, NULL, LARGE_SIZE - 2);
    for (unsigned i = 0; i < SMALL_SERVICES; i++) {
        snprintf(name, sizeof name, "small%u", i);
        add_service(name, "balance: round-robin", &one, &two, 0);
    }
    gateway_start(&gateway, end_yaml());
    for (unsigned i = 0; i < LARGE_SERVICES; i++)
        assert_int_equal(status_of(large_name(i), "/close/1"), 200);
    eventually(gateway_metric(&gateway, EVICTIONS) > 0);

    for (unsigned i = 0; i < SMALL_SERVICES; i++) {
        snprintf(name, sizeof name, "small%u", i);
        assert_int_equal(status_of(name, "/close/1"), 200);
    }
    assert_in_range(two.requests, 1, SMALL_SERVICES - 1);
}

static void an_endpoint_added_before_the_first_request_starts_slowly(void **state)
{
    static const char settings[] = "balance: round-robin, slowStart: {for: 1h, from: 1%}";

    (void)state;
    begin_yaml();
    add_service("main", settings, &one, NULL, 0);
    gateway_start(&gateway, end_yaml());
    begin_yaml();
    add_service("main", settings, &one, &two, 0);
    gateway_publish(&gateway, end_yaml(), 2);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(status_of("main", "/head"), 200);
    assert_true(two.requests < 20);
}

static void a_service_keeps_its_connections_when_another_takes_its_number(void **state)
{
    (void)state;
    begin_yaml();
    add_service("second", "drain: 0s", &two, NULL, 0);
    gateway_start(&gateway, end_yaml());
    assert_int_equal(status_of("second", "/head"), 200);
    begin_yaml();
    add_service("first", "drain: 0s", &one, NULL, 0);
    add_service("second", "drain: 0s", &two, NULL, 0);
    gateway_publish(&gateway, end_yaml(), 2); /* a full compile numbers them by name */
    assert_int_equal(status_of("first", "/head"), 200);
    assert_int_equal(status_of("second", "/head"), 200);
    assert_int_equal(one.requests, 1);
    assert_int_equal(two.connections, 1);
}

/* The request is delayed until after the change, and then uses a Service for the first
 * time. */
static void a_request_of_an_older_revision_uses_that_version_of_a_service(void **state)
{
    struct visitor visitor;
    struct answer answer;

    (void)state;
    begin_yaml();
    add_service("main", "drain: 1h", &one, NULL, 0);
    add_service("auth", "drain: 1h", &two, NULL, 0);
    buffer_printf(&yaml, "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: checked}\n"
                         "spec: {match: {hosts: [checked]}, service: main, auth: {forward: "
                         "{service: auth, path: /slow/500, timeout: 30s}}}\n");
    gateway_start(&gateway, end_yaml());
    begin_request(&visitor, "GET /head HTTP/1.1\r\nhost: checked\r\n\r\n");
    eventually(two.requests == 1);
    begin_yaml();
    add_service("main", "drain: 1h", &two, NULL, 0);
    gateway_publish(&gateway, end_yaml(), 2);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_int_equal(status_of("main", "/head"), 200);
    assert_int_equal(one.requests, 1);
    assert_int_equal(two.requests, 2);
    answer_free(&answer);
    visitor_close(&visitor);
}

/* Takes the Listener's entry of the shared zone, with room for what would overwrite it. */
static void latencies_do_not_overwrite_the_counter_of_a_listener_named_node(void **state)
{
    static const char zeros[sizeof(struct latency_table)];

    (void)state;
    begin_yaml();
    add_service("main", "drain: 0s", &one, &two, 0);
    gateway_start(&gateway, end_yaml());
    struct shared_zone *shared_zone = &gateway.worker->shared_counters->shared_zone;
    void *counter = shared_zone_ref(shared_zone, 'l', SLICE("node"), sizeof zeros);
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(status_of("main", "/head"), 200);
    assert_true(memcmp(counter, zeros, sizeof zeros) == 0);
    shared_zone_unref(shared_zone, counter);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_services_without_requests_and_connections_are_dropped),
        TEST(after_an_eviction_round_robin_begins_at_any_endpoint),
        TEST(an_endpoint_added_before_the_first_request_starts_slowly),
        TEST(a_service_keeps_its_connections_when_another_takes_its_number),
        TEST(a_request_of_an_older_revision_uses_that_version_of_a_service),
        TEST(latencies_do_not_overwrite_the_counter_of_a_listener_named_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
