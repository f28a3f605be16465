/* Deciding which node should lead, in simulated time. */
#include "raft/rules/step_down.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct step_down_advice ask(struct step_down *step_down, bool is_leader,
                                   uint64_t wait_ms, uint64_t now_ms)
{
    return step_down_next(step_down,
                          &(struct step_down_input){.is_leader = is_leader,
                                                    .disk_wait_ms = wait_ms,
                                                    .election_ms = 300},
                          now_ms);
}

static void a_leader_in_peace_leads_on(void **state)
{
    struct step_down step_down = {0};

    (void)state;
    for (uint64_t now = 1; now < 600000; now += 100) {
        struct step_down_advice advice = ask(&step_down, true, 30, now);
        assert_false(advice.hand_over);
        assert_int_equal(advice.handicap, 1);
    }
}

static void a_stalled_disk_ends_leadership_and_makes_shy(void **state)
{
    struct step_down step_down = {0};

    (void)state;
    assert_false(ask(&step_down, true, 1900, 1000).hand_over);
    assert_true(ask(&step_down, true, 2000, 1100).hand_over);
    assert_false(ask(&step_down, true, 2100, 1200).hand_over); /* under way */
    assert_int_equal(ask(&step_down, false, 2200, 1300).handicap, STEP_DOWN_HANDICAP);
    assert_int_equal(ask(&step_down, false, 0, 1400).handicap, STEP_DOWN_HANDICAP);
    assert_int_equal(ask(&step_down, false, 0, 1300 + STEP_DOWN_BACKOFF_MS).handicap, 1);
}

static void a_slow_profile_stalls_later(void **state)
{
    struct step_down step_down = {0};
    struct step_down_input news = {
        .is_leader = true, .disk_wait_ms = 2500, .election_ms = 1500};

    (void)state;
    assert_false(step_down_next(&step_down, &news, 1000).hand_over);
    news.disk_wait_ms = 6000;
    assert_true(step_down_next(&step_down, &news, 5000).hand_over);
}

static void a_node_that_keeps_losing_leadership_backs_off(void **state)
{
    struct step_down step_down = {0};
    uint64_t now = 1000;

    (void)state;
    for (int loss = 0; loss < STEP_DOWN_LOSSES; loss++) {
        assert_int_equal(ask(&step_down, true, 0, now).handicap, 1);
        struct step_down_advice advice = ask(&step_down, false, 0, now + 500);
        assert_int_equal(advice.handicap,
                         loss == STEP_DOWN_LOSSES - 1 ? STEP_DOWN_HANDICAP : 1);
        now += 1000;
    }
    /* Elected all the same, it gives it to another, if there is one. */
    assert_true(ask(&step_down, true, 0, now).hand_over);
    assert_false(ask(&step_down, true, 0, now + 100).hand_over);
    assert_true(ask(&step_down, true, 0, now + STEP_DOWN_RETRY_MS).hand_over);
    assert_false(ask(&step_down, true, 0, now + 2 * STEP_DOWN_BACKOFF_MS).hand_over);
}

static void losses_far_apart_are_nothing(void **state)
{
    struct step_down step_down = {0};

    (void)state;
    for (uint64_t now = 1000; now < 1000000; now += 40000) {
        ask(&step_down, true, 0, now);
        assert_int_equal(ask(&step_down, false, 0, now + 100).handicap, 1);
    }
}

static void what_is_given_away_is_no_loss(void **state)
{
    struct step_down step_down = {0};

    (void)state;
    for (uint64_t now = 1000; now < 30000; now += 6000) {
        struct step_down_input news = {
            .is_leader = true, .election_ms = 300, .transfers = now / 6000};
        assert_false(step_down_next(&step_down, &news, now).hand_over);
        news.transfers++;
        news.is_leader = false;
        assert_int_equal(step_down_next(&step_down, &news, now + 100).handicap, 1);
    }
}

static void a_node_that_stops_hands_over_until_it_is_done(void **state)
{
    struct step_down step_down = {0};
    struct step_down_input news = {
        .is_leader = true, .is_stopping = true, .election_ms = 300};

    (void)state;
    assert_true(step_down_next(&step_down, &news, 1000).hand_over);
    assert_false(step_down_next(&step_down, &news, 1100).hand_over);
    assert_true(step_down_next(&step_down, &news, 1500).hand_over);
    news.is_leader = false;
    assert_int_equal(step_down_next(&step_down, &news, 1600).handicap, STEP_DOWN_HANDICAP);
}

static void a_low_disk_only_delays_elections_without_a_successor(void **state)
{
    struct step_down step_down = {0};
    struct step_down_input news = {.is_disk_low = true, .election_ms = 300};

    (void)state;
    assert_int_equal(step_down_next(&step_down, &news, 1000).handicap, STEP_DOWN_HANDICAP);
    news.is_leader = true;
    assert_false(step_down_next(&step_down, &news, 1100).hand_over);
    news.is_leader = news.is_disk_low = false;
    assert_int_equal(step_down_next(&step_down, &news, 1200).handicap, 1);
}

static void a_leader_with_a_low_disk_hands_over_to_a_successor(void **state)
{
    struct step_down step_down = {0};
    struct step_down_input news = {
        .is_leader = true, .is_disk_low = true, .has_successor = true, .election_ms = 300};

    (void)state;
    struct step_down_advice advice = step_down_next(&step_down, &news, 1000);
    assert_true(advice.hand_over);
    assert_string_equal(advice.why, "its disk is low");
    assert_false(step_down_next(&step_down, &news, 2900).hand_over); /* under way */
    assert_true(step_down_next(&step_down, &news, 1000 + STEP_DOWN_LOW_MS).hand_over);
    news.is_leader = false;
    assert_false(step_down_next(&step_down, &news, 9000).hand_over);
    news.is_leader = true;
    news.is_disk_low = false;
    assert_false(step_down_next(&step_down, &news, 9100).hand_over);
}

static void a_node_avoids_leadership_while_it_is_quarantined(void **state)
{
    struct step_down step_down = {0};
    struct step_down_input news = {
        .is_leader = true, .is_quarantined = true, .election_ms = 300};

    (void)state;
    struct step_down_advice advice = step_down_next(&step_down, &news, 1000);
    assert_true(advice.hand_over);
    assert_string_equal(advice.why, "its state has diverged");
    assert_false(step_down_next(&step_down, &news, 1100).hand_over); /* under way */
    assert_true(step_down_next(&step_down, &news, 1500).hand_over);
    news.transfers = 1;
    news.is_leader = false;
    assert_int_equal(step_down_next(&step_down, &news, 1600).handicap, STEP_DOWN_HANDICAP);
    news.is_quarantined = false;
    assert_int_equal(step_down_next(&step_down, &news, 1700).handicap, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_in_peace_leads_on),
        cmocka_unit_test(a_stalled_disk_ends_leadership_and_makes_shy),
        cmocka_unit_test(a_slow_profile_stalls_later),
        cmocka_unit_test(a_node_that_keeps_losing_leadership_backs_off),
        cmocka_unit_test(losses_far_apart_are_nothing),
        cmocka_unit_test(what_is_given_away_is_no_loss),
        cmocka_unit_test(a_low_disk_only_delays_elections_without_a_successor),
        cmocka_unit_test(a_leader_with_a_low_disk_hands_over_to_a_successor),
        cmocka_unit_test(a_node_that_stops_hands_over_until_it_is_done),
        cmocka_unit_test(a_node_avoids_leadership_while_it_is_quarantined),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
