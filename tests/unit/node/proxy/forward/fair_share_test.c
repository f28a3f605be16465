/* One client may use a whole limit, but cannot keep other clients out. */
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/one_origin.h"

#include "node/policy/limits/shared_counters.h"

#define SLOTS 4u

static struct gateway gateway, other; /* two workers of one node */
static struct visitor held[SLOTS];

static void start(const char *service, const char *route)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", trustedProxies: [127.0.0.0/8]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec:\n  endpoints: [{name: a, address: \"127.0.0.1:%u\"}]\n  %s\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n  %s\n",
             (unsigned)origin.port, service, route);
    gateway_workers = 2;
    gateway_shared_counters = shared_counters_new();
    gateway_start(&gateway, yaml);
    gateway_start(&other, yaml);
}

static void stop(void)
{
    for (unsigned i = 0; i < SLOTS; i++) {
        reset_connection(held[i].fd);
        visitor_close(&held[i]);
    }
    gateway_stop(&gateway);
    gateway_stop(&other);
    assert_int_equal(gateway_shared_counters->shared_zone.slot_askers, 0);
    shared_counters_free(gateway_shared_counters);
}

static uint64_t in_flight(const struct gateway *at)
{
    struct worker_load load;

    worker_load(at->worker, &load);
    return load.in_flight;
}

static void send_from(struct visitor *visitor, const struct gateway *to, unsigned client,
                      const char *request)
{
    visitor_open(visitor, to->port);
    write_text(visitor->fd, "%s\r\nHost: a\r\nX-Forwarded-For: 192.0.2.%u\r\n\r\n", request,
               client);
}

static int read_status(struct visitor *visitor)
{
    struct answer answer;

    visitor_read(visitor, false, &answer);
    const int status = answer.status;
    answer_free(&answer);
    return status;
}

static int status_from(const struct gateway *at, unsigned client)
{
    struct visitor visitor;

    send_from(&visitor, at, client, "GET / HTTP/1.1");
    const int status = read_status(&visitor);
    visitor_close(&visitor);
    return status;
}

/* Takes all slots on the first worker, for so many clients in turn. */
static void fill(unsigned clients, const char *request)
{
    for (unsigned i = 0; i < SLOTS; i++) {
        send_from(&held[i], &gateway, 1 + i % clients, request);
        eventually(in_flight(&gateway) == i + 1);
    }
}

#define SLOW_UPLOAD "POST /echo HTTP/1.1\r\nContent-Length: 100"
#define LONG_POLL   "GET /hang HTTP/1.1"

static void check_preemption(const char *service, const char *route, const char *request)
{
    start(service, route);
    fill(1, request);
    assert_int_not_equal(status_from(&gateway, 1), 200);
    eventually(status_from(&other, 9) == 200);
    assert_int_equal(read_status(&held[0]), 503);
    eventually(in_flight(&gateway) == SLOTS - 1);
    stop();
}

static void another_client_preempts_the_oldest_slow_upload(void **state)
{
    (void)state;
    check_preemption("bulkhead: {inFlight: 4}", "", SLOW_UPLOAD);
    check_preemption("", "bulkhead: {inFlight: 4}", SLOW_UPLOAD);
    check_preemption("concurrency: {mode: fixed, max: 4}", "", SLOW_UPLOAD);
    check_preemption("concurrency: {mode: gradient2, min: 2, max: 4}", "", SLOW_UPLOAD);
    check_preemption("pool: {endpointInFlight: 4}", "", SLOW_UPLOAD);
    check_preemption("pool: {connections: 4}", "", SLOW_UPLOAD);
}

static void another_client_preempts_a_long_poll(void **state)
{
    (void)state;
    check_preemption("bulkhead: {inFlight: 4, queue: 0}", "", LONG_POLL);
}

static void nothing_is_preempted_if_no_client_holds_most_slots(void **state)
{
    (void)state;
    start("bulkhead: {inFlight: 4, wait: 300ms}", "");
    fill(2, SLOW_UPLOAD);
    assert_int_equal(status_from(&other, 9), 504);
    assert_int_equal(in_flight(&gateway), SLOTS);
    stop();
}

/* As behind a load balancer: downloads hold some slots, and short requests the others. */
static void nothing_is_preempted_while_slots_become_free(void **state)
{
    struct visitor newcomer;
    (void)state;
    start("bulkhead: {inFlight: 4, wait: 60s}", "");
    fill(1, SLOW_UPLOAD);
    usleep(150000); /* they are now old enough to be preempted */
    const uint64_t began_ms = time_monotonic_ms();
    send_from(&newcomer, &other, 9, "GET / HTTP/1.1");
    /* On a slow machine, the newcomer may have preempted a slot and left already. */
    eventually(gateway_shared_counters->shared_zone.slot_askers > 0 ||
               time_monotonic_ms() - began_ms >= 300);
    usleep(50000);
    write_filler(held[SLOTS - 1].fd, 100);
    assert_int_equal(read_status(&newcomer), 200);
    if (time_monotonic_ms() - began_ms < 300) { /* else the machine was too slow */
        write_filler(held[0].fd, 100);
        assert_int_equal(read_status(&held[0]), 200);
    }
    visitor_close(&newcomer);
    stop();
}

static void another_client_goes_first_in_a_full_queue(void **state)
{
    static struct visitor queued[2];
    struct visitor newcomer;
    (void)state;
    start("bulkhead: {inFlight: 4, queue: 2, wait: 60s}", "");
    fill(2, LONG_POLL);
    for (unsigned i = 0; i < 2; i++) {
        send_from(&queued[i], &gateway, 1, LONG_POLL);
        eventually(in_flight(&gateway) == SLOTS + i + 1);
    }
    send_from(&newcomer, &other, 9, "GET / HTTP/1.1");
    assert_int_equal(read_status(&queued[1]), 503);
    reset_connection(held[0].fd);
    visitor_close(&held[0]);
    assert_int_equal(read_status(&newcomer), 200);
    visitor_close(&newcomer);
    visitor_close(&queued[1]);
    held[0] = queued[0];
    stop();
}

static uint32_t limit_of(const char *bulkhead)
{
    start(bulkhead, "");
    fill(1, LONG_POLL);
    struct runtime_config *runtime = NULL;
    char yaml[256];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: two}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:1\"}], %s}\n",
             bulkhead);
    runtime = gateway_compile(&gateway, yaml, 2);
    const uint32_t limit = runtime_config_service_at(runtime, 0)->bulkhead.in_flight;
    runtime_config_unref(runtime);
    stop();
    return limit;
}

static void a_service_has_a_bulkhead_only_if_one_is_configured(void **state)
{
    (void)state;
    assert_int_equal(limit_of("balance: random"), 0);
    assert_int_equal(limit_of("bulkhead: {queue: 5}"), 1024);
    assert_int_equal(limit_of("bulkhead: {inFlight: 0, queue: 128, wait: 250ms}"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(another_client_preempts_the_oldest_slow_upload),
        cmocka_unit_test(another_client_preempts_a_long_poll),
        cmocka_unit_test(nothing_is_preempted_if_no_client_holds_most_slots),
        cmocka_unit_test(nothing_is_preempted_while_slots_become_free),
        cmocka_unit_test(another_client_goes_first_in_a_full_queue),
        cmocka_unit_test(a_service_has_a_bulkhead_only_if_one_is_configured),
    };
    return cmocka_run_group_tests(tests, one_origin_set_up, one_origin_tear_down);
}
