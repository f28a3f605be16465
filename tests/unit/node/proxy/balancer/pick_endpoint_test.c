/* Which endpoint a worker of zone a in region eu chooses, given a Service's YAML, in
 * simulated time, without sockets. */
#include "node/proxy/balancer/pick_endpoint.h"

#include "node/health_state/failure_run.h"
#include "node/proxy/upstream/connection_pool.h"
#include "tests/unit/node/compiled.h"

#define SECOND    UINT64_C(1000000)
#define ENDPOINTS 4

#define SERVICE(fields) OBJECT("Service", "shop", fields)
#define PAIR(fields) \
    SERVICE("endpoints: [{name: a, address: 'h:1'}, {name: b, address: 'h:2'}], " fields)
/* From far to near: ap, us, the region, the zone. */
#define SPREAD(fields)                                                     \
    OBJECT("Region", "eu", "failover: [us, ap]")                           \
    SERVICE("endpoints: [{name: a, address: 'h:1', region: ap, zone: a}, " \
            "{name: u, address: 'h:2', region: us}, "                      \
            "{name: r, address: 'h:3', region: eu, zone: b}, "             \
            "{name: z, address: 'h:4', region: eu, zone: a}], " fields)

static struct scene {
    struct compile_options options;
    struct discovered *discovered;
    struct runtime_config *runtime;
    struct worker worker;
    struct endpoint endpoints[ENDPOINTS], *pointers[ENDPOINTS];
    struct endpoint_live *lives[ENDPOINTS];
    struct service_live live;
    struct worker_config_service service;
    struct downstream downstream;
    struct client_info peer;
    struct exchange exchange;
    uint64_t now_us;
} scene;

static int set_up(void **state)
{
    (void)state;
    memset(&scene, 0, sizeof scene);
    struct health_state *health_state = health_state_new();
    scene.worker.health_state = health_state;
    scene.worker.count = 1;
    rng_init(&scene.worker.rng, 1);
    scene.discovered = discovered_new();
    scene.options = (struct compile_options){.node_region = SLICE("eu"),
                                             .node_zone = SLICE("a"),
                                             .health_state = health_state,
                                             .discovered = scene.discovered};
    for (size_t i = 0; i < ENDPOINTS; i++) {
        scene.pointers[i] = &scene.endpoints[i];
        scene.lives[i] = &scene.endpoints[i].live;
    }
    scene.service = (struct worker_config_service){
        .live = &scene.live, .endpoints = scene.pointers, .lives = scene.lives};
    scene.exchange.worker = &scene.worker;
    scene.exchange.service = &scene.service;
    scene.exchange.downstream = &scene.downstream;
    scene.downstream.peer = &scene.peer;
    list_init(&scene.peer.kept);
    scene.now_us = SECOND;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    runtime_config_unref(scene.runtime);
    discovered_unref(scene.discovered);
    health_state_free(scene.options.health_state);
    return 0;
}

static void configure(const char *yaml)
{
    runtime_config_unref(scene.runtime);
    scene.runtime = compiled(&scene.options, "%s", yaml);
    scene.service.target = runtime_config_service(scene.runtime, SLICE("shop"));
}

static uint32_t choose(void)
{
    return pick_endpoint_for_attempt(&scene.exchange, scene.now_us);
}

/* Of a thousand calls. */
static unsigned calls_to(uint32_t index)
{
    unsigned count = 0;

    for (unsigned i = 0; i < 1000; i++)
        count += choose() == index;
    return count;
}

static void took(uint32_t index, uint64_t us)
{
    endpoint_live_end(scene.lives[index], scene.now_us, us, 0);
}

/* Asserts which endpoint gets all requests as each goes down in turn, by initials. */
static void assert_order(const char *wanted)
{
    char order[ENDPOINTS + 1] = "";
    uint32_t index;

    while ((index = choose()) != BALANCE_NONE) {
        const struct target_endpoint *endpoint = &scene.service.target->endpoints[index];
        assert_int_equal(calls_to(index), 1000);
        order[strlen(order)] = endpoint->name.data[0];
        health_slot_set(endpoint->health_state, HEALTH_STATE_DOWN);
        scene.now_us += SECOND;
    }
    assert_string_equal(order, wanted);
}

/* ---- balance ---- */

/* The first is slow, the second is busy. */
static void each_way_of_balancing_heeds_something_else(void **state)
{
    (void)state;
    took(0, 900000);
    took(1, 1000);
    endpoint_live_begin(scene.lives[1]);
    configure(PAIR("balance: p2c-ewma"));
    assert_int_equal(calls_to(0), 0);
    configure(PAIR("balance: least-request"));
    assert_int_equal(calls_to(0), 1000);
    configure(PAIR("balance: round-robin"));
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(choose(), i % 2);
    configure(PAIR("balance: random"));
    assert_in_range(calls_to(0), 450, 550);
    unsigned in_turn = 0;
    for (unsigned i = 0; i < 100; i++)
        in_turn += choose() == i % 2;
    assert_in_range(in_turn, 30, 70);
}

static void requests_follow_the_weights_and_weight_0_gets_none(void **state)
{
    (void)state;
    configure(
        SERVICE("balance: round-robin, endpoints: [{name: a, address: 'h:1', weight: 3}, "
                "{name: b, address: 'h:2'}, {name: c, address: 'h:3', weight: 0}]"));
    assert_int_equal(calls_to(0), 750);
    assert_int_equal(calls_to(2), 0);
}

/* Eight times as slow as the other: a little more than e², so a little over two decays. */
static void a_slow_endpoint_is_picked_again_as_its_latency_decays(void **state)
{
    (void)state;
    configure(PAIR("ewmaDecay: 2s"));
    took(0, 8000);
    scene.now_us += 4 * SECOND;
    took(1, 1000);
    assert_int_equal(calls_to(0), 0);
    scene.now_us += SECOND / 2;
    took(1, 1000);
    assert_int_equal(calls_to(0), 1000);
}

static void a_hot_key_stays_until_its_endpoint_is_over_the_bound(void **state)
{
    (void)state;
    configure(PAIR("balance: hash, hash: {by: path, boundedLoad: 180%}"));
    scene.exchange.affinity = (struct affinity){.has_key = true, .key = 7};
    const uint32_t home = choose();
    for (unsigned i = 0; i < 100; i++)
        endpoint_live_begin(scene.lives[choose()]);
    assert_int_equal(scene.lives[home]->in_flight, 90); /* of the average, 50 */
}

static void a_new_endpoint_starts_from_its_share_and_takes_its_time(void **state)
{
    (void)state;
    configure(PAIR("balance: round-robin, slowStart: {for: 100s, from: 25%}"));
    scene.lives[0]->since_us = scene.now_us;
    assert_in_range(calls_to(0), 199, 201); /* a quarter of what the other gets */
    scene.now_us += 50 * SECOND;
    assert_in_range(calls_to(0), 332, 334);
    scene.now_us += 50 * SECOND;
    assert_in_range(calls_to(0), 499, 501);
}

/* ---- places ---- */

static void requests_stay_in_the_zone_then_in_the_region_then_fail_over(void **state)
{
    (void)state;
    configure(SPREAD(""));
    assert_order("zrua");
}

static void only_endpoints_of_the_region_count_for_panic(void **state)
{
    (void)state;
    configure(SPREAD(""));
    assert_int_equal(scene.service.target->home_count, 2);
    for (size_t i = 0; i < ENDPOINTS; i++)
        assert_int_equal(scene.service.target->endpoints[i].is_home, i >= 2);
}

static void a_service_may_fail_over_in_an_order_of_its_own(void **state)
{
    (void)state;
    configure(SPREAD("failover: [ap, us]"));
    assert_order("zrau");
}

static void requests_go_anywhere_or_never_leave_the_region_as_the_service_says(void **state)
{
    (void)state;
    configure(SPREAD("locality: none, balance: round-robin"));
    assert_int_equal(calls_to(0), 250);
    configure(SPREAD("locality: strict"));
    assert_order("zr");
}

/* ---- DNS ---- */

static void found(const char *name, bool is_srv, struct discovered_address address)
{
    assert_true(
        discovered_put(scene.discovered, slice_from_string(name), is_srv, &address, 1));
}

static void assert_goes_to(const char *key, unsigned calls)
{
    unsigned count = 0;

    for (unsigned i = 0; i < 1000; i++) {
        const uint32_t index = choose();
        assert_int_not_equal(index, BALANCE_NONE);
        count +=
            slice_equal(scene.service.target->endpoints[index].key, slice_from_string(key));
    }
    assert_int_equal(count, calls);
}

static void
requests_go_to_what_a_name_stands_for_at_its_port_and_by_its_weight(void **state)
{
    (void)state;
    found("old.test", false, (struct discovered_address){"10.0.0.1", 0, 1});
    found("new.test", false, (struct discovered_address){"10.0.0.2", 0, 1});
    configure(SERVICE("balance: round-robin, dns: [{name: old.test, port: 80, weight: 4}, "
                      "{name: new.test, port: 8080}]"));
    assert_goes_to("shop/10.0.0.1:80", 800);
    assert_goes_to("shop/10.0.0.2:8080", 200);
}

static void of_type_srv_the_records_say_the_port(void **state)
{
    (void)state;
    found("app.test", false, (struct discovered_address){"10.0.0.1", 0, 1});
    found("app.test", true, (struct discovered_address){"10.0.0.2", 9000, 1});
    configure(SERVICE("dns: [{name: app.test, type: srv, port: 80}]"));
    assert_goes_to("shop/10.0.0.2:9000", 1000);
}

static void what_a_name_of_another_region_stands_for_comes_second(void **state)
{
    (void)state;
    found("us.test", false, (struct discovered_address){"2.0.0.1", 0, 1});
    found("eu.test", false, (struct discovered_address){"1.0.0.1", 0, 1});
    configure(SERVICE("dns: [{name: us.test, port: 80, region: us}, "
                      "{name: eu.test, port: 80, region: eu}]"));
    assert_order("12");
}

/* ---- the Cluster's defaults ---- */

#define DEFAULTS           \
    OBJECT("Cluster", "c", \
           "defaults: {service: {locality: strict, balance: least-request}}")

static void what_a_service_does_not_say_the_cluster_does(void **state)
{
    (void)state;
    configure(DEFAULTS SPREAD("locality: none"));
    for (uint32_t i = 0; i < ENDPOINTS; i++) { /* the slowest is the idlest */
        took(i, i == 0 ? 900000 : 1000);
        scene.lives[i]->in_flight = i > 0;
    }
    assert_in_range(calls_to(0), 400, 600); /* whenever it is one of the two drawn */
    configure(DEFAULTS SPREAD(""));
    assert_order("zr");
}

static void record_run(uint32_t index, bool is_success, uint64_t client)
{
    for (unsigned i = 0; i < 3; i++)
        failure_run_record(scene.service.target->endpoints[index].health_state, is_success,
                           client, scene.now_us / 1000);
    scene.now_us += SECOND / 2;
}

static void an_ejected_endpoint_is_used_while_all_others_fail(void **state)
{
    (void)state;
    configure(PAIR(""));
    struct health_slot *ejected = scene.service.target->endpoints[0].health_state;
    scene.exchange.client = 1;
    health_slot_publish(ejected, &(struct health_decision){.allows_extra_trials = true});
    assert_int_equal(calls_to(0), 0);
    record_run(1, false, 2); /* the failures of one other client */
    assert_int_equal(calls_to(0), 0);
    record_run(1, false, 3);
    assert_int_equal(calls_to(0), 1);
    record_run(0, true, 1);
    assert_int_equal(calls_to(0), 1000);

    health_slot_publish(
        ejected, &(struct health_decision){.share = 1000, .allows_extra_trials = true});
    assert_int_equal(calls_to(0), 1000);
    health_slot_set(ejected, HEALTH_STATE_DOWN); /* by its checks, or by an operator */
    assert_int_equal(calls_to(0), 0);

    health_slot_publish(ejected, &(struct health_decision){.allows_extra_trials = true});
    scene.now_us += SECOND;
    assert_int_equal(calls_to(1), 1);
    record_run(1, true, 1);
    assert_int_equal(calls_to(0), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_way_of_balancing_heeds_something_else),
        TEST(requests_follow_the_weights_and_weight_0_gets_none),
        TEST(a_slow_endpoint_is_picked_again_as_its_latency_decays),
        TEST(a_hot_key_stays_until_its_endpoint_is_over_the_bound),
        TEST(a_new_endpoint_starts_from_its_share_and_takes_its_time),
        TEST(requests_stay_in_the_zone_then_in_the_region_then_fail_over),
        TEST(only_endpoints_of_the_region_count_for_panic),
        TEST(a_service_may_fail_over_in_an_order_of_its_own),
        TEST(requests_go_anywhere_or_never_leave_the_region_as_the_service_says),
        TEST(requests_go_to_what_a_name_stands_for_at_its_port_and_by_its_weight),
        TEST(of_type_srv_the_records_say_the_port),
        TEST(what_a_name_of_another_region_stands_for_comes_second),
        TEST(an_ejected_endpoint_is_used_while_all_others_fail),
        TEST(what_a_service_does_not_say_the_cluster_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
