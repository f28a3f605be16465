/* The bulkhead: which requests run concurrently, and which are queued. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"

static struct origin origin;
static struct gateway gateway, other; /* the other: a second worker of the same node */

static const char *yaml_of(const char *service, const char *route)
{
    static char yaml[2048];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec:\n  endpoints: [{name: a, address: \"127.0.0.1:%u\"}]\n%s---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
             (unsigned)origin.port, service, route);
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    return 0;
}

/* A call that stays under way until it is closed. */
static void occupy(struct visitor *visitor)
{
    unsigned before = origin.requests;
    visitor_open(visitor, gateway.port);
    write_text(visitor->fd, "GET /hang HTTP/1.1\r\nHost: a\r\n\r\n");
    eventually(origin.requests > before);
}

/* A mere end of sending would leave it there. */
static void leave(struct visitor *visitor)
{
    reset_connection(visitor->fd);
    visitor_close(visitor);
}

static void assert_refused(const char *path, const char *reason)
{
    struct answer answer;
    char request[64];
    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path);
    ask(gateway.port, request, &answer);
    assert_header(&answer, "gw-reason", reason);
    answer_free(&answer);
}

static void the_lower_limit_of_a_service_counts(void **state)
{
    struct visitor first, second;
    (void)state;
    gateway_start(&gateway, yaml_of("  concurrency: {mode: fixed, max: 2}\n"
                                    "  bulkhead: {inFlight: 10, queue: 0}\n",
                                    ""));
    occupy(&first);
    occupy(&second);
    assert_refused("/", "concurrency_limit");
    leave(&first);
    eventually(ask_status(gateway.port, GET("/")) == 200);
    gateway_publish(&gateway,
                    yaml_of("  concurrency: {mode: gradient2, min: 1, max: 2}\n"
                            "  bulkhead: {inFlight: 1, queue: 0}\n",
                            ""),
                    2);
    assert_refused("/", "bulkhead_full");
    leave(&second);
    eventually(ask_status(gateway.port, GET("/")) == 200);
    assert_true(gateway_metric(&gateway, "gw_concurrency_limit{service=\"one\"}") == 2);
    gateway_stop(&gateway);
}

static void a_request_leaves_the_queue_when_it_cannot_finish_in_time(void **state)
{
    struct visitor first;
    (void)state;
    gateway_start(&gateway, yaml_of("  bulkhead: {inFlight: 1, queue: 9, wait: 60s}\n",
                                    "  timeout: 3s\n"));
    assert_int_equal(ask_status(gateway.port, GET("/slow/1500")), 200);
    occupy(&first);
    /* Half way: waiting on would end with request_timeout. */
    assert_refused("/", "queue_timeout");
    leave(&first);
    gateway_stop(&gateway);
}

#define CRITICAL_ROUTE                                              \
    "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: more}\n" \
    "spec: {match: {path: {exact: /critical}}, service: one, importance: critical}\n"

static void *ask_more(void *path)
{
    char request[64];
    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", (char *)path);
    return (void *)(intptr_t)ask_status(gateway.port, request);
}

/* A call is under way there, or in line. */
static bool gateway_waits(struct gateway *of)
{
    struct worker_load load;
    worker_load(of->worker, &load);
    return load.in_flight > 0;
}

/* A less important request holds the only slot in the queue. */
static void an_important_request_displaces_a_queued_one(void **state)
{
    static char critical[] = "/critical";
    struct visitor first, second;
    struct answer answer;
    pthread_t thread;
    void *status;
    (void)state;
    gateway_start(&gateway, yaml_of("  bulkhead: {inFlight: 1, queue: 1, wait: 60s}\n",
                                    CRITICAL_ROUTE));
    occupy(&first);
    visitor_open(&second, gateway.port);
    write_text(second.fd, GET("/"));
    assert_int_equal(pthread_create(&thread, NULL, ask_more, critical), 0);
    visitor_read(&second, false, &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "bulkhead_full");
    answer_free(&answer);
    leave(&first);
    assert_int_equal(pthread_join(thread, &status), 0);
    assert_int_equal((intptr_t)status, 200);
    visitor_close(&second);
    gateway_stop(&gateway);
}

static void start_two(const char *yaml)
{
    gateway_workers = 2;
    gateway_shared_counters = shared_counters_new();
    gateway_start(&gateway, yaml);
    gateway_start(&other, yaml);
}

static void stop_two(void)
{
    gateway_stop(&gateway);
    gateway_stop(&other);
    shared_counters_free(gateway_shared_counters);
    gateway_shared_counters = NULL;
    gateway_workers = 0;
}

static void assert_one_at_a_time(const char *service, const char *route, const char *reason)
{
    struct visitor first;
    struct answer answer;
    start_two(yaml_of(service, route));
    occupy(&first);
    ask(other.port, GET("/"), &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", reason);
    answer_free(&answer);
    leave(&first);
    eventually(ask_status(other.port, GET("/")) == 200);
    /* An answer is there a moment before its place is free. */
    eventually(ask_status(gateway.port, GET("/")) == 200);
    stop_two();
}

static void one_at_a_time_is_one_on_all_workers(void **state)
{
    (void)state;
    assert_one_at_a_time("  bulkhead: {inFlight: 1, queue: 0}\n", "", "bulkhead_full");
    assert_one_at_a_time("", "  bulkhead: {inFlight: 1, queue: 0}\n", "bulkhead_full");
    assert_one_at_a_time("  concurrency: {mode: fixed, max: 1}\n"
                         "  bulkhead: {inFlight: 9, queue: 0}\n",
                         "", "concurrency_limit");
    assert_one_at_a_time("  concurrency: {mode: gradient2, min: 1, max: 1}\n"
                         "  bulkhead: {inFlight: 9, queue: 0}\n",
                         "", "concurrency_limit");
    assert_one_at_a_time("  pool: {endpointInFlight: 1}\n", "", "overloaded");
    assert_one_at_a_time("  pool: {connections: 1}\n", "", "overloaded");
}

/* Idle with one worker, the only connection would be in the way of the other. */
static void an_idle_connection_makes_way_for_another_worker(void **state)
{
    (void)state;
    start_two(yaml_of("  pool: {connections: 1}\n", ""));
    for (int i = 0; i < 20; i++) {
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
        eventually(!gateway_waits(&gateway)); /* idle only after its answer has left */
        assert_int_equal(ask_status(other.port, GET("/")), 200);
        eventually(!gateway_waits(&other));
    }
    stop_two();
}

static void a_place_given_back_goes_to_the_line_of_another_worker(void **state)
{
    struct visitor first, second;
    struct answer answer;
    (void)state;
    start_two(yaml_of("  bulkhead: {inFlight: 1, queue: 9, wait: 60s}\n", ""));
    for (int i = 0; i < 20; i++) {
        occupy(&first);
        visitor_open(&second, other.port);
        write_text(second.fd, GET("/"));
        if (i % 2 == 0) /* else it may come before, at the same time, or after */
            eventually(gateway_waits(&other));
        leave(&first);
        visitor_read(&second, false, &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
        visitor_close(&second);
    }
    stop_two();
}

static void *ask_often(void *of)
{
    intptr_t answered = 0;
    for (int i = 0; i < 100; i++)
        answered += ask_status(((struct gateway *)of)->port, GET("/")) == 200;
    return (void *)answered;
}

/* If the queue were not told of a free slot, it would wait for a minute and fail the
 * test. */
static void no_line_of_two_workers_is_forgotten(void **state)
{
    pthread_t threads[6];
    void *answered;
    (void)state;
    start_two(yaml_of("  bulkhead: {inFlight: 1, queue: 99, wait: 60s}\n", ""));
    for (int i = 0; i < 6; i++)
        assert_int_equal(
            pthread_create(&threads[i], NULL, ask_often, i % 2 == 0 ? &gateway : &other),
            0);
    for (int i = 0; i < 6; i++) {
        assert_int_equal(pthread_join(threads[i], &answered), 0);
        assert_int_equal((intptr_t)answered, 100);
    }
    stop_two();
}

/* Answers take ever longer, until the limit is below `most`. */
static unsigned let_the_limit_fall(unsigned most)
{
    unsigned limit = most;

    for (unsigned ms = 1; limit == most; ms++) {
        char request[64];
        assert_true(ms < 300);
        snprintf(request, sizeof request, GET("/slow/%u"), ms);
        assert_int_equal(ask_status(gateway.port, request), 200);
        limit = (unsigned)gateway_metric(&gateway, "gw_concurrency_limit{service=\"one\"}");
    }
    return limit;
}

static void an_important_request_does_not_wait_behind_less_important_ones(void **state)
{
    struct visitor lesser[32], waiting;
    struct worker_load load;
    unsigned count = 0;
    (void)state;
    gateway_start(&gateway, yaml_of("  concurrency: {mode: gradient2, min: 4, max: 32}\n"
                                    "  bulkhead: {queue: 1, wait: 60s}\n",
                                    "  timeout: 0s\n" CRITICAL_ROUTE));
    while (count < 16)
        occupy(&lesser[count++]);
    for (unsigned limit = let_the_limit_fall(32); count < limit;)
        occupy(&lesser[count++]);
    visitor_open(&waiting, gateway.port);
    write_text(waiting.fd, GET("/"));
    eventually((worker_load(gateway.worker, &load), load.in_flight == count + 1));
    assert_refused("/", "concurrency_limit");

    assert_int_equal(ask_status(gateway.port, GET("/critical")), 200);
    /* The queued request has not lost its position either. */
    assert_refused("/", "concurrency_limit");
    leave(&waiting);
    while (count > 0)
        leave(&lesser[--count]);
    gateway_stop(&gateway);
}

/* One worker may use all of an adaptive limit, and then the others find it full. */
static void an_adaptive_limit_is_that_of_the_node(void **state)
{
    struct visitor calls[16];
    struct answer answer;
    (void)state;
    start_two(yaml_of("  concurrency: {mode: gradient2, min: 2, max: 16}\n"
                      "  bulkhead: {queue: 0}\n",
                      "  timeout: 0s\n"));
    for (unsigned i = 0; i < 16; i++)
        occupy(&calls[i]);
    ask(other.port, GET("/"), &answer);
    assert_header(&answer, "gw-reason", "concurrency_limit");
    answer_free(&answer);
    leave(&calls[0]);
    eventually(ask_status(other.port, GET("/")) == 200);
    for (unsigned i = 1; i < 16; i++)
        leave(&calls[i]);
    stop_two();
}

/* The limit of such a Service after a minute of 10 ms a call, and one of 100 ms. */
static uint32_t limit_after_slowness(const char *service)
{
    struct concurrency concurrency = {0};
    struct runtime_config *runtime = gateway_compile(&gateway, yaml_of(service, ""), 2);
    const struct concurrency_limits limits =
        runtime_config_service_at(runtime, 0)->concurrency;

    runtime_config_unref(runtime);
    for (uint64_t ms = 1; ms < 125000; ms++)
        concurrency_sample(&concurrency, &limits, ms < 60000 ? 10000 : 100000, 200,
                           ms * 1000);
    return concurrency_limit(&concurrency, &limits);
}

static void the_limit_falls_no_further_than_its_least(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    assert_int_equal(limit_after_slowness("  concurrency: {mode: gradient2, min: 70}\n"),
                     70);
    gateway_stop(&gateway);
}

static void with_a_short_window_slowness_is_soon_usual(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    assert_true(limit_after_slowness("  concurrency: {mode: gradient2, window: 10}\n") >
                2 * limit_after_slowness("  concurrency: {mode: gradient2}\n"));
    gateway_stop(&gateway);
}

/* --- ramps ---------------------------------------------------------------------- */

#define RAMP_BOUND    102 /* a tenth of 1024 */
#define RAMP_REQUESTS 130

static void set_share(const char *key, uint32_t share)
{
    struct health_slot *slot =
        health_slot_find(gateway.health_state, slice_from_string(key));

    assert_non_null(slot);
    health_slot_publish(slot, &(struct health_decision){.share = share});
    health_slot_unref(gateway.health_state, slot);
}

/* No request gets a response, so only the end of its wait lets one exceed the bound. */
static void assert_ramp_delays_the_excess(const char *yaml, const char *key)
{
    static struct visitor tcp_server[RAMP_REQUESTS];

    gateway_start(&gateway, yaml);
    set_share(key, HEALTH_STATE_ALL / 10);
    const unsigned before = origin.requests;
    for (int i = 0; i < RAMP_BOUND; i++)
        occupy(&tcp_server[i]);
    const uint64_t full_ms = time_monotonic_ms();
    for (int i = RAMP_BOUND; i < RAMP_REQUESTS; i++) {
        visitor_open(&tcp_server[i], gateway.port);
        write_text(tcp_server[i].fd, "GET /hang HTTP/1.1\r\nHost: a\r\n\r\n");
    }
    eventually(origin.requests > before + RAMP_BOUND);
    assert_true(time_monotonic_ms() >= full_ms + 500);
    eventually(origin.requests == before + RAMP_REQUESTS);
    for (int i = 0; i < RAMP_REQUESTS; i++)
        leave(&tcp_server[i]);
    gateway_stop(&gateway);
}

static void a_ramp_bounds_concurrency_and_refuses_nothing(void **state)
{
    (void)state;
    assert_ramp_delays_the_excess(yaml_of("", ""), "one");
}

static void a_ramp_needs_no_room_in_the_queue_of_a_bulkhead(void **state)
{
    (void)state;
    assert_ramp_delays_the_excess(yaml_of("  bulkhead: {inFlight: 1024, queue: 0}\n", ""),
                                  "one");
}

static void the_ramp_of_a_route_bounds_concurrency(void **state)
{
    (void)state;
    assert_ramp_delays_the_excess(yaml_of("", CRITICAL_ROUTE), "one:all");
}

static void the_trial_of_a_route_survives_the_queue(void **state)
{
    struct visitor first, second;
    struct worker_load load;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  bulkhead: {inFlight: 1, queue: 1, wait: 60s}\n",
                                    CRITICAL_ROUTE));
    occupy(&first);
    set_share("one:all", 0);
    struct health_slot *slot = health_slot_find(gateway.health_state, SLICE("one:all"));
    health_slot_offer(slot,
                      &(struct health_state_trial){.number = 5, .until_ms = UINT64_MAX});
    health_slot_unref(gateway.health_state, slot);
    visitor_open(&second, gateway.port);
    write_text(second.fd, GET("/"));
    eventually((worker_load(gateway.worker, &load), load.in_flight == 2));
    leave(&first);
    visitor_read(&second, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&second);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lower_limit_of_a_service_counts),
        cmocka_unit_test(one_at_a_time_is_one_on_all_workers),
        cmocka_unit_test(an_idle_connection_makes_way_for_another_worker),
        cmocka_unit_test(a_place_given_back_goes_to_the_line_of_another_worker),
        cmocka_unit_test(no_line_of_two_workers_is_forgotten),
        cmocka_unit_test(an_important_request_displaces_a_queued_one),
        cmocka_unit_test(an_important_request_does_not_wait_behind_less_important_ones),
        cmocka_unit_test(an_adaptive_limit_is_that_of_the_node),
        cmocka_unit_test(the_limit_falls_no_further_than_its_least),
        cmocka_unit_test(with_a_short_window_slowness_is_soon_usual),
        cmocka_unit_test(a_request_leaves_the_queue_when_it_cannot_finish_in_time),
        cmocka_unit_test(a_ramp_bounds_concurrency_and_refuses_nothing),
        cmocka_unit_test(a_ramp_needs_no_room_in_the_queue_of_a_bulkhead),
        cmocka_unit_test(the_ramp_of_a_route_bounds_concurrency),
        cmocka_unit_test(the_trial_of_a_route_survives_the_queue),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
