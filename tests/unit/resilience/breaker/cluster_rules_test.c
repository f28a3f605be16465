/* How Cluster.verdicts controls what a node reports, which reports count, and how many
 * decisions are made. */
#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/egress_breaker.h"
#include "resilience/breaker/vote_tally.h"
#include "tests/unit/resilience/observer_fixture.h"
#include "tests/unit/spec.h"

#define ONE  "shop/10.0.0.1:80"
#define KEYS 2000

static const struct cluster_verdicts *verdicts_of(const char *fields)
{
    char text[128];

    snprintf(text, sizeof text, "verdicts: {%s}", fields);
    const struct cluster_spec *cluster = spec_from(&cluster_schema, text);
    return &cluster->verdicts;
}

/* Of a Service that says nothing itself. */
static struct breaker_rules rules_of(const char *fields)
{
    struct breaker_rules rules;

    rules_of_service(&rules, schema_usual(&service_schema), verdicts_of(fields), 1, 1);
    return rules;
}

/* Of two nodes one says bad now, and the other did so a while ago. */
static bool opens(const char *fields, uint64_t age_ms, enum vote_check check)
{
    const struct breaker_rules rules = rules_of(fields);
    const struct tally_region region = {.nodes = 2, .now_ms = 100000};
    const struct node_vote votes[] = {
        {.node = 1, .vote = VOTE_BAD, .at_ms = region.now_ms},
        {.node = 2, .vote = VOTE_BAD, .at_ms = region.now_ms - age_ms, .check = check}};

    return tally_votes(votes, 2, &rules, &region).is_open;
}

static void a_vote_counts_for_as_long_as_evidence_does(void **state)
{
    (void)state;
    assert_true(opens("evidence: 30s", 30000, CHECK_FAILS));
    assert_false(opens("evidence: 30s", 30001, CHECK_FAILS));
}

static void a_vote_older_than_confirm_needs_a_check_that_fails(void **state)
{
    (void)state;
    assert_true(opens("confirm: 6s", 6000, CHECK_WELL));
    assert_false(opens("confirm: 6s", 6001, CHECK_WELL));
    assert_true(opens("confirm: 6s", 6001, CHECK_FAILS));
}

static void a_node_keeps_calls_away_for_as_long_as_the_local_eject_lasts(void **state)
{
    struct cast *c = *state;

    c->rules = rules_of("overlay: 3s");
    fails(c, ONE);
    turns(c, 59);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
    turns(c, 3);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
}

static void without_an_local_eject_a_node_votes_and_calls_go_on(void **state)
{
    struct cast *c = *state;

    c->rules = rules_of("overlay: 0s");
    fails(c, ONE);
    turn(c);
    assert_non_null(told(c, MESSAGE_VOTE, "shop@eu"));
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_BAD);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
    calls(c, ONE, 20, 0, 11);
    turn(c);
    assert_non_null(told(c, MESSAGE_VOTE, "shop@eu"));
    assert_int_equal(told(c, MESSAGE_VOTE, "shop@eu")->vote.vote, VOTE_WELL);
}

static void one_client_weighs_no_more_than_its_share(void **state)
{
    struct cast *c = *state;

    /* Beside 5 failures of another it counts for 20, and so 25 of 55 have failed. */
    c->rules = rules_of("clientShare: 80%");
    c->rules.ratio = 5000;
    c->rules.trip.has_default_ratio = false;
    calls(c, ONE, 30, 0, 11);
    errors(c, ONE, 1000, 12);
    errors(c, ONE, 5, 13);
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, GW_SHARE_ALL);
    errors(c, ONE, 1, 13); /* 30 of 60 */
    turn(c);
    assert_int_equal(tag_of(c, "shop")->word.share, 0);
}

static void the_way_is_blamed_above_the_share_of_services_that_is_set(void **state)
{
    struct breaker_rules rules;

    (void)state;
    egress_breaker_rules(&rules, verdicts_of("regionPath: 60%"), 20, 1);
    assert_false(egress_breaker_is_bad(&rules, 12, 20));
    assert_true(egress_breaker_is_bad(&rules, 13, 20));
    assert_false(egress_breaker_is_bad(&rules, 4, 4));
}

static void votes_go_no_faster_than_the_node_may(void **state)
{
    struct cast *c = *state;
    unsigned batches = 0;

    c->rules.endpoints = 2;
    observer_set_rate(c->observer, verdicts_of("nodeRate: 2/1s")->node_rate);
    /* News in each turn; the burst goes in the first half. */
    for (unsigned i = 0; i < 400; i++) {
        observer_checked(c->observer, SLICE(ONE), i % 2 == 0 ? CHECK_FAILS : CHECK_WELL,
                         &c->time);
        turn(c);
        batches += i >= 200 && c->item_count > 0;
    }
    assert_in_range(batches, 19, 21);
}

static bool give_rules(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    (void)key;
    *ret_rules = *(const struct breaker_rules *)owner;
    return true;
}

/* Very many Services fail at once: how many acts the leader proposes within so long, asked
 * whenever it wants to be. */
static size_t decided_within(const char *fields, uint64_t for_ms)
{
    static struct arbiter_work work;
    const struct cluster_verdicts *verdicts = verdicts_of(fields);
    struct breaker_rules rules = rules_of("evidence: 5m, confirm: 5m");
    struct arbiter *arbiter =
        arbiter_new(&(struct arbiter_options){.rules = give_rules, .owner = &rules});
    const uint64_t begin_ms = 100000;
    size_t count = 0;
    char key[32];

    assert_non_null(arbiter);
    arbiter_set_rate(arbiter, verdicts->rate, (uint64_t)verdicts->burst);
    arbiter_lead(arbiter, begin_ms - 60000);
    arbiter_nodes(arbiter, &(struct arbiter_node){1, SLICE("eu"), true}, 1);
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "s%d@eu", i);
        arbiter_receive(arbiter,
                        &(struct message_item){
                            .type = MESSAGE_VOTE,
                            .key = slice_from_string(key),
                            .vote = {.node = 1, .vote = VOTE_BAD, .at_ms = begin_ms}},
                        begin_ms);
    }
    for (uint64_t now_ms = begin_ms; now_ms <= begin_ms + for_ms;
         now_ms = arbiter_next_ms(arbiter, now_ms)) {
        arbiter_take(arbiter, now_ms, &work);
        count += work.act_count;
        arbiter_settle(arbiter, now_ms);
    }
    arbiter_free(arbiter);
    return count;
}

static void no_more_than_a_burst_is_decided_at_once(void **state)
{
    (void)state;
    assert_int_equal(decided_within("burst: 150", 0), 150);
}

static void after_the_burst_verdicts_come_at_their_rate(void **state)
{
    (void)state;
    assert_int_equal(decided_within("burst: 10, rate: 50/1s", 2000), 10 + 100);
    assert_in_range(decided_within("burst: 10, rate: 600/1s", 2000), 10 + 1199, 10 + 1200);
    assert_int_equal(decided_within("burst: 10, rate: 90/1m", 60000), 10 + 90);
    assert_int_equal(decided_within("burst: 10, rate: 6/1m", 60000), 10 + 6);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, cast_open, cast_close)
    const struct CMUnitTest tests[] = {
        TEST(a_vote_counts_for_as_long_as_evidence_does),
        TEST(a_vote_older_than_confirm_needs_a_check_that_fails),
        TEST(a_node_keeps_calls_away_for_as_long_as_the_local_eject_lasts),
        TEST(without_an_local_eject_a_node_votes_and_calls_go_on),
        TEST(one_client_weighs_no_more_than_its_share),
        TEST(the_way_is_blamed_above_the_share_of_services_that_is_set),
        TEST(votes_go_no_faster_than_the_node_may),
        TEST(no_more_than_a_burst_is_decided_at_once),
        TEST(after_the_burst_verdicts_come_at_their_rate),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
