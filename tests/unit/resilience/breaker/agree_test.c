/* Three observers, the arbiter and the state machine's rule decide together about one
 * upstream. Simulated time advances in steps of 50 ms; a message takes one step, and a
 * log entry another. */
#include "base/rng.h"
#include "model/schema/schema.h"
#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/observer.h"
#include "tests/unit/resilience/tag_hooks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NODES   3
#define STEP_MS 50
#define KEYS    2 /* the Service and its endpoint */

static const char *const names[KEYS] = {"shop", "shop/10.0.0.1:80"};
static const char *const keys[KEYS] = {"shop@eu", "shop/10.0.0.1:80@eu"};

struct node {
    struct town *town;
    struct observer *observer;
    struct tag tags[KEYS];
    bool is_cut;   /* from the upstream */
    unsigned rate; /* requests a step */
    uint64_t sent, failed, refused;
};

struct town {
    struct breaker_rules rules;
    struct node nodes[NODES];
    struct arbiter *arbiter;
    struct breaker records[KEYS]; /* state CLOSED and index 0: there is none */
    struct observer_time time;
    uint64_t index, entries, opened, probes_at_once;
    bool is_up;
    uint64_t poison; /* a client whose every request fails; 0: none */
    struct rng rng;
};

/* ---- hooks ---- */

static bool hook_service(void *owner, struct slice name, struct observer_service *ret)
{
    struct node *node = owner;
    (void)name;
    *ret = (struct observer_service){.rules = &node->town->rules,
                                     .panic_below = 5000,
                                     .request_ms = 1000,
                                     .check = OBSERVER_CHECK_CONNECT};
    return true;
}

static void *hook_open(void *owner, struct slice name)
{
    struct node *node = owner;
    return &node->tags[slice_equal(name, slice_from_string(names[0])) ? 0 : 1];
}

static void hook_close(void *owner, void *tag)
{
    (void)owner;
    (void)tag;
}

static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    (void)key;
    *ret_rules = ((struct town *)owner)->rules;
    return true;
}

/* ---- what happens in a step ---- */

static bool is_well(const struct node *node, uint64_t client)
{
    return node->town->is_up && !node->is_cut &&
           (client == 0 || client != node->town->poison);
}

static void book(struct node *node, bool is_good, uint64_t client)
{
    node->sent++;
    node->failed += !is_good;
    observer_hear(node->observer,
                  &(struct observer_outcomes){.name = slice_from_string(names[1]),
                                              .good = is_good,
                                              .bad = !is_good,
                                              .client = client,
                                              .well = is_good ? client : 0,
                                              .kind = client == node->town->poison
                                                          ? FAILURE_REQUEST
                                                          : FAILURE_CONNECT},
                  &node->town->time);
}

static void end_probe(struct node *node, size_t key, bool is_good, uint64_t client)
{
    uint64_t number = node->tags[key].probe.number;

    node->tags[key].probe.number = 0;
    observer_probed(node->observer, slice_from_string(names[key]), number,
                    is_good ? OBSERVER_GOOD : OBSERVER_BAD, client, &node->town->time);
}

static void call(struct node *node, uint64_t client)
{
    struct town *town = node->town;
    struct tag *shop = &node->tags[0];
    uint64_t now_ms = town->time.now_ms;

    if (rng_below(&town->rng, GW_SHARE_ALL) < shop->word.share) {
        book(node, is_well(node, client), client);
    } else if (shop->probe.number != 0 && now_ms < shop->probe.call_ms &&
               client != shop->probe.barred) {
        book(node, is_well(node, client), client);
        end_probe(node, 0, is_well(node, client), client);
    } else {
        node->refused++;
        shop->asked_ms = now_ms;
    }
}

static void serve(struct node *node)
{
    for (unsigned i = 0; i < node->rate; i++)
        call(node, 100 + rng_below(&node->town->rng, 20));
    if (node->town->poison != 0 && node == &node->town->nodes[0])
        for (unsigned i = 0; i < 5; i++)
            call(node, node->town->poison);
    for (size_t key = 0; key < KEYS;
         key++) { /* a probe that no request takes runs as a check */
        struct observer_probe *probe = &node->tags[key].probe;
        if (probe->number != 0 && probe->check_ms != 0 &&
            node->town->time.now_ms >= probe->call_ms)
            end_probe(node, key, is_well(node, 0), 0);
    }
}

static void apply(struct town *town, const struct breaker_act *act)
{
    size_t key = slice_equal(act->key, slice_from_string(keys[0])) ? 0 : 1;
    const struct breaker_input input = {.key = act->key,
                                        .now_ms = town->time.log_ms,
                                        .index = town->index,
                                        .region_nodes = NODES};
    enum breaker_state before = town->records[key].state;
    enum breaker_outcome outcome = breaker_apply(&town->records[key], act, &input);

    town->opened += before == BREAKER_CLOSED && town->records[key].state == BREAKER_OPEN;
    if (outcome == BREAKER_SAME)
        return;
    const struct breaker *record = outcome == BREAKER_GONE ? NULL : &town->records[key];
    arbiter_record(town->arbiter, act->key, record);
    for (size_t i = 0; i < NODES; i++)
        observer_record(town->nodes[i].observer, act->key, record, &town->time);
}

static void hold_court(struct town *town)
{
    static struct arbiter_work work;
    static struct breaker_act acts[ARBITER_ACTS];

    arbiter_take(town->arbiter, town->time.log_ms, &work);
    for (size_t i = 0; i < work.ask_count; i++) {
        for (size_t n = 0; n < NODES; n++)
            if (work.asks[i].node == n + 1)
                observer_asked(town->nodes[n].observer, work.asks[i].key, &town->time);
    }
    if (work.is_tick) {
        for (size_t key = 0; key < KEYS; key++) {
            const struct breaker_input input = {.key = slice_from_string(keys[key]),
                                                .now_ms = town->time.log_ms,
                                                .index = ++town->index,
                                                .region_nodes = NODES};
            enum breaker_outcome outcome = breaker_expire(&town->records[key], &input);
            const struct breaker *record =
                outcome == BREAKER_GONE ? NULL : &town->records[key];
            if (outcome == BREAKER_SAME)
                continue;
            arbiter_record(town->arbiter, input.key, record);
            for (size_t i = 0; i < NODES; i++)
                observer_record(town->nodes[i].observer, input.key, record, &town->time);
        }
        town->entries++;
        arbiter_settle(town->arbiter, town->time.log_ms);
    }
    if (work.act_count == 0)
        return;
    /* The acts borrow from the arbiter, which receives records while they are applied. */
    struct breaker_rules *rules = malloc(work.act_count * sizeof *rules);
    struct node_vote(*votes)[VOTES_MAX] = malloc(work.act_count * sizeof *votes);
    for (size_t i = 0; i < work.act_count; i++) {
        acts[i] = work.acts[i];
        if (acts[i].rules != NULL)
            rules[i] = *acts[i].rules;
        acts[i].rules = acts[i].rules == NULL ? NULL : &rules[i];
        if (acts[i].votes != NULL)
            memcpy(votes[i], acts[i].votes, acts[i].vote_count * sizeof votes[i][0]);
        acts[i].votes = votes[i];
        acts[i].key = slice_from_string(
            keys[slice_equal(acts[i].key, slice_from_string(keys[0])) ? 0 : 1]);
    }
    town->index++;
    town->entries++;
    for (size_t i = 0; i < work.act_count; i++)
        apply(town, &acts[i]);
    free(rules);
    free(votes);
    arbiter_settle(town->arbiter, town->time.log_ms);
}

static void step(struct town *town)
{
    struct message_item items[MESSAGE_ITEMS];
    size_t probes = 0;

    town->time.now_ms += STEP_MS;
    town->time.boot_ms += STEP_MS;
    town->time.log_ms += STEP_MS;
    for (size_t i = 0; i < NODES; i++) {
        probes += town->records[0].state == BREAKER_HALF_OPEN &&
                  town->nodes[i].tags[0].probe.number != 0;
        serve(&town->nodes[i]);
        observer_turn(town->nodes[i].observer, &town->time);
        size_t count = observer_batch(town->nodes[i].observer, items, &town->time);
        for (size_t k = 0; k < count; k++)
            arbiter_receive(town->arbiter, &items[k], town->time.log_ms);
    }
    if (probes > town->probes_at_once)
        town->probes_at_once = probes;
    hold_court(town);
}

static void run(struct town *town, uint64_t ms)
{
    for (uint64_t i = 0; i < ms / STEP_MS; i++)
        step(town);
}

/* Steps until the Service's breaker is so; returns the time it took. */
static uint64_t until(struct town *town, enum breaker_state state, uint64_t limit_ms)
{
    uint64_t took_ms = 0;

    while (town->records[0].state != state && took_ms < limit_ms) {
        step(town);
        took_ms += STEP_MS;
    }
    assert_int_equal(town->records[0].state, state);
    return took_ms;
}

static int town_open(void **state)
{
    struct town *town = calloc(1, sizeof *town);
    struct service_spec spec;
    struct cluster_spec cluster;
    struct arbiter_node nodes[NODES];

    schema_defaults(&service_schema, &spec);
    schema_defaults(&cluster_schema, &cluster);
    spec.breaker.open.base_ms = 5000;
    rules_of_service(&town->rules, &spec, &cluster.verdicts, 1, 1);
    /* Single probes. recovery_test.c has the series. */
    rules_limit_to_format(&town->rules, RULES_SERIES_FORMAT - 1);
    rng_init(&town->rng, 1);
    town->is_up = true;
    town->index = 10;
    town->time = (struct observer_time){1000000, 2000000, 3000000};
    town->arbiter = arbiter_new(&(struct arbiter_options){
        .rules = rules_of, .owner = town, .rate_per_s = 200, .burst = 2000});
    arbiter_lead(town->arbiter, town->time.log_ms);
    for (size_t i = 0; i < NODES; i++) {
        struct node *node = &town->nodes[i];
        const struct observer_hooks hooks = {.owner = node,
                                             .service = hook_service,
                                             .open = hook_open,
                                             .close = hook_close,
                                             .say = hook_say,
                                             .probe = hook_probe,
                                             .asked_ms = hook_asked,
                                             .is_prober = hook_is_prober};
        node->town = town;
        node->rate = 5;
        node->tags[0].word.share = node->tags[1].word.share = GW_SHARE_ALL;
        node->observer = observer_new(&hooks, i + 1, SLICE("eu"), i);
        observer_led(node->observer, 1, 1, &town->time);
        nodes[i] = (struct arbiter_node){i + 1, SLICE("eu"), true};
    }
    arbiter_nodes(town->arbiter, nodes, NODES);
    *state = town;
    return 0;
}

static int town_close(void **state)
{
    struct town *town = *state;

    for (size_t i = 0; i < NODES; i++)
        observer_free(town->nodes[i].observer);
    arbiter_free(town->arbiter);
    free(town);
    return 0;
}

/* ---- scenarios ---- */

static void an_upstream_dies_and_comes_back(void **state)
{
    struct town *town = *state;

    run(town, 5000);
    assert_int_equal(town->entries, 0);
    town->is_up = false;
    assert_in_range(until(town, BREAKER_OPEN, 10000), 0, 7000);
    uint64_t sent[NODES];
    for (size_t i = 0; i < NODES; i++)
        sent[i] = town->nodes[i].sent;
    run(town, 3000);
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(town->nodes[i].sent, sent[i]); /* it gets no more requests */
    run(town, 30000);
    assert_int_not_equal(town->records[0].state, BREAKER_CLOSED);
    assert_true(town->records[0].level > 0);
    town->is_up = true;
    until(town, BREAKER_RECOVERING, 60000);
    until(town, BREAKER_CLOSED, 40000);
    assert_int_equal(town->opened, 1);
    assert_in_range(town->probes_at_once, 0, 1);
    run(town, 30000);
    assert_int_equal(town->opened, 1);
}

/* A node with a short request history detects the failure first. That is no reason to
 * suspect it. */
static void the_node_that_detects_a_failure_first_is_not_suspected(void **state)
{
    struct town *town = *state;

    town->nodes[1].rate = 0;
    run(town, 4000);
    town->nodes[1].rate = 5;
    run(town, 3000);
    town->is_up = false;
    until(town, BREAKER_OPEN, 10000);
    for (size_t i = 0; i < KEYS; i++)
        assert_int_equal(town->records[i].suspect_count, 0);
    assert_int_equal(town->entries, 1);
}

static void one_node_cut_off_keeps_its_own_calls_away(void **state)
{
    struct town *town = *state;

    run(town, 3000);
    town->nodes[2].is_cut = true;
    run(town, 60000);
    assert_int_equal(town->opened, 0);
    assert_int_equal(town->nodes[2].tags[0].word.share, 0);
    assert_int_equal(town->nodes[0].tags[0].word.share, GW_SHARE_ALL);
    assert_int_equal(town->nodes[0].refused, 0);
    assert_true(breaker_is_suspect(&town->records[0], 3, town->time.log_ms));
    town->nodes[2].is_cut = false;
    run(town, 15000);
    assert_int_equal(town->nodes[2].tags[0].word.share, GW_SHARE_ALL);
}

static void one_client_that_fails_closes_nothing(void **state)
{
    struct town *town = *state;

    town->poison = 7;
    run(town, 60000);
    assert_int_equal(town->opened, 0);
    assert_int_equal(town->entries, 0);
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(town->nodes[i].refused, 0);
}

static void where_one_node_sees_traffic_the_others_look(void **state)
{
    struct town *town = *state;

    town->nodes[1].rate = town->nodes[2].rate = 0;
    run(town, 3000);
    town->is_up = false;
    until(town, BREAKER_OPEN, 15000);
    town->is_up = true;
    until(town, BREAKER_CLOSED, 90000);
    assert_int_equal(town->opened, 1);
}

static void a_service_without_traffic_starts_recovery_without_requests(void **state)
{
    struct town *town = *state;

    town->is_up = false;
    until(town, BREAKER_OPEN, 15000);
    for (size_t i = 0; i < NODES; i++)
        town->nodes[i].rate = 0;
    run(town, 20000);
    town->is_up = true;
    until(town, BREAKER_RECOVERING, 60000);
    uint64_t entries = town->entries;
    run(town, 300000);
    assert_int_equal(town->entries, entries); /* the ramp waits, and nothing is written */
    town->nodes[0].rate = 2;
    until(town, BREAKER_CLOSED, 60000);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, town_open, town_close)
    const struct CMUnitTest tests[] = {
        TEST(an_upstream_dies_and_comes_back),
        TEST(the_node_that_detects_a_failure_first_is_not_suspected),
        TEST(one_node_cut_off_keeps_its_own_calls_away),
        TEST(one_client_that_fails_closes_nothing),
        TEST(where_one_node_sees_traffic_the_others_look),
        TEST(a_service_without_traffic_starts_recovery_without_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
