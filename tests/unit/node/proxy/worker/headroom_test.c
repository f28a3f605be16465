/* A hung Service cannot use up the sockets or the memory that other Services need. */
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/one_origin.h"

#include "node/policy/limits/shared_counters.h"

#define DESCRIPTORS 256u
#define FULL        144u /* sockets that clients may use: three quarters, twice */
#define MANY        FULL
#define BODY_BYTES  60000u

static struct gateway workers[2];
static struct visitor tcp_server[MANY];
static unsigned visitor_count;

static void start(uint64_t descriptors, uint64_t memory_bytes, const char *service)
{
    static const char *const names[] = {"one", "two", "good"};
    char yaml[4096] = "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
                      "spec: {bind: '127.0.0.1:8080'}\n";

    for (unsigned i = 0; i < 3; i++)
        snprintf(yaml + strlen(yaml), sizeof yaml - strlen(yaml),
                 "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: %s}\n"
                 "spec: {%sendpoints: [{name: a, address: '127.0.0.1:%u'}]}\n"
                 "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: %s}\n"
                 "spec: {match: {hosts: [%s]}, service: %s, timeout: 120s}\n",
                 names[i], service, (unsigned)origin.port, names[i], names[i], names[i]);
    gateway_descriptors = descriptors;
    gateway_memory_bytes = memory_bytes;
    gateway_workers = 2;
    gateway_shared_counters = shared_counters_new();
    for (unsigned i = 0; i < 2; i++)
        gateway_start(&workers[i], yaml);
}

static void stop(void)
{
    for (; visitor_count > 0; visitor_count--) {
        reset_connection(tcp_server[visitor_count - 1].fd);
        visitor_close(&tcp_server[visitor_count - 1]);
    }
    for (unsigned i = 0; i < 2; i++)
        gateway_stop(&workers[i]);
    assert_int_equal(gateway_shared_counters->busy_sockets, 0);
    assert_int_equal(gateway_shared_counters->busy_bytes, 0);
    shared_counters_free(gateway_shared_counters);
}

static bool has_response(const struct visitor *visitor)
{
    char byte;

    return recv(visitor->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

/* Sends requests that hang, to both workers and to so many Services in turn, until one is
 * refused for `reason`. Returns how many hang. */
static unsigned fill(unsigned services, size_t body_bytes, const char *reason)
{
    struct answer answer;

    for (; visitor_count < MANY; visitor_count++) {
        struct visitor *visitor = &tcp_server[visitor_count];
        const unsigned before = origin.requests;
        visitor_open(visitor, workers[visitor_count % 2].port);
        write_text(visitor->fd,
                   "PUT /hang HTTP/1.1\r\nHost: %s\r\nContent-Length: %zu\r\n\r\n",
                   visitor_count / 2 % services == 0 ? "one" : "two", body_bytes);
        write_filler(visitor->fd, body_bytes);
        eventually(origin.requests > before || has_response(visitor));
        if (origin.requests > before)
            continue;
        visitor_read(visitor, false, &answer);
        assert_int_equal(answer.status, 503);
        assert_header(&answer, "gw-reason", reason);
        answer_free(&answer);
        visitor_close(visitor);
        return visitor_count;
    }
    fail_msg("no request was refused");
    return 0;
}

static void check_others_are_served(void)
{
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(
            ask_status(workers[i % 2].port, "GET / HTTP/1.1\r\nHost: good\r\n\r\n"), 200);
}

static void a_hung_service_leaves_sockets_to_others(void **state)
{
    (void)state;
    start(DESCRIPTORS, 0, "");
    assert_in_range(2 * fill(1, 0, "bulkhead_full"), FULL * 7 / 8, FULL - 4);
    check_others_are_served();
    stop();
}

static void two_hung_services_leave_sockets_to_others(void **state)
{
    (void)state;
    start(DESCRIPTORS, 0, "");
    assert_in_range(2 * fill(2, 0, "bulkhead_full"), FULL * 7 / 8, FULL - 2);
    check_others_are_served();
    stop();
}

static void a_hung_service_leaves_memory_to_others(void **state)
{
    const uint64_t limit_bytes = 4 << 20; /* a quarter of the node's memory */
    (void)state;
    start(0, 4 * limit_bytes, "");
    assert_in_range(fill(1, BODY_BYTES, "bulkhead_full") * BODY_BYTES, limit_bytes / 2,
                    limit_bytes * 4 / 5);
    check_others_are_served();
    stop();
}

static void a_configured_limit_replaces_the_bound(void **state)
{
    (void)state;
    start(DESCRIPTORS, 0, "bulkhead: {inFlight: 0}, ");
    assert_true(2 * fill(1, 0, "overloaded") >= FULL - 2);
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hung_service_leaves_sockets_to_others),
        cmocka_unit_test(two_hung_services_leave_sockets_to_others),
        cmocka_unit_test(a_hung_service_leaves_memory_to_others),
        cmocka_unit_test(a_configured_limit_replaces_the_bound),
    };
    return cmocka_run_group_tests(tests, one_origin_set_up, one_origin_tear_down);
}
