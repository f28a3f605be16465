/* One key's breaker record, log entry by log entry. */
#include "resilience/breaker/breaker.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY     SLICE("shop@eu")
#define TIMEOUT 500u
/* From grant to grant, when nothing is heard: 1.05 × (timeout + 2 s). */
#define LAPSE 2625u

/* One key's life: the record, and where the log is. */
struct life {
    struct breaker breaker;
    struct breaker_input input;
    struct breaker_rules rules;
};

static struct life life_new(void)
{
    return (struct life){
        .input = {.key = KEY, .now_ms = 100000, .index = 10, .region_nodes = 3},
        .rules = {.is_enabled = true,
                  .is_shared = true,
                  .open_base_ms = 5000,
                  .open_max_ms = 300000,
                  .decay_ms = 60000,
                  .probes = 3,
                  .step_count = 2,
                  .steps = {1000, 10000},
                  .step_ms = 5000,
                  .step_requests = 20,
                  .step_extend = 3,
                  .endpoints = 4,
                  .ejected_max = 5000,
                  .evidence_ms = 10000,
                  .confirm_ms = 2000}};
}

/* The next entry, so much later. */
static enum breaker_outcome act(struct life *life, uint64_t later_ms,
                                struct breaker_act act)
{
    life->input.now_ms += later_ms;
    life->input.index++;
    act.key = life->input.key;
    return breaker_apply(&life->breaker, &act, &life->input);
}

static enum breaker_outcome trip(struct life *life, uint64_t later_ms, unsigned bad,
                                 uint32_t decays)
{
    struct node_vote votes[3];

    for (unsigned i = 0; i < 3; i++)
        votes[i] = (struct node_vote){.node = i + 1,
                                      .vote = i < bad ? VOTE_BAD : VOTE_WELL,
                                      .at_ms = life->input.now_ms + later_ms,
                                      .decays = decays};
    return act(life, later_ms,
               (struct breaker_act){.type = ACT_TRIP,
                                    .basis = life->breaker.index,
                                    .rules = &life->rules,
                                    .votes = votes,
                                    .vote_count = 3});
}

static enum breaker_outcome claim(struct life *life, uint64_t later_ms, uint64_t node)
{
    return act(life, later_ms,
               (struct breaker_act){
                   .type = ACT_CLAIM, .node = node, .number = 77, .timeout_ms = TIMEOUT});
}

/* Reports a probe result from the lease holder. */
static enum breaker_outcome probed(struct life *life, bool is_good)
{
    return act(life, 100,
               (struct breaker_act){.type = ACT_PROBED,
                                    .node = life->breaker.lease.node,
                                    .epoch = life->breaker.lease.epoch,
                                    .is_good = is_good,
                                    .number = is_good ? 78 : 0,
                                    .timeout_ms = TIMEOUT});
}

static enum breaker_outcome step(struct life *life, uint64_t later_ms, uint32_t requests,
                                 uint32_t failures)
{
    const struct node_vote votes[] = {
        {.node = 2, .requests = requests, .failures = failures}};

    return act(life, later_ms,
               (struct breaker_act){.type = ACT_STEP,
                                    .basis = life->breaker.index,
                                    .step = life->breaker.step,
                                    .votes = votes,
                                    .vote_count = 1});
}

static void open_it(struct life *life)
{
    assert_int_equal(trip(life, 0, 2, 0), BREAKER_CHANGED);
    assert_int_equal(life->breaker.state, BREAKER_OPEN);
}

static void probe_it(struct life *life)
{
    open_it(life);
    assert_int_equal(claim(life, 5000, 1), BREAKER_CHANGED);
    assert_int_equal(life->breaker.state, BREAKER_HALF_OPEN);
}

static void ramp_it(struct life *life)
{
    probe_it(life);
    for (int i = 0; i < 3; i++)
        assert_int_equal(probed(life, true), BREAKER_CHANGED);
    assert_int_equal(life->breaker.state, BREAKER_RECOVERING);
}

static void it_opens_on_evidence_probes_ramps_and_is_forgotten(void **state)
{
    (void)state;
    struct life life = life_new();

    assert_int_equal(breaker_share(&life.breaker), 10000);
    ramp_it(&life);
    assert_int_equal(breaker_share(&life.breaker), 1000);
    assert_int_equal(step(&life, 5000, 20, 0), BREAKER_CHANGED);
    assert_int_equal(breaker_share(&life.breaker), 10000);
    assert_int_equal(life.breaker.state, BREAKER_RECOVERING);
    assert_int_equal(step(&life, 5000, 20, 0), BREAKER_GONE);
    assert_int_equal(life.breaker.state, BREAKER_CLOSED);
}

static void without_evidence_nothing_opens(void **state)
{
    (void)state;
    struct life life = life_new();

    assert_int_equal(trip(&life, 0, 1, 0), BREAKER_SAME);
    life.rules.is_shared = false;
    assert_int_equal(trip(&life, 0, 3, 0), BREAKER_SAME);
    life.rules.is_shared = true;
    life.rules.is_enabled = false;
    assert_int_equal(trip(&life, 0, 3, 0), BREAKER_SAME);
}

static void evidence_thought_out_against_a_past_state_changes_nothing(void **state)
{
    (void)state;
    struct life life = life_new();
    const struct node_vote votes[] = {{.node = 1, .vote = VOTE_BAD, .at_ms = 200000},
                                      {.node = 2, .vote = VOTE_BAD, .at_ms = 200000}};

    ramp_it(&life);
    assert_int_equal(act(&life, 0,
                         (struct breaker_act){.type = ACT_TRIP,
                                              .basis = 0,
                                              .rules = &life.rules,
                                              .votes = votes,
                                              .vote_count = 2}),
                     BREAKER_SAME);
}

static void a_claim_is_granted_once_due_and_to_one_node_at_a_time(void **state)
{
    (void)state;
    struct life life = life_new();

    open_it(&life);
    assert_int_equal(claim(&life, 4999, 1), BREAKER_SAME);
    assert_int_equal(claim(&life, 1, 1), BREAKER_CHANGED);
    assert_int_equal(life.breaker.lease.epoch, life.input.index);
    assert_int_equal(life.breaker.lease.claim, 77);
    assert_int_equal(claim(&life, LAPSE - 1, 2), BREAKER_SAME);
    assert_int_equal(claim(&life, 1, 2), BREAKER_CHANGED);
    assert_int_equal(life.breaker.lease.node, 2);
    assert_int_equal(life.breaker.level, 0); /* a lapse is no failure */
}

static void a_success_grants_the_next_probe_to_the_same_node(void **state)
{
    (void)state;
    struct life life = life_new();

    probe_it(&life);
    uint64_t first = life.breaker.lease.epoch;
    assert_int_equal(probed(&life, true), BREAKER_CHANGED);
    assert_int_equal(life.breaker.lease.node, 1);
    assert_int_equal(life.breaker.lease.claim, 78);
    assert_int_equal(life.breaker.lease.epoch, life.input.index);
    assert_int_equal(
        act(&life, 0,
            (struct breaker_act){
                .type = ACT_PROBED, .node = 1, .epoch = first, .is_good = false}),
        BREAKER_SAME); /* of an epoch that is over */
}

static void a_failure_stands_once_another_node_fails_too(void **state)
{
    (void)state;
    struct life life = life_new();

    probe_it(&life);
    assert_int_equal(probed(&life, false), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_HALF_OPEN);
    assert_int_equal(claim(&life, 0, 1), BREAKER_SAME);
    assert_int_equal(claim(&life, 0, 2), BREAKER_CHANGED);
    assert_int_equal(probed(&life, false), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_OPEN);
    assert_int_equal(life.breaker.level, 1);
    assert_int_equal(life.breaker.next_ms, life.input.now_ms + 10000);
}

static void a_node_that_alone_fails_a_probe_is_suspect_for_a_minute(void **state)
{
    (void)state;
    struct life life = life_new();

    probe_it(&life);
    probed(&life, false);
    claim(&life, 0, 2);
    assert_int_equal(probed(&life, true), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_HALF_OPEN);
    assert_int_equal(life.breaker.successes, 1);
    uint64_t now_ms = life.input.now_ms;
    assert_true(breaker_is_suspect(&life.breaker, 1, now_ms + 59999));
    assert_false(breaker_is_suspect(&life.breaker, 1, now_ms + 60000));
    assert_int_equal(claim(&life, LAPSE, 1), BREAKER_SAME);
    assert_int_equal(claim(&life, 0, 3), BREAKER_CHANGED);
}

static void an_unconfirmed_probe_failure_counts_after_ten_seconds(void **state)
{
    (void)state;
    struct life life = life_new();

    probe_it(&life);
    assert_int_equal(breaker_due_ms(&life.breaker), 0);
    probed(&life, false);
    assert_int_equal(breaker_due_ms(&life.breaker), life.input.now_ms + 10000);
    assert_int_equal(breaker_expire(&life.breaker, &life.input), BREAKER_SAME);
    /* Another claims, and is never heard of again: it gets its time, and then others ten
     * seconds more. */
    claim(&life, 9000, 2);
    assert_int_equal(breaker_due_ms(&life.breaker), life.input.now_ms + LAPSE + 10000);
    life.input.now_ms += LAPSE + 10000;
    assert_int_equal(breaker_expire(&life.breaker, &life.input), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_OPEN);
    assert_int_equal(life.breaker.level, 1);
}

static void a_probe_failure_counts_at_once_without_other_nodes(void **state)
{
    (void)state;
    struct life life = life_new();

    probe_it(&life);
    assert_int_equal(act(&life, 0,
                         (struct breaker_act){.type = ACT_PROBED,
                                              .node = 1,
                                              .epoch = life.breaker.lease.epoch,
                                              .is_alone = true}),
                     BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_OPEN);
}

static void a_ramp_holds_without_requests_and_goes_on_with_few(void **state)
{
    (void)state;
    struct life life = life_new();

    ramp_it(&life);
    assert_int_equal(step(&life, 4999, 100, 0), BREAKER_SAME);
    assert_int_equal(step(&life, 1, 19, 0), BREAKER_SAME);
    assert_int_equal(step(&life, 9999, 1, 0), BREAKER_SAME);
    assert_int_equal(step(&life, 1, 1, 1), BREAKER_SAME); /* no success */
    assert_int_equal(step(&life, 1000000, 0, 0), BREAKER_SAME);
    assert_int_equal(step(&life, 0, 2, 1), BREAKER_CHANGED);
    assert_int_equal(life.breaker.step, 1);
}

static void a_ramp_ends_by_the_same_evidence_only(void **state)
{
    (void)state;
    struct life life = life_new();

    ramp_it(&life);
    assert_int_equal(trip(&life, 1000, 1, 0), BREAKER_SAME);
    assert_int_equal(trip(&life, 1000, 2, 0), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_OPEN);
    assert_int_equal(life.breaker.level, 1);
}

/* Closed again, with two doublings behind it. */
static struct life twice_failed(void)
{
    struct life life = life_new();

    probe_it(&life);
    for (int i = 0; i < 2; i++) {
        probed(&life, false);
        claim(&life, 0, 2);
        probed(&life, false);
        assert_int_equal(claim(&life, 40000, 1), BREAKER_CHANGED);
    }
    for (int i = 0; i < 3; i++)
        probed(&life, true);
    step(&life, 5000, 20, 0);
    assert_int_equal(step(&life, 5000, 20, 0), BREAKER_CHANGED); /* kept: it has a level */
    assert_int_equal(life.breaker.state, BREAKER_CLOSED);
    assert_int_equal(life.breaker.level, 2);
    assert_int_equal(breaker_due_ms(&life.breaker), 0);
    return life;
}

static void doublings_are_forgotten_by_minutes_with_successes(void **state)
{
    (void)state;
    struct life life = twice_failed();

    trip(&life, 3600000, 2, 0); /* an hour without requests */
    assert_int_equal(life.breaker.level, 2);
    life = twice_failed();
    trip(&life, 61000, 2, 1);
    assert_int_equal(life.breaker.level, 1);
    life = twice_failed();
    trip(&life, 61000, 2, 5); /* more minutes than there were */
    assert_int_equal(life.breaker.level, 1);
    life = twice_failed();
    trip(&life, 600000, 2, 9);
    assert_int_equal(life.breaker.level, 0);
}

static void only_an_endpoint_is_drained_and_only_for_its_time(void **state)
{
    const struct breaker_rules rules = {.step_count = 1};
    const struct breaker_act drain = {.type = ACT_DRAIN, .for_ms = 5000, .rules = &rules};
    struct breaker_input input = {.key = SLICE("shop@eu"), .now_ms = 1000, .index = 7};
    struct breaker breaker = {.state = BREAKER_CLOSED};

    (void)state;
    assert_int_equal(breaker_apply(&breaker, &drain, &input), BREAKER_SAME);
    input.key = SLICE("shop/10.0.0.1:80@eu");
    assert_int_equal(breaker_apply(&breaker, &drain, &input), BREAKER_CHANGED);
    assert_true(breaker_is_drained(&breaker));
    assert_true(breaker_is_out(&breaker));
    input.now_ms = 5999;
    assert_int_equal(breaker_expire(&breaker, &input), BREAKER_SAME);
    input.now_ms = 6000;
    assert_int_equal(breaker_expire(&breaker, &input), BREAKER_CHANGED);
    assert_false(breaker_is_drained(&breaker));
    assert_int_equal(breaker.state, BREAKER_HALF_OPEN);
}

static void what_an_operator_forces_ends_by_itself(void **state)
{
    (void)state;
    struct life life = life_new();
    struct breaker_act force = {.type = ACT_FORCE,
                                .for_ms = 60000,
                                .rules = &life.rules,
                                .actor = SLICE("ann"),
                                .note = SLICE("maintenance")};

    assert_int_equal(act(&life, 0, force), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_FORCED_OPEN);
    assert_int_equal(breaker_share(&life.breaker), 0);
    assert_int_equal(trip(&life, 0, 3, 0), BREAKER_SAME);
    assert_int_equal(claim(&life, 0, 1), BREAKER_SAME);
    assert_int_equal(breaker_due_ms(&life.breaker), 160000);
    life.input.now_ms = 160000;
    assert_int_equal(breaker_expire(&life.breaker, &life.input), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_HALF_OPEN);
    assert_int_equal(claim(&life, 0, 1), BREAKER_CHANGED);

    force.is_good = true;
    assert_int_equal(act(&life, 0, force), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_FORCED_CLOSED);
    assert_int_equal(trip(&life, 0, 3, 0), BREAKER_SAME);
    life.input.now_ms = life.breaker.next_ms;
    assert_int_equal(breaker_expire(&life.breaker, &life.input), BREAKER_GONE);
}

static void what_an_operator_holds_open_is_no_finding_until_a_probe_fails(void **state)
{
    (void)state;
    for (int is_reset = 0; is_reset < 2; is_reset++) {
        struct life life = life_new();

        trip(&life, 0, 2, 0);
        assert_true(breaker_is_found_out(&life.breaker));
        act(&life, 0,
            (struct breaker_act){.type = ACT_FORCE, .for_ms = 1000, .rules = &life.rules});
        assert_false(breaker_is_found_out(&life.breaker));

        life.input.now_ms += 1000;
        if (is_reset)
            act(&life, 0, (struct breaker_act){.type = ACT_RESET});
        else
            breaker_expire(&life.breaker, &life.input);
        assert_int_equal(claim(&life, 0, 1), BREAKER_CHANGED);
        assert_true(breaker_is_out(&life.breaker));
        assert_false(breaker_is_found_out(&life.breaker));

        act(&life, 0,
            (struct breaker_act){.type = ACT_PROBED,
                                 .node = 1,
                                 .epoch = life.breaker.lease.epoch,
                                 .is_alone = true});
        assert_true(breaker_is_found_out(&life.breaker));
    }
}

static void forcing_editing_and_deleting_make_the_lease_void(void **state)
{
    (void)state;
    for (int way = 0; way < 3; way++) {
        struct life life = life_new();
        const struct breaker_act force = {
            .type = ACT_FORCE, .for_ms = 1, .rules = &life.rules};

        probe_it(&life);
        uint64_t epoch = life.breaker.lease.epoch;
        if (way == 0)
            assert_int_equal(act(&life, 0, force), BREAKER_CHANGED);
        else if (way == 1)
            assert_int_equal(breaker_edit(&life.breaker, &life.input), BREAKER_CHANGED);
        else
            assert_int_equal(breaker_delete(&life.breaker, &life.input), BREAKER_CHANGED);
        assert_true(life.breaker.lease.is_void);
        if (way == 0) {
            life.input.now_ms++;
            breaker_expire(&life.breaker, &life.input);
        }
        if (way != 2) {
            assert_int_equal(life.breaker.state, BREAKER_HALF_OPEN);
            assert_int_equal(claim(&life, 0, 2), BREAKER_SAME); /* one is still out there */
        }
        enum breaker_state before = life.breaker.state;
        assert_int_equal(probed(&life, false), way == 2 ? BREAKER_GONE : BREAKER_CHANGED);
        assert_int_equal(life.breaker.state, before);
        assert_int_equal(life.breaker.doubted, 0);
        assert_int_equal(life.breaker.lease.epoch, 0);
        assert_int_equal(
            act(&life, 0,
                (struct breaker_act){.type = ACT_PROBED, .node = 1, .epoch = epoch}),
            BREAKER_SAME);
    }
}

static void what_is_left_of_a_deleted_service_goes_with_its_probe(void **state)
{
    (void)state;
    struct life life = life_new();

    open_it(&life);
    struct life open = life;
    assert_int_equal(breaker_delete(&open.breaker, &open.input), BREAKER_GONE);
    claim(&life, 5000, 1);
    breaker_delete(&life.breaker, &life.input);
    assert_int_equal(breaker_delete(&life.breaker, &life.input), BREAKER_SAME);
    assert_int_equal(life.breaker.state, BREAKER_CLOSED);
    assert_int_equal(life.breaker.vote_count, 0);
    assert_int_equal(breaker_due_ms(&life.breaker), life.input.now_ms + LAPSE);
    life.input.now_ms += LAPSE;
    assert_int_equal(breaker_expire(&life.breaker, &life.input), BREAKER_GONE);
}

static void an_edit_makes_the_next_probe_due_every_five_seconds_at_most(void **state)
{
    (void)state;
    struct life life = life_new();

    life.rules.open_base_ms = 60000;
    open_it(&life);
    assert_int_equal(breaker_edit(&life.breaker, &life.input), BREAKER_CHANGED);
    assert_int_equal(life.breaker.next_ms, life.input.now_ms);
    claim(&life, 0, 1);
    act(&life, 0,
        (struct breaker_act){.type = ACT_PROBED,
                             .node = 1,
                             .epoch = life.breaker.lease.epoch,
                             .is_alone = true});
    assert_int_equal(life.breaker.level, 1);
    life.input.now_ms += 1000;
    assert_int_equal(breaker_edit(&life.breaker, &life.input), BREAKER_CHANGED);
    assert_int_equal(life.breaker.next_ms, life.input.now_ms + 4000);
    assert_int_equal(life.breaker.level, 1);
    assert_int_equal(breaker_edit(&life.breaker, &life.input), BREAKER_SAME);
}

static void a_reset_forgets_and_closes_nothing(void **state)
{
    (void)state;
    struct life life = twice_failed();
    const struct breaker_act reset = {.type = ACT_RESET, .actor = SLICE("ann")};

    assert_int_equal(act(&life, 0, reset), BREAKER_GONE);
    life = twice_failed();
    trip(&life, 1000, 2, 0);
    assert_int_equal(act(&life, 0, reset), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_OPEN);
    assert_int_equal(life.breaker.level, 0);
    assert_int_equal(claim(&life, 0, 1), BREAKER_CHANGED);
}

static void half_of_the_endpoints_may_be_ejected_all_may_be_down(void **state)
{
    (void)state;
    struct life life = life_new();
    struct node_vote votes[] = {
        {.node = 1, .vote = VOTE_BAD, .at_ms = 200000, .check = CHECK_FAILS},
        {.node = 2, .vote = VOTE_BAD, .at_ms = 200000, .check = CHECK_FAILS}};

    life.input.key = SLICE("shop/10.0.0.1:80@eu");
    life.input.ejected = 2;
    assert_int_equal(trip(&life, 0, 3, 0), BREAKER_SAME);
    struct life down = life;
    assert_int_equal(
        act(&down, 0,
            (struct breaker_act){
                .type = ACT_TRIP, .rules = &life.rules, .votes = votes, .vote_count = 2}),
        BREAKER_CHANGED);
    assert_int_equal(down.breaker.reason, BREAKER_BY_CHECKS);
    life.input.ejected = 1;
    assert_int_equal(trip(&life, 0, 3, 0), BREAKER_CHANGED);
    assert_int_equal(life.breaker.reason, BREAKER_BY_REQUESTS);
}

static void a_lone_dissenter_is_suspect_for_a_minute(void **state)
{
    (void)state;
    struct life life = life_new();
    const struct node_vote votes[] = {{.node = 1, .vote = VOTE_BAD, .at_ms = 100000},
                                      {.node = 2, .vote = VOTE_WELL},
                                      {.node = 3, .vote = VOTE_IDLE}};
    const struct breaker_act suspect = {
        .type = ACT_SUSPECT, .rules = &life.rules, .votes = votes, .vote_count = 3};

    assert_int_equal(act(&life, 0, suspect), BREAKER_CHANGED);
    assert_int_equal(life.breaker.state, BREAKER_CLOSED);
    assert_true(breaker_is_suspect(&life.breaker, 1, life.input.now_ms));
    assert_int_equal(act(&life, 0, suspect), BREAKER_SAME);
    assert_int_equal(breaker_due_ms(&life.breaker), life.input.now_ms + 60000);
    life.input.now_ms += 60000;
    assert_int_equal(breaker_expire(&life.breaker, &life.input), BREAKER_GONE);
}

/* Suspects node 1, opens the breaker `later_ms` after that, and returns whether node 1 is
 * still suspected. */
static bool is_suspect_after_opening(bool has_series, uint64_t later_ms)
{
    struct life life = life_new();
    const struct node_vote votes[] = {{.node = 1, .vote = VOTE_BAD, .at_ms = 100000},
                                      {.node = 2, .vote = VOTE_WELL},
                                      {.node = 3, .vote = VOTE_WELL}};
    const struct breaker_act suspect = {
        .type = ACT_SUSPECT, .rules = &life.rules, .votes = votes, .vote_count = 3};

    life.rules.has_series = has_series;
    assert_int_equal(act(&life, 0, suspect), BREAKER_CHANGED);
    assert_int_equal(trip(&life, later_ms, 2, 0), BREAKER_CHANGED);
    return breaker_is_suspect(&life.breaker, 1, life.input.now_ms);
}

static void opening_clears_the_node_that_noticed_the_outage_first(void **state)
{
    (void)state;
    assert_false(is_suspect_after_opening(true, 100));
    assert_false(is_suspect_after_opening(true, 10000));
    assert_true(is_suspect_after_opening(true, 10001)); /* it failed before the outage */
    assert_true(is_suspect_after_opening(false, 100));  /* stored format 6 */
}

static void a_breaker_that_is_switched_off_lets_go(void **state)
{
    (void)state;
    struct life life = life_new();
    const struct breaker_act changed = {.type = ACT_RULES, .rules = &life.rules};

    open_it(&life);
    assert_int_equal(act(&life, 0, changed), BREAKER_SAME);
    life.rules.probes = 5;
    assert_int_equal(act(&life, 0, changed), BREAKER_CHANGED);
    assert_int_equal(life.breaker.rules.probes, 5);
    assert_int_equal(life.breaker.state, BREAKER_OPEN);
    life.rules.is_enabled = false;
    assert_int_equal(act(&life, 0, changed), BREAKER_GONE);
}

static void records_and_acts_survive_the_log(void **state)
{
    (void)state;
    struct life life = life_new();
    struct breaker back;
    struct buffer out;

    buffer_init(&out, 0);
    probe_it(&life);
    probed(&life, false);
    claim(&life, 0, 2);
    probed(&life, true);
    memcpy(life.breaker.note, "why", 4);
    breaker_pack(&out, &life.breaker);
    assert_true(breaker_unpack(buffer_slice(&out), &back));
    struct buffer again;
    buffer_init(&again, 0);
    breaker_pack(&again, &back);
    assert_true(slice_equal(buffer_slice(&out), buffer_slice(&again)));
    assert_string_equal(back.note, "why");
    assert_int_equal(back.suspect_count, 1);
    for (size_t size = 0; size < out.size; size++)
        assert_false(breaker_unpack(slice_of(out.data, size), &back));

    const struct node_vote votes[] = {{.node = 1, .vote = VOTE_BAD}, {.node = 2}};
    const struct breaker_act given = {.type = ACT_TRIP,
                                      .key = KEY,
                                      .basis = 7,
                                      .rules = &life.rules,
                                      .votes = votes,
                                      .vote_count = 2};
    struct breaker_act taken;
    struct breaker_rules rules;
    struct node_vote space[VOTES_MAX];
    struct unpack_reader in;
    buffer_reset(&out);
    breaker_act_pack(&out, &given);
    unpack_reader_init(&in, buffer_slice(&out));
    assert_true(breaker_act_unpack(&in, &taken, &rules, space));
    assert_int_equal(in.rest.size, 0);
    assert_true(slice_equal(taken.key, KEY));
    assert_int_equal(taken.basis, 7);
    assert_int_equal(taken.vote_count, 2);
    assert_true(rules_equal(taken.rules, &life.rules));
    buffer_deinit(&again);
    buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_opens_on_evidence_probes_ramps_and_is_forgotten),
        cmocka_unit_test(without_evidence_nothing_opens),
        cmocka_unit_test(evidence_thought_out_against_a_past_state_changes_nothing),
        cmocka_unit_test(a_claim_is_granted_once_due_and_to_one_node_at_a_time),
        cmocka_unit_test(a_success_grants_the_next_probe_to_the_same_node),
        cmocka_unit_test(a_failure_stands_once_another_node_fails_too),
        cmocka_unit_test(a_node_that_alone_fails_a_probe_is_suspect_for_a_minute),
        cmocka_unit_test(an_unconfirmed_probe_failure_counts_after_ten_seconds),
        cmocka_unit_test(a_probe_failure_counts_at_once_without_other_nodes),
        cmocka_unit_test(a_ramp_holds_without_requests_and_goes_on_with_few),
        cmocka_unit_test(a_ramp_ends_by_the_same_evidence_only),
        cmocka_unit_test(doublings_are_forgotten_by_minutes_with_successes),
        cmocka_unit_test(only_an_endpoint_is_drained_and_only_for_its_time),
        cmocka_unit_test(what_an_operator_forces_ends_by_itself),
        cmocka_unit_test(what_an_operator_holds_open_is_no_finding_until_a_probe_fails),
        cmocka_unit_test(forcing_editing_and_deleting_make_the_lease_void),
        cmocka_unit_test(what_is_left_of_a_deleted_service_goes_with_its_probe),
        cmocka_unit_test(an_edit_makes_the_next_probe_due_every_five_seconds_at_most),
        cmocka_unit_test(a_reset_forgets_and_closes_nothing),
        cmocka_unit_test(half_of_the_endpoints_may_be_ejected_all_may_be_down),
        cmocka_unit_test(a_lone_dissenter_is_suspect_for_a_minute),
        cmocka_unit_test(opening_clears_the_node_that_noticed_the_outage_first),
        cmocka_unit_test(a_breaker_that_is_switched_off_lets_go),
        cmocka_unit_test(records_and_acts_survive_the_log),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
