/* How soon requests are served again, with the rules of a Service's spec: three nodes,
 * their arbiter and one upstream, in simulated time. */
#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/observer.h"
#include "tests/unit/resilience/tag_hooks.h"
#include "tests/unit/spec.h"

#include <stdlib.h>

#define NODES   3
#define STEP_MS 50
#define SERVICE SLICE("shop")
#define KEY     SLICE("shop@eu")
#define FAST_MS 700

enum upstream {
    UPSTREAM_WELL,
    UPSTREAM_DOWN,
    UPSTREAM_503,
    UPSTREAM_HUNG,
    UPSTREAM_STARTING
};

struct node {
    struct observer *observer;
    struct tag service, endpoint;
    bool is_dead, has_probed;
};

static struct world {
    struct breaker_rules rules;
    enum observer_check check;
    struct node nodes[NODES];
    struct arbiter *arbiter;
    struct breaker record; /* of the Service; its endpoint gets no verdict here */
    struct observer_time time;
    enum upstream upstream;
    bool is_idle, has_leader;
    bool do_checks_connect; /* even while the upstream is down */
    uint64_t index, clients, sent, checks, refused_ms;
} world;

static bool hook_service(void *owner, struct slice name, struct observer_service *ret)
{
    (void)owner, (void)name;
    *ret = (struct observer_service){.rules = &world.rules,
                                     .request_ms = 60000,
                                     .check = world.check,
                                     .has_series = true};
    return true;
}

static void *hook_open(void *owner, struct slice name)
{
    struct node *node = owner;

    return slice_equal(name, SERVICE) ? &node->service : &node->endpoint;
}

static void hook_close(void *owner, void *tag)
{
    (void)owner, (void)tag;
}

static bool hook_is_live(void *owner, uint64_t node)
{
    (void)owner;
    return !world.nodes[node - 1].is_dead;
}

static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    (void)owner;
    *ret_rules = world.rules;
    return slice_equal(key, KEY);
}

static void end_probe(struct node *node, enum observer_outcome outcome, uint64_t client)
{
    const uint64_t number = node->service.probe.number;

    node->service.probe.number = 0;
    observer_probed(node->observer, SERVICE, number, outcome, client, &world.time);
}

static void request(struct node *node)
{
    struct tag *tag = &node->service;
    const uint64_t client = 1 + world.clients++ % 20;
    const bool is_trial =
        tag->probe.number != 0 && tag->probe.call_ms != 0 && client != tag->probe.barred;
    const bool is_good = world.upstream == UPSTREAM_WELL;

    if (tag->word.share < GW_SHARE_ALL)
        tag->asked_ms = world.time.now_ms;
    if (tag->word.share == 0 && !is_trial) {
        world.refused_ms = world.time.now_ms;
        return;
    }
    world.sent++;
    if (is_trial && world.upstream == UPSTREAM_HUNG) {
        tag->probe.number = 0;
        return;
    }
    observer_hear(node->observer,
                  &(struct observer_outcomes){.name = SLICE("shop/10.0.0.1:80"),
                                              .good = is_good,
                                              .bad = !is_good,
                                              .client = client,
                                              .well = is_good ? client : 0,
                                              .kind = world.upstream == UPSTREAM_DOWN
                                                          ? FAILURE_CONNECT
                                                          : FAILURE_REQUEST},
                  &world.time);
    if (is_trial)
        end_probe(node, is_good ? OBSERVER_GOOD : OBSERVER_BAD, client);
}

static void check(struct node *node)
{
    const struct observer_probe *probe = &node->service.probe;

    if (probe->number == 0 || world.time.now_ms < probe->call_ms)
        return;
    if (probe->check_ms == 0) {
        end_probe(node, OBSERVER_VOID, 0);
        return;
    }
    world.checks++;
    node->has_probed = true;
    end_probe(node,
              world.do_checks_connect               ? OBSERVER_GOOD
              : world.upstream == UPSTREAM_DOWN     ? OBSERVER_UNREACHABLE
              : world.upstream == UPSTREAM_STARTING ? OBSERVER_BAD
                                                    : OBSERVER_GOOD,
              0);
}

static void commit(void)
{
    static struct arbiter_work work;

    arbiter_take(world.arbiter, world.time.log_ms, &work);
    for (size_t i = 0; i < work.ask_count; i++)
        observer_asked(world.nodes[work.asks[i].node - 1].observer, work.asks[i].key,
                       &world.time);
    if (work.act_count == 0 && !work.is_tick)
        return;
    const struct breaker_input input = {.key = KEY,
                                        .now_ms = world.time.log_ms,
                                        .index = ++world.index,
                                        .region_nodes = NODES};
    const enum breaker_outcome outcome =
        work.is_tick ? breaker_expire(&world.record, &input)
                     : breaker_apply(&world.record, &work.acts[0], &input);
    const struct breaker *record = outcome == BREAKER_GONE ? NULL : &world.record;

    arbiter_record(world.arbiter, KEY, record);
    arbiter_settle(world.arbiter, world.time.log_ms);
    for (size_t i = 0; i < NODES; i++)
        observer_record(world.nodes[i].observer, KEY, record, &world.time);
}

static void step(void)
{
    struct message_item items[MESSAGE_ITEMS];

    world.time.now_ms += STEP_MS;
    world.time.boot_ms += STEP_MS;
    world.time.log_ms += STEP_MS;
    for (size_t i = 0; i < NODES; i++) {
        struct node *node = &world.nodes[i];
        if (node->is_dead)
            continue;
        observer_led(node->observer, world.has_leader, 1, &world.time);
        for (int k = 0; k < 2 && !world.is_idle; k++)
            request(node);
        check(node);
        observer_turn(node->observer, &world.time);
        const size_t count = observer_batch(node->observer, items, &world.time);
        for (size_t k = 0; k < count; k++)
            arbiter_receive(world.arbiter, &items[k], world.time.log_ms);
    }
    if (world.has_leader)
        commit();
}

static void run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms / STEP_MS; i++)
        step();
}

static void start(const char *fields, enum observer_check check)
{
    const struct cluster_spec *cluster = spec_from(&cluster_schema, "");
    struct arbiter_node nodes[NODES];

    world = (struct world){
        .check = check, .has_leader = true, .time = {1000000, 2000000, 3000000}};
    rules_of_service(&world.rules, spec_from(&service_schema, fields), &cluster->verdicts,
                     1, 1);
    world.arbiter = arbiter_new(
        &(struct arbiter_options){.rules = rules_of, .rate_per_s = 200, .burst = 2000});
    arbiter_lead(world.arbiter, world.time.log_ms);
    for (size_t i = 0; i < NODES; i++) {
        struct node *node = &world.nodes[i];
        const struct observer_hooks hooks = {.owner = node,
                                             .service = hook_service,
                                             .open = hook_open,
                                             .close = hook_close,
                                             .say = hook_say,
                                             .probe = hook_probe,
                                             .asked_ms = hook_asked,
                                             .is_prober = hook_is_prober,
                                             .is_live = hook_is_live};
        node->service.word.share = GW_SHARE_ALL;
        node->observer = observer_new(&hooks, i + 1, SLICE("eu"), i);
        nodes[i] = (struct arbiter_node){i + 1, SLICE("eu"), true};
    }
    arbiter_nodes(world.arbiter, nodes, NODES);
    run(ARBITER_HEARING_MS);
}

static int stop(void **state)
{
    (void)state;
    for (size_t i = 0; i < NODES; i++)
        observer_free(world.nodes[i].observer);
    arbiter_free(world.arbiter);
    return 0;
}

/* Fails until a request is refused, and then for `ms` more. */
static void fail_for(enum upstream upstream, uint64_t ms)
{
    const uint64_t limit_ms = world.time.now_ms + 60000;

    world.upstream = upstream;
    for (world.refused_ms = 0; world.refused_ms == 0; step())
        assert_true(world.time.now_ms < limit_ms);
    run(ms);
}

/* Returns how long after the upstream's return the last request was refused. */
static uint64_t recover(uint64_t watch_ms)
{
    const uint64_t back_ms = world.time.now_ms;

    world.upstream = UPSTREAM_WELL;
    run(watch_ms);
    return world.refused_ms > back_ms ? world.refused_ms - back_ms : 0;
}

/* ---- connection failures ---- */

static void an_outage_of_any_length_ends_at_once(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    for (uint64_t ms = 100; ms < 400000; ms = ms * 3 / 2) {
        fail_for(UPSTREAM_DOWN, ms);
        assert_in_range(recover(15000), 0, FAST_MS);
        assert_int_equal(world.record.state, BREAKER_CLOSED);
    }
}

/* Opens the Service by failed connections of requests, which no check confirms. */
static void open_unconfirmed(void)
{
    world.upstream = UPSTREAM_DOWN;
    world.do_checks_connect = true;
    for (int i = 0; world.record.state != BREAKER_OPEN; i++, step())
        assert_true(i < 100);
    assert_int_equal(world.record.cause, CAUSE_CONNECTIONS);
}

/* The last requests arrive just as the breaker opens, so none of them is a trial. */
static void a_check_that_connects_does_not_wait_long_for_a_trial(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    open_unconfirmed();
    world.upstream = UPSTREAM_WELL;
    world.is_idle = true;
    for (size_t i = 0; i < NODES; i++)
        world.nodes[i].service.asked_ms = world.time.now_ms;
    run(FAST_MS);
    assert_int_equal(world.record.state, BREAKER_RECOVERING);
}

/* As with a separate health port, or a TLS failure. */
static void failed_trials_outweigh_a_check_that_connects(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    open_unconfirmed();
    run(1500);
    const uint64_t index = world.record.index;
    for (int i = 0; i < 4; i++) {
        world.is_idle = true;
        run(900);
        world.is_idle = false;
        step();
    }
    assert_int_equal(world.record.state, BREAKER_OPEN);
    assert_int_equal(world.record.index, index);
}

static void a_dead_upstream_gets_many_checks_for_few_entries(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_DOWN, 2000);
    const uint64_t index = world.index;
    world.sent = world.checks = 0;
    for (size_t i = 0; i < NODES; i++)
        world.nodes[i].has_probed = false;
    run(60000);
    assert_int_equal(world.record.state, BREAKER_OPEN);
    assert_int_equal(world.sent, 0);
    assert_in_range(world.checks, 2 * 60, 5 * 60);
    assert_in_range(world.index - index, 1, 30);
    /* The lease moves on, in case the holder's own path is broken. */
    assert_true(world.nodes[0].has_probed + world.nodes[1].has_probed +
                    world.nodes[2].has_probed >
                1);
}

static void crashes_in_a_row_earn_no_backoff(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    for (int i = 0; i < 10; i++) {
        fail_for(UPSTREAM_DOWN, 1000);
        assert_in_range(recover(1500), 0, FAST_MS);
        assert_int_equal(world.record.level, 0);
    }
}

static void it_ends_at_once_without_checks(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_NONE);
    fail_for(UPSTREAM_DOWN, 45000);
    assert_in_range(recover(15000), 0, FAST_MS);
    assert_int_equal(world.checks, 0);
    assert_int_equal(world.record.state, BREAKER_CLOSED);
}

static void it_ends_at_once_with_node_scope(void **state)
{
    (void)state;
    start("breaker: {scope: node}", OBSERVER_CHECK_CONNECT);
    for (int i = 0; i < 5; i++) {
        fail_for(UPSTREAM_DOWN, 45000);
        assert_in_range(recover(2000), 0, FAST_MS);
    }
}

static void it_ends_at_once_without_a_quorum_and_stays_so_when_that_returns(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_DOWN, 2000);
    world.has_leader = false;
    run(45000);
    assert_in_range(recover(15000), 0, FAST_MS);
    assert_int_equal(world.record.state, BREAKER_OPEN);
    world.has_leader = true;
    assert_int_equal(recover(15000), 0);
    assert_int_equal(world.record.state, BREAKER_CLOSED);
}

static void a_dead_lease_holder_is_not_waited_for(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_DOWN, 2000);
    world.nodes[world.record.lease.node - 1].is_dead = true;
    assert_in_range(recover(20000), 0, 1500 + FAST_MS);
    assert_int_equal(world.record.state, BREAKER_CLOSED);
}

static void it_ends_when_the_health_page_of_a_starting_upstream_passes(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_REQUEST);
    fail_for(UPSTREAM_DOWN, 5000);
    world.upstream = UPSTREAM_STARTING;
    run(20000);
    assert_int_equal(world.record.state, BREAKER_OPEN);
    assert_in_range(recover(15000), 0, FAST_MS);
}

/* ---- failed requests ---- */

static void an_upstream_that_returns_errors_gets_a_trickle_until_it_is_well(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_503, 10000);
    world.sent = 0;
    run(60000);
    assert_int_equal(world.record.state, BREAKER_OPEN);
    assert_in_range(world.sent, 30, 90);
    assert_in_range(recover(15000), 0, 1500);
}

static void a_hung_trial_does_not_hold_up_the_next(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_HUNG, 70000);
    assert_in_range(recover(15000), 0, 4000);
}

static void an_upstream_that_passes_its_trials_and_fails_traffic_is_backed_off(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    for (uint32_t level = 0; level < 4; level++) {
        world.upstream = UPSTREAM_503;
        while (world.record.state != BREAKER_OPEN)
            step();
        assert_int_equal(world.record.level, level);
        world.upstream = UPSTREAM_WELL;
        while (world.record.state != BREAKER_RECOVERING)
            step();
    }
}

/* ---- idle Services ---- */

static void an_idle_service_closes_on_its_checks(void **state)
{
    static const enum upstream outages[] = {UPSTREAM_DOWN, UPSTREAM_503};

    (void)state;
    start("", OBSERVER_CHECK_CONNECT);
    for (size_t i = 0; i < 2; i++) {
        world.is_idle = false;
        fail_for(outages[i], 3000);
        assert_int_equal(world.record.state, BREAKER_OPEN);
        world.is_idle = true;
        recover(12000);
        assert_int_equal(world.record.state, BREAKER_CLOSED);
    }
}

static void an_idle_service_without_checks_serves_the_next_batch(void **state)
{
    (void)state;
    start("", OBSERVER_CHECK_NONE);
    fail_for(UPSTREAM_503, 3000);
    world.is_idle = true;
    run(60000);
    world.is_idle = false;
    assert_int_equal(recover(15000), 0);
    assert_int_equal(world.record.state, BREAKER_CLOSED);
}

/* ---- values that the user has set ---- */

static void a_set_open_time_is_waited_for_but_not_doubled_while_down(void **state)
{
    (void)state;
    start("breaker: {open: {base: 10s, jitter: 0%}}", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_DOWN, 2000);
    assert_in_range(recover(30000), 7500, 8000 + FAST_MS);
    fail_for(UPSTREAM_DOWN, 100000);
    assert_in_range(recover(30000), 0, FAST_MS);
}

static void a_set_open_time_doubles_with_each_failed_trial(void **state)
{
    (void)state;
    start("breaker: {open: {base: 10s, max: 300s, jitter: 0%}}", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_503, 35000); /* trials after 10 s and 30 s */
    assert_in_range(recover(60000), 34000, 38000);
}

static void a_set_number_of_probes_has_to_pass(void **state)
{
    (void)state;
    start("breaker: {probes: 7}", OBSERVER_CHECK_CONNECT);
    fail_for(UPSTREAM_DOWN, 2000);
    world.checks = 0;
    recover(15000);
    assert_int_equal(world.checks, 7);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, stop)
    const struct CMUnitTest tests[] = {
        TEST(an_outage_of_any_length_ends_at_once),
        TEST(a_check_that_connects_does_not_wait_long_for_a_trial),
        TEST(failed_trials_outweigh_a_check_that_connects),
        TEST(a_dead_upstream_gets_many_checks_for_few_entries),
        TEST(crashes_in_a_row_earn_no_backoff),
        TEST(it_ends_at_once_without_checks),
        TEST(it_ends_at_once_with_node_scope),
        TEST(it_ends_at_once_without_a_quorum_and_stays_so_when_that_returns),
        TEST(a_dead_lease_holder_is_not_waited_for),
        TEST(it_ends_when_the_health_page_of_a_starting_upstream_passes),
        TEST(an_upstream_that_returns_errors_gets_a_trickle_until_it_is_well),
        TEST(a_hung_trial_does_not_hold_up_the_next),
        TEST(an_upstream_that_passes_its_trials_and_fails_traffic_is_backed_off),
        TEST(an_idle_service_closes_on_its_checks),
        TEST(an_idle_service_without_checks_serves_the_next_batch),
        TEST(a_set_open_time_is_waited_for_but_not_doubled_while_down),
        TEST(a_set_open_time_doubles_with_each_failed_trial),
        TEST(a_set_number_of_probes_has_to_pass),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
