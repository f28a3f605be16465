/* How one node's observer combines its own request outcomes with the cluster's verdicts. */
#include "tests/unit/resilience/observer_fixture.h"

#include "resilience/breaker/observer_internal.h"

#include <malloc.h>

#define ONE "shop/10.0.0.1:80"
#define TWO "shop/10.0.0.2:80"

static void a_service_that_fails_is_kept_off_and_voted_bad_at_once(void **state)
{
    struct cast *c = *state;

    fails(c, ONE);
    turn(c);
    const struct message_item *vote = told(c, MESSAGE_VOTE, "shop@eu");
    assert_non_null(vote);
    assert_int_equal(vote->vote.vote, VOTE_BAD);
    assert_int_equal(vote->vote.node, NODE);
    assert_int_equal(vote->vote.failures, 10);
    assert_int_equal(vote->vote.at_ms, c->time.log_ms - 50);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
    assert_int_equal(tag_of(c, "shop")->word.by, OBSERVER_BY_NODE);
    /* The only endpoint is not ejected besides. */
    assert_int_equal(tag_of(c, ONE)->word.share, GW_SHARE_ALL);
    assert_int_equal(told(c, MESSAGE_VOTE, ONE "@eu")->vote.vote, VOTE_WELL);
}

static void of_two_endpoints_the_failing_one_is_ejected_and_the_service_stays(void **state)
{
    struct cast *c = *state;

    c->rules.endpoints = 2;
    calls(c, TWO, 10, 0, 11);
    fails(c, ONE);
    turn(c);
    assert_int_equal(tag_of(c, ONE)->word.share, 0);
    assert_int_equal(told(c, MESSAGE_VOTE, ONE "@eu")->vote.vote, VOTE_BAD);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_WELL);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
    /* The second is too many for ejection: then it is the Service that fails. */
    fails(c, TWO);
    fails(c, TWO);
    turn(c);
    assert_int_equal(tag_of(c, TWO)->word.share, GW_SHARE_ALL);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_BAD);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
}

static void a_bad_vote_is_repeated_and_a_good_one_is_not(void **state)
{
    struct cast *c = *state;
    unsigned bad = 0, well = 0;

    fails(c, ONE);
    for (unsigned i = 0; i < 180; i++) {
        calls(c, "other/10.0.0.9:80", 1, 0, 11);
        turn(c);
        bad += told(c, MESSAGE_VOTE, "shop@eu") != NULL;
        well += told(c, MESSAGE_VOTE, "other@eu") != NULL;
    }
    assert_int_equal(bad, 2);
    assert_int_equal(well, 1);
}

static void a_trial_a_second_ends_it_after_three_successes(void **state)
{
    struct cast *c = *state;
    struct tag *shop = tag_of(c, "shop");

    fails(c, ONE);
    turn(c);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(shop->word.share, 0);
        shop->probe.number = 0;
        shop->asked_ms = c->time.now_ms;
        for (unsigned t = 0; t < 21 && shop->probe.number == 0; t++) {
            shop->asked_ms = c->time.now_ms;
            turn(c);
        }
        assert_int_not_equal(shop->probe.number, 0);
        assert_int_equal(shop->probe.check_ms, 0); /* a request, or nothing */
        observer_probed(c->observer, SLICE("shop"), shop->probe.number, OBSERVER_GOOD, 11,
                        &c->time);
        turn(c);
        if (i == 0)
            assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_WELL);
    }
    assert_int_equal(shop->word.share, GW_SHARE_ALL);
}

static void the_client_that_failed_the_last_trial_does_not_get_the_next(void **state)
{
    struct cast *c = *state;
    struct tag *shop = tag_of(c, "shop");

    fails(c, ONE);
    turn(c);
    for (unsigned i = 0; i < 2; i++) {
        shop->probe.number = 0;
        for (unsigned t = 0; t < 21 && shop->probe.number == 0; t++) {
            shop->asked_ms = c->time.now_ms;
            turn(c);
        }
        assert_int_equal(shop->probe.barred, i == 0 ? 0 : 12);
        observer_probed(c->observer, SLICE("shop"), shop->probe.number, OBSERVER_BAD, 12,
                        &c->time);
    }
}

static void a_verdict_takes_the_place_of_the_local_eject(void **state)
{
    struct cast *c = *state;
    struct breaker open = {.state = BREAKER_OPEN,
                           .index = 42,
                           .next_ms = c->time.log_ms + 5000,
                           .rules = c->rules};

    fails(c, ONE);
    turn(c);
    record(c, "shop@eu", &open);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.by, OBSERVER_BY_CLUSTER);
    assert_int_equal(tag_of(c, "shop")->word.verdict, 42);
    assert_in_range(tag_of(c, "shop")->word.next_ms, c->time.now_ms + 4900,
                    c->time.now_ms + 5000);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_IDLE);
    record(c, "shop@us", NULL); /* another region's is none of its business */
    record(c, "shop@eu", NULL);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
}

static void what_failed_before_the_ramp_is_no_evidence_against_it(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = {.state = BREAKER_OPEN, .index = 42, .rules = c->rules};

    fails(c, ONE);
    fails(c, ONE);
    turn(c);
    record(c, "shop@eu", &breaker);
    wait(c, 5000);
    turn(c);
    breaker.state = BREAKER_RECOVERING;
    record(c, "shop@eu", &breaker);
    turn(c);
    calls(c, ONE, 3, 0, 11);
    calls(c, ONE, 0, 1, 12);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_WELL);
}

static void one_client_is_not_the_only_one_because_a_state_is_new(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = {.state = BREAKER_RECOVERING, .index = 42, .rules = c->rules};

    c->rules.endpoints = 2;
    record(c, ONE "@eu", &breaker);
    record(c, "shop@eu", &breaker);
    calls(c, ONE, 5, 0, 11);
    turn(c);
    record(c, ONE "@eu", NULL);
    record(c, "shop@eu", NULL);
    errors(c, ONE, 5, 12);
    turn(c);
    assert_int_equal(tag_of(c, ONE)->word.share, GW_SHARE_ALL);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
}

static void successes_count_against_doublings_from_when_it_closed(void **state)
{
    struct cast *c = *state;
    struct breaker closed = {
        .state = BREAKER_CLOSED, .index = 42, .level = 2, .rules = c->rules};

    /* This node has just started. */
    record(c, "shop@eu", &closed);
    calls(c, ONE, 1, 0, 11);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.decays, 0);
    wait(c, 60000);
    calls(c, ONE, 1, 0, 11);
    turn(c);
    fails(c, ONE);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.decays, 1);
    /* While it heard nothing, it opened and closed. */
    closed.index = 99;
    record(c, "shop@eu", &closed);
    fails(c, ONE);
    fails(c, ONE);
    observer_asked(c->observer, SLICE("shop@eu"), &c->time);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.decays, 0);
}

/* ---- leases ---- */

static const struct message_item *claims(struct cast *c)
{
    for (unsigned i = 0; i < 200; i++) {
        turn(c);
        if (told(c, MESSAGE_CLAIM, "shop@eu") != NULL)
            return told(c, MESSAGE_CLAIM, "shop@eu");
    }
    return NULL;
}

static struct breaker opened(const struct cast *c)
{
    return (struct breaker){.state = BREAKER_OPEN,
                            .index = 42,
                            .next_ms = c->time.log_ms + 5000,
                            .rules = c->rules};
}

static void grant(struct cast *c, struct breaker *breaker, uint64_t number, uint64_t epoch)
{
    breaker->state = BREAKER_HALF_OPEN;
    breaker->lease = (struct breaker_lease){
        .epoch = epoch, .node = NODE, .claim = number, .until_ms = c->time.log_ms + 20000};
    record(c, "shop@eu", breaker);
}

static void a_probe_is_claimed_when_it_is_due_and_goes_when_granted(void **state)
{
    struct cast *c = *state;
    struct tag *shop = tag_of(c, "shop");
    struct breaker breaker = opened(c);
    uint64_t due_ms = breaker.next_ms;

    record(c, "shop@eu", &breaker);
    const struct message_item *claim = claims(c);
    assert_non_null(claim);
    assert_in_range(c->time.log_ms, due_ms, due_ms + 50);
    assert_int_equal(claim->timeout_ms, 500); /* no request came: a check */
    assert_int_equal(shop->probe.number, 0);
    grant(c, &breaker, claim->number, 50);
    assert_int_not_equal(shop->probe.number, 0);
    assert_int_equal(shop->probe.call_ms, 0);
    assert_true(shop->probe.check_ms <= c->time.now_ms + BREAKER_SLACK_MS);

    observer_probed(c->observer, SLICE("shop"), shop->probe.number, OBSERVER_GOOD, 0,
                    &c->time);
    turn(c);
    const struct message_item *result = told(c, MESSAGE_PROBED, "shop@eu");
    assert_non_null(result);
    assert_int_equal(result->epoch, 50);
    assert_true(result->is_good);
    /* The next claim went with it: a grant of that is good, and once only. */
    uint64_t last = shop->probe.number, next = result->number;
    grant(c, &breaker, next, 51);
    assert_int_not_equal(shop->probe.number, last);
    last = shop->probe.number;
    grant(c, &breaker, next, 51);
    assert_int_equal(shop->probe.number, last);
}

static void a_waiting_request_is_the_better_probe(void **state)
{
    struct cast *c = *state;
    struct tag *shop = tag_of(c, "shop");
    struct breaker breaker = opened(c);

    breaker.next_ms = c->time.log_ms;
    record(c, "shop@eu", &breaker);
    shop->asked_ms = c->time.now_ms;
    const struct message_item *claim = claims(c);
    assert_int_equal(claim->timeout_ms, 15000);
    grant(c, &breaker, claim->number, 50);
    assert_int_equal(shop->probe.call_ms, c->time.now_ms + 500);
    assert_true(shop->probe.check_ms > shop->probe.call_ms); /* if no request takes it */
}

static void a_grant_that_comes_late_is_declined(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    record(c, "shop@eu", &breaker);
    uint64_t number = claims(c)->number;
    c->time.boot_ms += BREAKER_SLACK_MS + 1; /* the machine slept: only this clock jumps */
    grant(c, &breaker, number, 50);
    assert_int_equal(tag_of(c, "shop")->probe.number, 0);
    assert_int_equal(observer_counters(c->observer).declined, 1);
    grant(c, &breaker, 12345, 51); /* of a life before */
    assert_int_equal(tag_of(c, "shop")->probe.number, 0);
}

static void an_idle_service_without_checks_is_left_open(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    c->service.check = OBSERVER_CHECK_NONE;
    record(c, "shop@eu", &breaker);
    assert_null(claims(c));
    tag_of(c, "shop")->asked_ms = c->time.now_ms;
    assert_non_null(claims(c));
}

static void a_probe_without_an_answer_has_failed(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    record(c, "shop@eu", &breaker);
    grant(c, &breaker, claims(c)->number, 50);
    for (unsigned i = 0; i < 60 && told(c, MESSAGE_PROBED, "shop@eu") == NULL; i++)
        turn(c);
    assert_false(told(c, MESSAGE_PROBED, "shop@eu")->is_good);
    assert_int_equal(told(c, MESSAGE_PROBED, "shop@eu")->number, 0);
}

static void a_new_leader_hears_everything_again(void **state)
{
    struct cast *c = *state;

    fails(c, ONE);
    turn(c);
    turn(c);
    assert_int_equal(c->item_count, 0);
    observer_led(c->observer, 2, 2, &c->time);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_BAD);
}

static void a_ramp_is_told_as_it_gets_on_and_lets_one_call_a_second_through(void **state)
{
    struct cast *c = *state;
    struct tag *shop = tag_of(c, "shop");
    struct breaker breaker = {
        .state = BREAKER_RECOVERING, .index = 60, .step = 1, .rules = c->rules};
    const struct message_item *step = NULL;

    record(c, "shop@eu", &breaker);
    turn(c);
    assert_int_equal(shop->word.share, 2500);
    for (unsigned i = 0; i < 110 && step == NULL; i++) {
        calls(c, ONE, 1, 0, 11);
        turn(c);
        step = told(c, MESSAGE_STEP, "shop@eu");
    }
    assert_non_null(step);
    assert_int_equal(step->epoch, 60);
    assert_int_equal(step->step, 1);
    assert_in_range(step->vote.requests, 99, 101);
    shop->probe.number = 0;
    shop->asked_ms = c->time.now_ms;
    turn(c);
    assert_int_not_equal(shop->probe.number, 0);
}

/* ---- checks ---- */

static void a_check_that_fell_is_a_vote_until_it_rises(void **state)
{
    struct cast *c = *state;

    c->rules.endpoints = 2;
    observer_checked(c->observer, SLICE(ONE), CHECK_FAILS, &c->time);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, ONE "@eu")->vote.vote, VOTE_BAD);
    assert_int_equal(told(c, MESSAGE_VOTE, ONE "@eu")->vote.check, CHECK_FAILS);
    assert_int_equal(tag_of(c, ONE)->word.share, 0);
    assert_true(
        observer_may_check(c->observer, SLICE(ONE))); /* the cluster has not decided */
    observer_checked(c->observer, SLICE(ONE), CHECK_WELL, &c->time);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, ONE "@eu")->vote.vote, VOTE_IDLE);
    assert_int_equal(tag_of(c, ONE)->word.share, GW_SHARE_ALL);
}

static void what_is_out_is_checked_by_leased_probes_alone(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    assert_true(observer_may_check(c->observer, SLICE(ONE)));
    record(c, "shop@eu", &breaker);
    assert_false(observer_may_check(c->observer, SLICE(ONE)));
    assert_true(observer_may_check(c->observer, SLICE("other/10.0.0.9:80")));
}

static void a_node_asked_to_check_probes_and_votes(void **state)
{
    struct cast *c = *state;

    observer_asked(c->observer, SLICE("shop@eu"), &c->time);
    assert_int_not_equal(tag_of(c, "shop")->probe.check_ms, 0);
    observer_probed(c->observer, SLICE("shop"), tag_of(c, "shop")->probe.number,
                    OBSERVER_BAD, 0, &c->time);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_BAD);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.check, CHECK_FAILS);
}

static void too_few_endpoints_are_a_panic(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    c->rules.endpoints = 3;
    record(c, ONE "@eu", &breaker);
    turn(c);
    assert_false(tag_of(c, "shop")->word.is_panic);
    record(c, TWO "@eu", &breaker);
    turn(c);
    assert_true(tag_of(c, "shop")->word.is_panic);
    record(c, ONE "@eu", NULL);
    turn(c);
    assert_false(tag_of(c, "shop")->word.is_panic);
}

static void panic_counts_only_the_endpoints_of_the_region(void **state)
{
    static const char *const remote[] = {"shop/10.1.0.1:80@eu", "shop/10.1.0.2:80@eu",
                                         "shop/10.1.0.3:80@eu", "shop/10.1.0.4:80@eu"};
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    c->rules.endpoints = 7;
    c->service.remote_count = 4;
    c->service.is_remote = true;
    for (size_t i = 0; i < 4; i++)
        record(c, remote[i], &breaker);
    turn(c);
    assert_false(tag_of(c, "shop")->word.is_panic); /* 4 of 7 are out, none of them here */
    for (size_t i = 0; i < 4; i++)
        record(c, remote[i], NULL);
    c->service.is_remote = false;
    record(c, ONE "@eu", &breaker);
    record(c, TWO "@eu", &breaker);
    turn(c);
    assert_true(tag_of(c, "shop")->word.is_panic); /* 2 of 7, but 2 of the 3 here */
}

static void in_panic_mode_endpoint_failures_count_for_the_service(void **state)
{
    struct cast *c = *state;
    struct breaker breaker = opened(c);

    record(c, ONE "@eu", &breaker); /* by checks: the only endpoint */
    turn(c);
    assert_true(tag_of(c, "shop")->word.is_panic);
    fails(c, ONE);
    turn(c);
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_BAD);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
}

/* ---- alone ---- */

static void without_a_leader_a_node_goes_by_itself_after_three_seconds(void **state)
{
    struct cast *c = *state;
    struct tag *shop = tag_of(c, "shop");
    struct breaker breaker = opened(c);

    record(c, "shop@eu", &breaker);
    observer_led(c->observer, 0, 3, &c->time);
    turns(c, 59);
    assert_int_equal(shop->word.by, OBSERVER_BY_CLUSTER);
    turn(c);
    assert_int_equal(shop->word.by, OBSERVER_BY_NODE);
    assert_int_equal(shop->word.share, 0);
    for (unsigned probes = 0; probes < 3; probes++) {
        shop->probe.number = 0;
        for (unsigned i = 0; i < 210 && shop->probe.number == 0; i++)
            turn(c);
        assert_int_equal(c->item_count, 0);
        observer_probed(c->observer, SLICE("shop"), shop->probe.number, OBSERVER_GOOD, 0,
                        &c->time);
    }
    turn(c);
    assert_int_equal(shop->word.share, 1000);
    /* Back among the others the verdict goes again, and what was seen alone is forgotten.
     */
    fails(c, ONE);
    observer_led(c->observer, 1, 4, &c->time);
    turn(c);
    assert_int_equal(shop->word.share, 0);
    assert_int_equal(shop->word.by, OBSERVER_BY_CLUSTER);
    assert_null(told(c, MESSAGE_VOTE, "shop@eu"));
}

static void a_breaker_of_scope_node_is_always_alone(void **state)
{
    struct cast *c = *state;

    c->rules.is_shared = false;
    fails(c, ONE);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
    assert_int_equal(tag_of(c, "shop")->word.next_ms, c->time.now_ms + 5000);
    assert_int_equal(c->item_count, 0);
}

/* ---- keys come and go ---- */

static void hold(struct cast *c, const char *key, enum breaker_reason reason)
{
    record(c, key,
           &(struct breaker){.state = BREAKER_FORCED_OPEN,
                             .reason = reason,
                             .index = 9,
                             .next_ms = c->time.log_ms + 10000,
                             .rules = c->rules});
    turn(c);
}

static void workers_hear_of_a_drain_and_of_its_end(void **state)
{
    struct cast *c = *state;

    hold(c, ONE "@eu", BREAKER_BY_DRAIN);
    assert_true(tag_of(c, ONE)->word.is_drained);
    hold(c, ONE "@eu", BREAKER_BY_OPERATOR);
    assert_false(tag_of(c, ONE)->word.is_drained);
    assert_int_equal(tag_of(c, ONE)->word.share, 0);
    hold(c, ONE "@eu", BREAKER_BY_DRAIN);
    snprintf(c->gone, sizeof c->gone, ONE);
    observer_configured(c->observer);
    assert_false(tag_of(c, ONE)->word.is_drained);
}

static void without_a_leader_a_drain_holds_to_its_end(void **state)
{
    struct cast *c = *state;

    hold(c, ONE "@eu", BREAKER_BY_DRAIN);
    observer_led(c->observer, 0, 1, &c->time);
    turns(c, 190);
    assert_int_equal(tag_of(c, ONE)->word.by, OBSERVER_BY_NODE);
    assert_true(tag_of(c, ONE)->word.is_drained);
    turns(c, 20);
    assert_false(tag_of(c, ONE)->word.is_drained);
}

static void what_fails_at_a_drained_endpoint_says_nothing_of_its_service(void **state)
{
    struct cast *c = *state;

    hold(c, ONE "@eu", BREAKER_BY_DRAIN);
    fails(c, ONE);
    turn(c);
    assert_null(told(c, MESSAGE_VOTE, "shop@eu"));
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
}

static void a_drained_endpoint_is_not_the_better_half(void **state)
{
    struct cast *c = *state;

    c->rules.endpoints = 2;
    hold(c, ONE "@eu", BREAKER_BY_DRAIN);
    hold(c, TWO "@eu", BREAKER_BY_OPERATOR);
    fails(c, TWO); /* called in the panic */
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
}

static void a_quiet_key_is_forgotten(void **state)
{
    struct cast *c = *state;

    calls(c, ONE, 1, 0, 11);
    turn(c);
    assert_int_equal(observer_count(c->observer), 2);
    turns(c, 210);
    assert_int_equal(observer_count(c->observer), 0);
}

static void a_service_that_is_deleted_lets_go(void **state)
{
    struct cast *c = *state;

    fails(c, ONE);
    calls(c, "other/10.0.0.9:80", 1, 0, 11);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
    snprintf(c->gone, sizeof c->gone, "shop");
    observer_configured(c->observer);
    assert_int_equal(observer_count(c->observer), 2);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
    assert_int_equal(tag_of(c, "shop")->refs, 0);
}

static void a_change_revisits_only_the_keys_of_its_service(void **state)
{
    struct cast *c = *state;

    fails(c, ONE);
    turn(c);
    snprintf(c->gone, sizeof c->gone, ONE);
    observer_service_configured(c->observer, SLICE("other"));
    observer_routes_configured(c->observer);
    assert_int_equal(tag_of(c, ONE)->refs, 1);
    observer_service_configured(c->observer, SLICE("shop"));
    assert_int_equal(tag_of(c, ONE)->refs, 0);
}

static void keys_go_in_an_order_that_all_nodes_share(void **state)
{
    struct cast *c = *state;
    uint64_t last = 0;
    char name[64];

    for (unsigned i = 0; i < 15; i++) {
        snprintf(name, sizeof name, "s%u@eu", i);
        observer_asked(c->observer, slice_from_string(name), &c->time);
    }
    turn(c);
    assert_int_equal(c->item_count, 15);
    for (size_t i = 0; i < c->item_count; i++) {
        assert_true(message_order(c->items[i].key) > last);
        last = message_order(c->items[i].key);
    }
}

static void a_past_outage_does_not_confirm_the_errors_of_one_client(void **state)
{
    struct cast *c = *state;

    calls(c, "shop/a:80", 20, 0, 11);
    calls(c, "shop/a:80", 0, 15, 12);
    turn(c);
    calls(c, "shop/a:80", 1, 0, 11);
    turn(c);
    errors(c, "shop/a:80", 10, 13);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
    errors(c, "shop/a:80", 1, 14);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
}

static void one_client_does_not_complete_an_old_run_of_connection_failures(void **state)
{
    struct cast *c = *state;

    calls(c, "shop/a:80", 0, 4, 12);
    turns(c, 20);
    errors(c, "shop/a:80", 3, 13);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
    calls(c, "shop/a:80", 0, 1, 12);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
}

static void a_record_is_kept_with_room_for_only_its_votes(void **state)
{
    static const size_t counts[] = {2, VOTES_MAX, 0};
    struct cast *c = *state;
    struct breaker open = {
        .state = BREAKER_OPEN, .index = 5, .rules = c->rules, .note = "note"};

    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        open.vote_count = counts[i];
        for (size_t k = 0; k < counts[i]; k++)
            open.votes[k].node = k + 1;
        record(c, "shop@eu", &open);
        struct breaker *kept = observed_find(c->observer, SLICE("shop"))->record;
        assert_int_equal(malloc_usable_size(kept) >= sizeof open, counts[i] == VOTES_MAX);
        assert_string_equal(kept->note, "note");
        assert_int_equal(kept->vote_count, counts[i]);
        for (size_t k = 0; k < counts[i]; k++)
            assert_int_equal(kept->votes[k].node, k + 1);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, cast_open, cast_close)
    const struct CMUnitTest tests[] = {
        TEST(one_client_does_not_complete_an_old_run_of_connection_failures),
        TEST(a_past_outage_does_not_confirm_the_errors_of_one_client),
        TEST(a_service_that_fails_is_kept_off_and_voted_bad_at_once),
        TEST(of_two_endpoints_the_failing_one_is_ejected_and_the_service_stays),
        TEST(a_bad_vote_is_repeated_and_a_good_one_is_not),
        TEST(a_trial_a_second_ends_it_after_three_successes),
        TEST(the_client_that_failed_the_last_trial_does_not_get_the_next),
        TEST(a_verdict_takes_the_place_of_the_local_eject),
        TEST(what_failed_before_the_ramp_is_no_evidence_against_it),
        TEST(one_client_is_not_the_only_one_because_a_state_is_new),
        TEST(successes_count_against_doublings_from_when_it_closed),
        TEST(a_probe_is_claimed_when_it_is_due_and_goes_when_granted),
        TEST(a_waiting_request_is_the_better_probe),
        TEST(a_grant_that_comes_late_is_declined),
        TEST(an_idle_service_without_checks_is_left_open),
        TEST(a_probe_without_an_answer_has_failed),
        TEST(a_new_leader_hears_everything_again),
        TEST(a_ramp_is_told_as_it_gets_on_and_lets_one_call_a_second_through),
        TEST(a_check_that_fell_is_a_vote_until_it_rises),
        TEST(what_is_out_is_checked_by_leased_probes_alone),
        TEST(a_node_asked_to_check_probes_and_votes),
        TEST(too_few_endpoints_are_a_panic),
        TEST(panic_counts_only_the_endpoints_of_the_region),
        TEST(in_panic_mode_endpoint_failures_count_for_the_service),
        TEST(without_a_leader_a_node_goes_by_itself_after_three_seconds),
        TEST(a_breaker_of_scope_node_is_always_alone),
        TEST(workers_hear_of_a_drain_and_of_its_end),
        TEST(without_a_leader_a_drain_holds_to_its_end),
        TEST(what_fails_at_a_drained_endpoint_says_nothing_of_its_service),
        TEST(a_drained_endpoint_is_not_the_better_half),
        TEST(a_record_is_kept_with_room_for_only_its_votes),
        TEST(a_quiet_key_is_forgotten),
        TEST(a_service_that_is_deleted_lets_go),
        TEST(a_change_revisits_only_the_keys_of_its_service),
        TEST(keys_go_in_an_order_that_all_nodes_share),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
