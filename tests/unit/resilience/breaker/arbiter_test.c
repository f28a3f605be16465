/* The leader's arbiter, with breaker_apply as its state machine. */
#include "resilience/breaker/arbiter_internal.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEY  SLICE("shop@eu")
#define KEYS 200

struct court {
    struct arbiter *arbiter;
    struct breaker_rules rules;
    bool is_known;
    uint64_t now_ms, index;
    struct arbiter_work work;
    struct breaker breaker; /* of KEY */
};

static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    struct court *court = owner;

    (void)key;
    *ret_rules = court->rules;
    return court->is_known;
}

static void set_nodes(struct court *court, unsigned live)
{
    struct arbiter_node nodes[] = {{1, SLICE("eu"), true},
                                   {2, SLICE("eu"), true},
                                   {3, SLICE("eu"), true},
                                   {4, SLICE("us"), true}};

    for (unsigned i = 0; i < 3; i++)
        nodes[i].is_live = i < live;
    arbiter_nodes(court->arbiter, nodes, 4);
}

/* Leads since two seconds, so that it may open. */
static void court_open(struct court *court)
{
    *court = (struct court){.is_known = true,
                            .now_ms = 100000,
                            .index = 10,
                            .rules = {.is_enabled = true,
                                      .is_shared = true,
                                      .open_base_ms = 5000,
                                      .open_max_ms = 300000,
                                      .probes = 1,
                                      .step_count = 1,
                                      .steps = {10000},
                                      .step_ms = 5000,
                                      .step_requests = 20,
                                      .step_extend = 3,
                                      .endpoints = 4,
                                      .ejected_max = 5000,
                                      .evidence_ms = 10000,
                                      .confirm_ms = 2000}};
    court->arbiter = arbiter_new(&(struct arbiter_options){
        .rules = rules_of, .owner = court, .rate_per_s = 200, .burst = 2000});
    assert_non_null(court->arbiter);
    arbiter_lead(court->arbiter, court->now_ms);
    set_nodes(court, 3);
    court->now_ms += ARBITER_HEARING_MS;
}

static void vote_key(struct court *court, struct slice key, uint64_t node, enum vote vote)
{
    arbiter_receive(court->arbiter,
                    &(struct message_item){
                        .type = MESSAGE_VOTE,
                        .key = key,
                        .vote = {.node = node, .vote = vote, .at_ms = court->now_ms}},
                    court->now_ms);
}

static void vote(struct court *court, uint64_t node, enum vote vote)
{
    vote_key(court, KEY, node, vote);
}

static void claim(struct court *court, uint64_t node)
{
    arbiter_receive(court->arbiter,
                    &(struct message_item){.type = MESSAGE_CLAIM,
                                           .key = KEY,
                                           .number = 1,
                                           .timeout_ms = 500,
                                           .vote = {.node = node}},
                    court->now_ms);
}

static void take(struct court *court)
{
    arbiter_take(court->arbiter, court->now_ms, &court->work);
}

/* What the judge wants is applied, as far as it is borne out. */
static void turn(struct court *court)
{
    take(court);
    if (court->work.act_count == 0 && !court->work.is_tick)
        return;
    const struct breaker_input input = {
        .key = KEY, .now_ms = court->now_ms, .index = ++court->index, .region_nodes = 3};
    enum breaker_outcome outcome =
        court->work.is_tick ? breaker_expire(&court->breaker, &input)
                            : breaker_apply(&court->breaker, &court->work.acts[0], &input);
    if (outcome != BREAKER_SAME)
        arbiter_record(court->arbiter, KEY,
                       outcome == BREAKER_GONE ? NULL : &court->breaker);
    arbiter_settle(court->arbiter, court->now_ms);
}

static void open_it(struct court *court)
{
    vote(court, 1, VOTE_BAD);
    vote(court, 2, VOTE_BAD);
    turn(court);
    assert_int_equal(court->breaker.state, BREAKER_OPEN);
}

static void votes_on_a_deleted_service_do_not_open_its_successor(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    turn(&court);
    court.is_known = false;
    arbiter_revise(court.arbiter);
    turn(&court);
    court.is_known = true;
    arbiter_revise(court.arbiter);
    vote(&court, 2, VOTE_BAD);
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_CLOSED);
    open_it(&court);
    arbiter_free(court.arbiter);
}

static void two_bad_votes_propose_a_trip_with_the_votes_of_all_nodes(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    vote(&court, 2, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 1);
    assert_int_equal(court.work.acts[0].type, ACT_TRIP);
    assert_int_equal(court.work.acts[0].vote_count,
                     3); /* an idle node could have objected */
    take(&court);
    assert_int_equal(court.work.act_count, 0); /* one proposal at a time */
    arbiter_free(court.arbiter);
}

static void a_new_leader_hears_everyone_first(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    arbiter_lead(court.arbiter, court.now_ms);
    set_nodes(&court, 3);
    vote(&court, 1, VOTE_BAD);
    vote(&court, 2, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    assert_int_equal(arbiter_next_ms(court.arbiter, court.now_ms) <= court.now_ms + 2000,
                     1);
    court.now_ms += ARBITER_HEARING_MS;
    take(&court);
    assert_int_equal(court.work.act_count, 1);
    arbiter_free(court.arbiter);
}

static void what_was_said_of_a_ramp_is_no_evidence_once_it_closed(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    court.breaker = (struct breaker){.state = BREAKER_RECOVERING,
                                     .index = 5,
                                     .since_ms = court.now_ms,
                                     .rules = court.rules};
    arbiter_record(court.arbiter, KEY, &court.breaker);
    vote(&court, 1, VOTE_BAD);
    arbiter_receive(court.arbiter,
                    &(struct message_item){
                        .type = MESSAGE_VOTE, .key = KEY, .vote = {.node = 3, .decays = 9}},
                    court.now_ms);
    arbiter_record(court.arbiter, KEY, NULL);
    vote(&court, 2, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    vote(&court, 1, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 1);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(court.work.acts[0].votes[i].decays, 0);
    arbiter_free(court.arbiter);
}

static void votes_from_silent_nodes_or_other_regions_are_ignored(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    vote(&court, 4, VOTE_BAD); /* of another region */
    vote(&court, 3, VOTE_BAD);
    set_nodes(&court, 2); /* 3 is silent */
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    set_nodes(&court, 3);
    take(&court);
    assert_int_equal(court.work.act_count, 1);
    arbiter_free(court.arbiter);
}

static void a_single_bad_vote_asks_two_other_nodes_to_check(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.ask_count, 2);
    assert_int_not_equal(court.work.asks[0].node, 1);
    assert_int_not_equal(court.work.asks[1].node, 1);
    vote(&court, 1, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.ask_count, 0); /* they were asked just now */
    arbiter_free(court.arbiter);
}

static void a_node_with_a_stale_bad_vote_is_asked_to_check_again(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    vote(&court, 3, VOTE_WELL);
    court.now_ms += 3000;
    vote(&court, 2, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    assert_int_equal(court.work.ask_count, 1);
    assert_int_equal(court.work.asks[0].node, 1);
    vote(&court, 1, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.acts[0].type, ACT_TRIP);
    arbiter_free(court.arbiter);
}

static void a_vote_from_the_future_grows_old_all_the_same(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    arbiter_receive(
        court.arbiter,
        &(struct message_item){.type = MESSAGE_VOTE,
                               .key = KEY,
                               .vote = {.node = 1, .vote = VOTE_BAD, .at_ms = UINT64_MAX}},
        court.now_ms);
    court.now_ms += 11000;
    vote(&court, 2, VOTE_BAD);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    arbiter_free(court.arbiter);
}

static void the_way_back_is_by_claims_results_and_steps(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    open_it(&court);
    claim(&court, 1);
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_OPEN); /* not due yet */
    court.now_ms = court.breaker.next_ms - 100;
    claim(&court, 1);
    turn(&court);
    uint64_t next_ms = arbiter_next_ms(court.arbiter, court.now_ms);
    assert_in_range(next_ms, court.now_ms + 1, court.breaker.next_ms);
    court.now_ms = court.breaker.next_ms;
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_HALF_OPEN);
    arbiter_receive(court.arbiter,
                    &(struct message_item){.type = MESSAGE_PROBED,
                                           .key = KEY,
                                           .epoch = court.breaker.lease.epoch,
                                           .is_good = true,
                                           .vote = {.node = 1}},
                    court.now_ms);
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_RECOVERING);
    for (uint64_t node = 1; node <= 2; node++)
        arbiter_receive(court.arbiter,
                        &(struct message_item){.type = MESSAGE_STEP,
                                               .key = KEY,
                                               .epoch = court.breaker.index,
                                               .vote = {.node = node, .requests = 10}},
                        court.now_ms);
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_RECOVERING);
    court.now_ms += 5000;
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_CLOSED);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    arbiter_free(court.arbiter);
}

/* The state machine would refuse what they say, again and again. */
static void a_removed_node_blocks_neither_a_probe_nor_a_ramp(void **state)
{
    (void)state;
    const struct arbiter_node left[] = {{2, SLICE("eu"), true}, {3, SLICE("eu"), true}};
    struct court court;

    court_open(&court);
    court.breaker = (struct breaker){.state = BREAKER_RECOVERING,
                                     .index = 5,
                                     .stepped_ms = court.now_ms,
                                     .rules = court.rules};
    arbiter_record(court.arbiter, KEY, &court.breaker);
    for (uint64_t node = 1; node <= 2; node++)
        arbiter_receive(court.arbiter,
                        &(struct message_item){.type = MESSAGE_STEP,
                                               .key = KEY,
                                               .epoch = 5,
                                               .vote = {.node = node, .requests = 30}},
                        court.now_ms);
    arbiter_nodes(court.arbiter, left, 2);
    court.now_ms += 5000;
    take(&court);
    assert_int_equal(court.work.acts[0].type, ACT_STEP);
    assert_int_equal(court.work.acts[0].vote_count, 1);
    assert_int_equal(court.work.acts[0].votes[0].node, 2);
    arbiter_settle(court.arbiter, court.now_ms);

    set_nodes(&court, 3);
    court.breaker = (struct breaker){.state = BREAKER_HALF_OPEN,
                                     .index = 6,
                                     .lease = {.epoch = 7, .node = 1},
                                     .rules = court.rules};
    arbiter_record(court.arbiter, KEY, &court.breaker);
    arbiter_receive(
        court.arbiter,
        &(struct message_item){
            .type = MESSAGE_PROBED, .key = KEY, .epoch = 7, .vote = {.node = 1}},
        court.now_ms);
    arbiter_nodes(court.arbiter, left, 2);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    arbiter_free(court.arbiter);
}

static void an_old_claim_is_not_granted(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    open_it(&court);
    claim(&court, 1);
    court.now_ms = court.breaker.next_ms;
    turn(&court);
    assert_int_equal(court.breaker.state, BREAKER_OPEN);
    arbiter_free(court.arbiter);
}

static void a_result_that_comes_before_its_record_waits_for_it(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    open_it(&court);
    court.now_ms = court.breaker.next_ms;
    claim(&court, 1);
    take(&court);
    const struct breaker_input input = {
        .key = KEY, .now_ms = court.now_ms, .index = ++court.index, .region_nodes = 3};
    breaker_apply(&court.breaker, &court.work.acts[0], &input);
    arbiter_receive(court.arbiter,
                    &(struct message_item){.type = MESSAGE_PROBED,
                                           .key = KEY,
                                           .epoch = court.breaker.lease.epoch,
                                           .vote = {.node = 1}},
                    court.now_ms);
    arbiter_settle(court.arbiter, court.now_ms);
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    arbiter_record(court.arbiter, KEY, &court.breaker);
    take(&court);
    assert_int_equal(court.work.acts[0].type, ACT_PROBED);
    assert_false(court.work.acts[0].is_alone);
    arbiter_free(court.arbiter);
}

static void deadlines_are_due_by_a_tick_and_only_then(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    court.breaker = (struct breaker){.state = BREAKER_FORCED_OPEN,
                                     .index = 9,
                                     .next_ms = court.now_ms + 60000,
                                     .rules = court.rules};
    arbiter_record(court.arbiter, KEY, &court.breaker);
    turn(&court);
    assert_false(court.work.is_tick);
    assert_in_range(arbiter_next_ms(court.arbiter, court.now_ms), court.now_ms + 1,
                    court.breaker.next_ms);
    court.now_ms += 60000;
    turn(&court);
    assert_true(court.work.is_tick);
    assert_int_equal(court.breaker.state, BREAKER_HALF_OPEN);
    turn(&court);
    assert_false(court.work.is_tick);
    assert_int_equal(arbiter_next_ms(court.arbiter, court.now_ms), UINT64_MAX);
    arbiter_free(court.arbiter);
}

static void what_is_refused_is_not_proposed_again_at_once(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    vote(&court, 2, VOTE_BAD);
    take(&court);
    arbiter_settle(court.arbiter, court.now_ms); /* nothing came of it */
    take(&court);
    assert_int_equal(court.work.act_count, 0);
    court.now_ms = arbiter_next_ms(court.arbiter, court.now_ms);
    court.now_ms += 200;
    take(&court);
    assert_int_equal(court.work.act_count, 1);
    assert_int_equal(arbiter_counters(court.arbiter).vain, 1);
    arbiter_free(court.arbiter);
}

static void rules_that_changed_are_told_to_records(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    open_it(&court);
    arbiter_revise(court.arbiter);
    turn(&court);
    assert_int_equal(court.work.act_count, 0);
    court.rules.probes = 7;
    arbiter_revise(court.arbiter);
    turn(&court);
    assert_int_equal(court.breaker.rules.probes, 7);
    arbiter_free(court.arbiter);
}

static void what_is_configured_no_more_is_forgotten(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    open_it(&court);
    court.is_known = false;
    arbiter_revise(court.arbiter);
    turn(&court);
    assert_int_equal(court.work.acts[0].type, ACT_FORGET);
    assert_int_equal(court.breaker.state, BREAKER_CLOSED);
    turn(&court);
    assert_int_equal(court.work.act_count, 0);
    arbiter_free(court.arbiter);
}

static void what_a_region_without_nodes_had_open_is_forgotten(void **state)
{
    (void)state;
    const struct arbiter_node left = {4, SLICE("us"), true};
    struct court court;

    court_open(&court);
    open_it(&court);
    arbiter_nodes(court.arbiter, &left, 1);
    turn(&court);
    assert_int_equal(court.work.acts[0].type, ACT_FORGET);
    assert_int_equal(court.breaker.state, BREAKER_CLOSED);
    arbiter_free(court.arbiter);
}

static void many_keys_go_by_batches_and_by_the_rate(void **state)
{
    (void)state;
    struct court court;
    char key[32];
    size_t proposed = 0;

    court_open(&court);
    arbiter_free(court.arbiter);
    court.arbiter = arbiter_new(&(struct arbiter_options){
        .rules = rules_of, .owner = &court, .rate_per_s = 100, .burst = 100});
    arbiter_lead(court.arbiter, court.now_ms - ARBITER_HEARING_MS);
    set_nodes(&court, 3);
    for (int i = 0; i < KEYS; i++) {
        int size = snprintf(key, sizeof key, "s%d@eu", i);
        vote_key(&court, slice_of(key, (size_t)size), 1, VOTE_BAD);
        vote_key(&court, slice_of(key, (size_t)size), 2, VOTE_BAD);
    }
    for (int i = 0; i < 10; i++) {
        take(&court);
        assert_true(court.work.act_count <= ARBITER_ACTS);
        proposed += court.work.act_count;
        arbiter_settle(court.arbiter, court.now_ms);
    }
    assert_int_equal(proposed, 100);
    assert_in_range(arbiter_next_ms(court.arbiter, court.now_ms), court.now_ms + 1,
                    court.now_ms + 200);
    arbiter_free(court.arbiter);
}

static void a_vote_for_an_unconfigured_key_is_dropped(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    court.is_known = false;
    vote(&court, 1, VOTE_BAD);
    assert_int_equal(arbiter_counters(court.arbiter).dropped, 1);
    arbiter_free(court.arbiter);
}

/* Node 1 votes against the key with a failure at `failed_ms`, and the others vote for it.
 * Returns whether the arbiter then proposes a path suspect. */
static bool proposes_suspect(struct court *court, struct slice key, uint64_t failed_ms)
{
    bool is_proposed = false;

    vote_key(court, key, 2, VOTE_WELL);
    vote_key(court, key, 3, VOTE_WELL);
    arbiter_receive(court->arbiter,
                    &(struct message_item){.type = MESSAGE_VOTE,
                                           .key = key,
                                           .vote = {.node = 1,
                                                    .vote = VOTE_BAD,
                                                    .check = CHECK_FAILS,
                                                    .at_ms = failed_ms}},
                    court->now_ms);
    take(court);
    for (size_t i = 0; i < court->work.act_count; i++)
        is_proposed |= court->work.acts[i].type == ACT_SUSPECT;
    return is_proposed;
}

static void a_failure_during_a_service_outage_makes_no_path_suspect(void **state)
{
    (void)state;
    const struct slice keys[] = {SLICE("shop/10.0.0.1:80@eu"), SLICE("shop:cart@eu")};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        struct court court;

        court_open(&court);
        const uint64_t failed_ms = court.now_ms;
        open_it(&court);
        court.now_ms += 500;
        assert_false(proposes_suspect(&court, keys[i], failed_ms));

        court.now_ms += 500;
        court.breaker.state = BREAKER_RECOVERING;
        court.breaker.since_ms = court.breaker.stepped_ms = court.now_ms;
        arbiter_record(court.arbiter, KEY, &court.breaker);
        assert_false(proposes_suspect(&court, keys[i], failed_ms));

        court.now_ms += 500;
        arbiter_record(court.arbiter, KEY, NULL); /* it has closed */
        assert_false(proposes_suspect(&court, keys[i], failed_ms));
        assert_true(proposes_suspect(&court, keys[i], court.now_ms));
        arbiter_free(court.arbiter);
    }
}

static void an_entry_that_opens_a_service_has_no_suspect_for_its_endpoint(void **state)
{
    (void)state;
    struct court court;

    court_open(&court);
    vote(&court, 1, VOTE_BAD);
    vote(&court, 2, VOTE_BAD);
    assert_false(proposes_suspect(&court, SLICE("shop/10.0.0.1:80@eu"), court.now_ms));
    assert_int_equal(court.work.act_count, 1);
    arbiter_free(court.arbiter);
}

static void a_record_is_kept_with_room_for_only_its_votes(void **state)
{
    static const size_t counts[] = {2, VOTES_MAX, 0};
    struct court court;

    (void)state;
    court_open(&court);
    open_it(&court);
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        court.breaker.vote_count = counts[i];
        for (size_t k = 0; k < counts[i]; k++)
            court.breaker.votes[k].node = k + 1;
        arbiter_record(court.arbiter, KEY, &court.breaker);
        const struct subject *subject = table_get(&court.arbiter->subjects, KEY);
        assert_int_equal(malloc_usable_size(subject->record) >= sizeof(struct breaker),
                         counts[i] == VOTES_MAX);
        assert_int_equal(subject->record->vote_count, counts[i]);
        for (size_t k = 0; k < counts[i]; k++)
            assert_int_equal(subject->record->votes[k].node, k + 1);
    }
    arbiter_free(court.arbiter);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(votes_on_a_deleted_service_do_not_open_its_successor),
        cmocka_unit_test(two_bad_votes_propose_a_trip_with_the_votes_of_all_nodes),
        cmocka_unit_test(a_new_leader_hears_everyone_first),
        cmocka_unit_test(what_was_said_of_a_ramp_is_no_evidence_once_it_closed),
        cmocka_unit_test(votes_from_silent_nodes_or_other_regions_are_ignored),
        cmocka_unit_test(a_single_bad_vote_asks_two_other_nodes_to_check),
        cmocka_unit_test(a_node_with_a_stale_bad_vote_is_asked_to_check_again),
        cmocka_unit_test(a_vote_from_the_future_grows_old_all_the_same),
        cmocka_unit_test(the_way_back_is_by_claims_results_and_steps),
        cmocka_unit_test(a_removed_node_blocks_neither_a_probe_nor_a_ramp),
        cmocka_unit_test(a_record_is_kept_with_room_for_only_its_votes),
        cmocka_unit_test(an_old_claim_is_not_granted),
        cmocka_unit_test(a_result_that_comes_before_its_record_waits_for_it),
        cmocka_unit_test(deadlines_are_due_by_a_tick_and_only_then),
        cmocka_unit_test(what_is_refused_is_not_proposed_again_at_once),
        cmocka_unit_test(rules_that_changed_are_told_to_records),
        cmocka_unit_test(what_is_configured_no_more_is_forgotten),
        cmocka_unit_test(what_a_region_without_nodes_had_open_is_forgotten),
        cmocka_unit_test(many_keys_go_by_batches_and_by_the_rate),
        cmocka_unit_test(a_vote_for_an_unconfigured_key_is_dropped),
        cmocka_unit_test(a_failure_during_a_service_outage_makes_no_path_suspect),
        cmocka_unit_test(an_entry_that_opens_a_service_has_no_suspect_for_its_endpoint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
