/* `locality: strict` on every path by which a request could leave the region. The gateway
 * is in "eu". `abroad` stands for both the endpoints and the gateway of "us". */
#include "tests/unit/node/proxy/fixture.h"

#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"

#define DOCUMENT(kind, name) \
    "---\napiVersion: gw/v1\nkind: " kind "\nmetadata: {name: " name "}\n"
#define ENDPOINT(region) "{name: " region ", address: '127.0.0.1:%u', region: " region "}"
#define REQUESTS         20u

static struct origin home, spare, remote;
static struct gateway gateway;

/* What a test changes. */
static struct {
    const char *listener, *service, *route;
    const char *other;     /* fields of the Service "other", the fallback or mirror */
    unsigned other_weight; /* of its endpoint in "eu" */
    uint16_t home_port;
} scene;

static bool relay_in_plain_text(void *owner, struct tls_server **ret_serve,
                                struct tls_upstream **ret_dial)
{
    *ret_serve = owner;
    *ret_dial = owner;
    return true;
}

static int set_up(void **state)
{
    static const struct compile_tls plain = {.relay = relay_in_plain_text,
                                             .unserve = tls_server_unref,
                                             .undial = tls_upstream_unref};
    static struct relay_gateway other;
    static char address[32];

    (void)state;
    origin_start(&home, "home");
    origin_start(&spare, "spare");
    origin_start(&remote, "abroad");
    snprintf(address, sizeof address, "127.0.0.1:%u", (unsigned)remote.port);
    other =
        (struct relay_gateway){2, SLICE("us-1"), SLICE("us"), slice_from_string(address)};
    gateway_others = &other;
    gateway_other_count = 1;
    gateway_tls = &plain;
    gateway.serves = 0;
    scene.listener = scene.service = scene.route = scene.other = "";
    scene.other_weight = 1;
    scene.home_port = home.port;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&remote);
    origin_stop(&spare);
    origin_stop(&home);
    return 0;
}

/* clang-format off */
#define CONFIGURATION \
    DOCUMENT("Listener", "http") "spec: {bind: '127.0.0.1:8080', %s}\n" \
    DOCUMENT("Region", "eu") "spec: {}\n" \
    DOCUMENT("Region", "us") "spec: {}\n" \
    DOCUMENT("Service", "s") \
    "spec: {locality: %s, endpoints: [" ENDPOINT("eu") ", " ENDPOINT("us") "], %s}\n" \
    DOCUMENT("Service", "other") \
    "spec: {endpoints: [{name: eu, address: '127.0.0.1:%u', region: eu, weight: %u}, " \
    ENDPOINT("us") "], %s}\n" \
    DOCUMENT("Route", "all") "spec: {service: s, %s}\n"
/* clang-format on */

static void apply(const char *locality)
{
    char yaml[4096];

    snprintf(yaml, sizeof yaml, CONFIGURATION, scene.listener, locality,
             (unsigned)scene.home_port, (unsigned)remote.port, scene.service,
             (unsigned)spare.port, scene.other_weight, (unsigned)remote.port, scene.other,
             scene.route);
    if (gateway.serves == 0)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, gateway.serves + 1);
}

/* `port` 0: the slot of the Service itself. */
static struct health_slot *slot_of(const char *service, uint16_t port)
{
    char key[64];

    snprintf(key, sizeof key, port == 0 ? "%s" : "%s/127.0.0.1:%u", service,
             (unsigned)port);
    struct health_slot *slot =
        health_slot_find(gateway.health_state, slice_from_string(key));
    assert_non_null(slot);
    health_slot_unref(gateway.health_state, slot); /* the snapshot holds it */
    return slot;
}

static void take_out(const char *service, uint16_t port)
{
    health_slot_publish(slot_of(service, port), &(struct health_decision){.share = 0});
}

/* The same requests then leave the region with `prefer`, so the scene does tempt them. */
static void assert_only_strict_stays(const char *request)
{
    for (unsigned i = 0; i < REQUESTS; i++)
        ask_status(gateway.port, request);
    assert_int_equal(remote.connections, 0);
    apply("prefer");
    eventually((ask_status(gateway.port, request), remote.connections > 0));
}

static void failover_stays(void **state)
{
    (void)state;
    scene.home_port = dead_port();
    apply("strict");
    assert_only_strict_stays(GET("/"));
}

static void retries_stay(void **state)
{
    (void)state;
    scene.route = "retry: {max: 2, when: ['503'], backoff: 1ms}";
    apply("strict");
    assert_only_strict_stays(GET("/status/503"));
}

static void hedges_stay(void **state)
{
    (void)state;
    scene.route = "hedge: {after: 1ms, budget: 100%}";
    apply("strict");
    assert_only_strict_stays(GET("/slow/10"));
}

static void an_open_breaker_relays_nothing(void **state)
{
    (void)state;
    apply("strict");
    take_out("s", 0);
    assert_only_strict_stays(GET("/"));
}

static void panic_spills_nothing(void **state)
{
    (void)state;
    scene.service = "panic: {mode: spill}";
    apply("strict");
    take_out("s", home.port);
    health_slot_publish(slot_of("s", 0), &(struct health_decision){
                                             .share = HEALTH_STATE_ALL, .is_panic = true});
    assert_only_strict_stays(GET("/"));
}

static void an_evacuated_region_keeps_its_requests(void **state)
{
    (void)state;
    apply("strict");
    health_state_set_regions(gateway.health_state,
                             health_state_region_bit(gateway.health_state, SLICE("eu")), 0);
    assert_only_strict_stays(GET("/"));
}

static void no_request_is_the_trial_of_an_endpoint_remote(void **state)
{
    (void)state;
    apply("strict");
    take_out("s", remote.port);
    health_slot_offer(slot_of("s", remote.port),
                      &(struct health_state_trial){.number = 1, .until_ms = UINT64_MAX});
    assert_only_strict_stays(GET("/"));
}

static void a_fallback_uses_its_endpoints_in_the_region(void **state)
{
    (void)state;
    scene.route = "fallback: {service: other}";
    scene.other = "locality: none";
    apply("strict");
    take_out("s", 0);
    take_out("@us-1", 0);
    assert_only_strict_stays(GET("/"));
    assert_true(spare.requests >= REQUESTS);
}

static void a_fallback_neither_fails_over_nor_is_relayed(void **state)
{
    (void)state;
    scene.route = "fallback: {service: other}";
    apply("strict");
    take_out("s", 0);
    take_out("other", spare.port);
    ask_status(gateway.port, GET("/"));
    take_out("other", 0);
    assert_only_strict_stays(GET("/"));
}

static void a_fallback_that_is_only_remote_is_not_used(void **state)
{
    struct answer answer;
    (void)state;
    scene.route = "fallback: {service: other}";
    scene.other_weight = 0;
    apply("strict");
    take_out("s", 0);
    take_out("@us-1", 0);
    ask(gateway.port, GET("/"), &answer);
    assert_header(&answer, "gw-reason", "breaker_open");
    answer_free(&answer);
    assert_only_strict_stays(GET("/"));
}

static void a_mirror_uses_its_endpoints_in_the_region(void **state)
{
    (void)state;
    scene.route = "mirror: {service: other}";
    scene.other = "locality: none";
    apply("strict");
    for (unsigned i = 0; i < REQUESTS; i++)
        ask_status(gateway.port, GET("/"));
    eventually(spare.requests == REQUESTS);
    scene.other_weight = 0;
    apply("strict");
    assert_only_strict_stays(GET("/"));
}

static void tcp_connections_stay(void **state)
{
    (void)state;
    scene.listener = "mode: tcp, service: s";
    scene.home_port = dead_port();
    apply("strict");
    assert_only_strict_stays(GET("/"));
}

static void passthrough_and_its_fallback_stay(void **state)
{
    /* A ClientHello with one cipher suite and no extensions. */
    static const char hello[] = "\x16\3\1\0\x2f\1\0\0\x2b\3\3"
                                "rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrr"
                                "\0\0\2\x13\1\1\0\0\0";
    struct visitor visitor;
    (void)state;
    scene.listener = "mode: tls-passthrough";
    scene.route = "fallback: {service: other}";
    scene.other_weight = 0;
    for (int is_strict = 1; is_strict >= 0; is_strict--) {
        apply(is_strict ? "strict" : "prefer");
        take_out("s", 0);
        visitor_open(&visitor, gateway.port);
        write_all(visitor.fd, hello, sizeof hello - 1);
        if (is_strict)
            assert_true(visitor_is_closed(&visitor));
        eventually(remote.connections == !is_strict);
        visitor_close(&visitor);
    }
}

static int status_of_relayed(const char *region)
{
    int pair[2];
    struct answer answer;
    struct visitor visitor = {.capacity = 4096, .buffer = malloc(4097)};

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    fcntl(pair[1], F_SETFL, O_NONBLOCK);
    worker_relay(gateway.worker, pair[1]);
    visitor.fd = pair[0];
    write_text(visitor.fd, "GET / HTTP/1.1\r\nHost: a\r\nGw-Relay: %s/s;3;60000\r\n\r\n",
               region);
    visitor_read(&visitor, false, &answer);
    answer_free(&answer);
    visitor_close(&visitor);
    return answer.status;
}

static void a_request_relayed_from_another_region_is_rejected(void **state)
{
    (void)state;
    apply("strict");
    assert_int_equal(status_of_relayed("us"), 503);
    assert_int_equal(home.requests, 0);
    assert_int_equal(status_of_relayed("eu"), 200);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(failover_stays),
        TEST(retries_stay),
        TEST(hedges_stay),
        TEST(an_open_breaker_relays_nothing),
        TEST(panic_spills_nothing),
        TEST(an_evacuated_region_keeps_its_requests),
        TEST(no_request_is_the_trial_of_an_endpoint_remote),
        TEST(a_fallback_uses_its_endpoints_in_the_region),
        TEST(a_fallback_neither_fails_over_nor_is_relayed),
        TEST(a_fallback_that_is_only_remote_is_not_used),
        TEST(a_mirror_uses_its_endpoints_in_the_region),
        TEST(tcp_connections_stay),
        TEST(passthrough_and_its_fallback_stay),
        TEST(a_request_relayed_from_another_region_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
