/* Vote tallies: when enough nodes agree. */
#include "resilience/breaker/vote_tally.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NOW 100000u

static const struct breaker_rules rules = {.evidence_ms = 10000, .confirm_ms = 2000};

static struct node_vote vote(uint64_t node, enum vote word, uint64_t age_ms)
{
    return (struct node_vote){.node = node, .vote = word, .at_ms = NOW - age_ms};
}

static struct tally tally(unsigned nodes, const struct node_vote *votes, size_t count)
{
    return tally_votes(votes, count, &rules,
                       &(struct tally_region){.nodes = nodes, .now_ms = NOW});
}

static void one_bad_vote_among_several_does_not_open_the_breaker(void **state)
{
    (void)state;
    const struct node_vote votes[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_WELL, 0),
                                      vote(3, VOTE_WELL, 0)};
    const struct tally result = tally(3, votes, 3);

    assert_false(result.is_open);
    assert_int_equal(result.dissenter, 1);
}

static void two_bad_votes_open_it_as_a_majority_of_nodes_with_traffic(void **state)
{
    (void)state;
    const struct node_vote idle[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_BAD, 100),
                                     vote(3, VOTE_WELL, 0), vote(4, VOTE_IDLE, 0),
                                     vote(5, VOTE_IDLE, 0)};
    const struct node_vote even[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_BAD, 100),
                                     vote(3, VOTE_WELL, 0), vote(4, VOTE_WELL, 0)};

    assert_true(tally(5, idle, 5).is_open);
    assert_false(tally(4, even, 4).is_open);
    assert_int_equal(tally(4, even, 4).dissenter, 0);
}

static void the_only_node_of_a_region_is_enough_the_only_live_one_is_not(void **state)
{
    (void)state;
    const struct node_vote votes[] = {vote(1, VOTE_BAD, 0)};

    assert_true(tally(1, votes, 1).is_open);
    assert_false(tally(2, votes, 1).is_open);
    assert_false(tally(2, votes, 1).wants_idle);
}

static void a_sole_observer_has_others_look(void **state)
{
    (void)state;
    const struct node_vote votes[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_IDLE, 0),
                                      vote(3, VOTE_IDLE, 0)};
    const struct tally result = tally(3, votes, 3);

    assert_false(result.is_open);
    assert_true(result.wants_idle);
    assert_int_equal(result.dissenter, 0);
}

static void an_old_bad_vote_counts_while_the_check_fails_and_not_for_ever(void **state)
{
    (void)state;
    struct node_vote votes[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_BAD, 2001)};

    assert_false(tally(2, votes, 2).is_open);
    assert_true(tally(2, votes, 2).wants_stale);
    votes[1].check = CHECK_FAILS;
    assert_true(tally(2, votes, 2).is_open);
    votes[1].at_ms = NOW - 10001;
    assert_false(tally(2, votes, 2).is_open);
    assert_false(tally(2, votes, 2).wants_stale);
    votes[1] = vote(2, VOTE_BAD, 2000);
    assert_true(tally(2, votes, 2).is_open);
}

static void what_was_seen_before_this_state_is_no_evidence_against_it(void **state)
{
    (void)state;
    const struct node_vote votes[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_BAD, 1000)};
    const struct tally_region region = {.nodes = 2, .now_ms = NOW, .after_ms = NOW - 999};

    assert_false(tally_votes(votes, 2, &rules, &region).is_open);
}

static void a_vote_from_the_future_is_of_now(void **state)
{
    (void)state;
    struct node_vote votes[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_BAD, 0)};

    votes[0].at_ms = NOW + 50000;
    assert_true(tally(2, votes, 2).is_open);
}

static void only_a_clear_minority_is_a_dissenter(void **state)
{
    (void)state;
    const struct node_vote two[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_WELL, 0)};
    const struct node_vote three[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_WELL, 0),
                                      vote(3, VOTE_IDLE, 0)};

    assert_int_equal(tally(2, two, 2).dissenter, 0);
    assert_int_equal(tally(3, three, 3).dissenter, 1);
    /* Another may yet say the same again. */
    const struct node_vote stale[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_WELL, 0),
                                      vote(3, VOTE_BAD, 5000)};
    assert_int_equal(tally(3, stale, 3).dissenter, 0);
}

static void down_is_what_checks_say(void **state)
{
    (void)state;
    struct node_vote votes[] = {vote(1, VOTE_BAD, 0), vote(2, VOTE_BAD, 0),
                                vote(3, VOTE_WELL, 0)};

    votes[0].check = CHECK_FAILS;
    assert_true(tally(3, votes, 3).is_open);
    assert_false(tally(3, votes, 3).is_down);
    votes[1].check = CHECK_FAILS;
    assert_true(tally(3, votes, 3).is_down);
}

static void everywhere_is_most_regions_and_two(void **state)
{
    (void)state;
    assert_false(tally_everywhere(1, 1));
    assert_true(tally_everywhere(2, 2));
    assert_true(tally_everywhere(2, 3));
    assert_false(tally_everywhere(2, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_bad_vote_among_several_does_not_open_the_breaker),
        cmocka_unit_test(two_bad_votes_open_it_as_a_majority_of_nodes_with_traffic),
        cmocka_unit_test(the_only_node_of_a_region_is_enough_the_only_live_one_is_not),
        cmocka_unit_test(a_sole_observer_has_others_look),
        cmocka_unit_test(an_old_bad_vote_counts_while_the_check_fails_and_not_for_ever),
        cmocka_unit_test(what_was_seen_before_this_state_is_no_evidence_against_it),
        cmocka_unit_test(a_vote_from_the_future_is_of_now),
        cmocka_unit_test(only_a_clear_minority_is_a_dissenter),
        cmocka_unit_test(down_is_what_checks_say),
        cmocka_unit_test(everywhere_is_most_regions_and_two),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
