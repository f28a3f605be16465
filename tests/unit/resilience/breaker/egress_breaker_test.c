/* A region's egress path: when many Services fail at once, there is one verdict instead
 * of many. */
#include "resilience/breaker/egress_breaker.h"

#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/observer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define SERVICES 20

static const struct cluster_verdicts usual = {.evidence_ms = 10000,
                                              .confirm_ms = 2000,
                                              .local_eject_ms = 10000,
                                              .region_path = 2000,
                                              .client_share = 5000};
static struct breaker_rules rules;

static void more_than_a_fifth_and_at_least_five(void **state)
{
    (void)state;
    egress_breaker_rules(&rules, &usual, SERVICES, 1);
    assert_false(egress_breaker_is_bad(&rules, 4, 4));
    assert_false(egress_breaker_is_bad(&rules, 5, 25)); /* a fifth is not more */
    assert_true(egress_breaker_is_bad(&rules, 5, 24));
    assert_true(egress_breaker_is_bad(&rules, 6, 25));
}

static void no_share_means_never(void **state)
{
    struct cluster_verdicts never = usual;

    (void)state;
    never.region_path = 0;
    egress_breaker_rules(&rules, &never, SERVICES, 1);
    assert_false(egress_breaker_is_bad(&rules, SERVICES, SERVICES));
}

/* --- the record --- */

static enum breaker_outcome trip(struct breaker *breaker, uint32_t failures)
{
    struct node_vote votes[2] = {{.node = 1, .vote = VOTE_BAD, .at_ms = 1000},
                                 {.node = 2, .vote = VOTE_BAD, .at_ms = 1000}};
    const struct breaker_act act = {.type = ACT_TRIP,
                                    .key = SLICE("_path@eu"),
                                    .basis = breaker->index,
                                    .rules = &rules,
                                    .votes = votes,
                                    .vote_count = 2};
    const struct breaker_input input = {
        .key = act.key, .now_ms = 1000, .index = 7, .region_nodes = 2};

    for (int i = 0; i < 2; i++) {
        votes[i].requests = SERVICES;
        votes[i].failures = failures;
    }
    return breaker_apply(breaker, &act, &input);
}

static void the_record_checks_the_rule_again(void **state)
{
    struct breaker breaker = {.state = BREAKER_CLOSED};

    (void)state;
    egress_breaker_rules(&rules, &usual, SERVICES, 1);
    assert_int_equal(trip(&breaker, 4), BREAKER_SAME);
    assert_int_equal(trip(&breaker, 5), BREAKER_CHANGED);
    assert_int_equal(breaker.state, BREAKER_OPEN);
}

static void it_closes_with_its_last_probe(void **state)
{
    struct breaker breaker = {.state = BREAKER_CLOSED};
    struct breaker_input input = {
        .key = SLICE("_path@eu"), .now_ms = 20000, .index = 8, .region_nodes = 2};
    struct breaker_act act = {
        .type = ACT_CLAIM, .key = input.key, .node = 1, .number = 5, .timeout_ms = 1000};

    (void)state;
    egress_breaker_rules(&rules, &usual, SERVICES, 1);
    assert_int_equal(trip(&breaker, SERVICES), BREAKER_CHANGED);
    assert_int_equal(breaker_apply(&breaker, &act, &input), BREAKER_CHANGED);
    act.type = ACT_PROBED;
    act.is_good = true;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(breaker.state, BREAKER_HALF_OPEN);
        act.epoch = input.index++;
        assert_int_not_equal(breaker_apply(&breaker, &act, &input), BREAKER_SAME);
    }
    assert_int_equal(breaker.state, BREAKER_CLOSED);
}

/* --- the leader --- */

static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    (void)owner;
    egress_breaker_rules(ret_rules, &usual, SERVICES, 1);
    if (!egress_breaker_is_key(key))
        ret_rules->min_requests = 20;
    return true;
}

static void vote(struct arbiter *arbiter, uint64_t node, const char *key, uint32_t requests,
                 uint32_t failures, uint64_t now_ms)
{
    const struct message_item item = {.type = MESSAGE_VOTE,
                                      .key = slice_from_string(key),
                                      .vote = {.node = node,
                                               .vote = VOTE_BAD,
                                               .check = CHECK_FAILS,
                                               .at_ms = now_ms,
                                               .requests = requests,
                                               .failures = failures}};
    arbiter_receive(arbiter, &item, now_ms);
}

static void there_is_one_verdict_instead_of_many(void **state)
{
    const struct arbiter_options options = {
        .rules = rules_of, .rate_per_s = 200, .burst = 2000};
    struct arbiter *arbiter = arbiter_new(&options);
    const struct arbiter_node nodes[] = {{1, SLICE("eu"), true}, {2, SLICE("eu"), true}};
    struct arbiter_work *work = malloc(sizeof *work);
    struct breaker open = {.state = BREAKER_OPEN, .index = 9, .next_ms = 9000};
    char key[32];

    (void)state;
    assert_non_null(work);
    arbiter_lead(arbiter, 0);
    arbiter_nodes(arbiter, nodes, 2);
    for (uint64_t node = 1; node <= 2; node++) {
        for (int i = 0; i < 6; i++) {
            snprintf(key, sizeof key, "service-%d@eu", i);
            vote(arbiter, node, key, 100, 100, 3000);
        }
        vote(arbiter, node, "_path@eu", SERVICES, 6, 3000);
    }
    arbiter_take(arbiter, 3000, work);
    assert_int_equal(work->act_count, 1);
    assert_int_equal(work->acts[0].type, ACT_TRIP);
    assert_true(egress_breaker_is_key(work->acts[0].key));
    /* Nor are there others while it stands. */
    egress_breaker_rules(&open.rules, &usual, SERVICES, 1);
    arbiter_record(arbiter, SLICE("_path@eu"), &open);
    arbiter_settle(arbiter, 3010);
    for (uint64_t node = 1; node <= 2; node++)
        vote(arbiter, node, "service-7@eu", 100, 100, 3020);
    arbiter_take(arbiter, 3020, work);
    assert_int_equal(work->act_count, 0);
    /* Another region has its own. */
    arbiter_free(arbiter);
    free(work);
}

/* --- a node --- */

struct cast {
    struct breaker_rules service, path;
    uint32_t
        shares[SERVICES + 1]; /* as last said, by service; the last one is the path's */
    struct observer_probe probes[SERVICES + 1]; /* that wait for a call; number 0: none */
    int calls[SERVICES];                        /* that took them */
    uint64_t asked_ms;                          /* for all that let no call through */
};

static bool hook_service(void *owner, struct slice name, struct observer_service *ret)
{
    (void)name;
    *ret = (struct observer_service){.rules = &((struct cast *)owner)->service,
                                     .request_ms = 1000};
    return true;
}

static bool hook_path(void *owner, struct observer_service *ret)
{
    *ret = (struct observer_service){.rules = &((struct cast *)owner)->path,
                                     .check = OBSERVER_CHECK_CONNECT};
    return true;
}

static void *hook_open(void *owner, struct slice name)
{
    struct cast *cast = owner;
    uint64_t number = SERVICES;

    if (slice_starts_with(name, SLICE("s")))
        slice_parse_u64(slice_sub(name, 1,
                                  slice_find_byte(name, '/') == SIZE_MAX
                                      ? name.size - 1
                                      : slice_find_byte(name, '/') - 1),
                        &number);
    return slice_find_byte(name, '/') != SIZE_MAX ? (void *)cast : &cast->shares[number];
}

static void hook_close(void *owner, void *tag)
{
    (void)owner;
    (void)tag;
}

static void hook_say(void *owner, void *tag, const struct observer_decision *word)
{
    if (tag != owner)
        *(uint32_t *)tag = word->share;
}

static void hook_probe(void *owner, void *tag, const struct observer_probe *probe)
{
    struct cast *cast = owner;

    if (tag != owner)
        cast->probes[(uint32_t *)tag - cast->shares] = *probe;
}

static uint64_t hook_asked_ms(void *owner, void *tag)
{
    const struct cast *cast = owner;

    return tag != owner && *(uint32_t *)tag == 0 ? cast->asked_ms : 0;
}

static bool hook_is_prober(void *owner, void *tag)
{
    (void)owner;
    (void)tag;
    return true;
}

static struct observer_time at(uint64_t now_ms)
{
    return (struct observer_time){.now_ms = now_ms, .boot_ms = now_ms, .log_ms = now_ms};
}

static void call(struct observer *observer, int service, bool is_good, uint64_t now_ms)
{
    struct observer_time time = at(now_ms);
    char name[32];

    snprintf(name, sizeof name, "s%d/1.1.1.1:80", service);
    for (uint64_t client = 1; client <= 6; client++) {
        struct observer_outcomes news = {.name = slice_from_string(name),
                                         .good = is_good ? 5 : 0,
                                         .bad = is_good ? 0 : 5,
                                         .client = client,
                                         .well = is_good ? client : 0};
        observer_hear(observer, &news, &time);
    }
}

static const struct breaker path_open = {
    .state = BREAKER_OPEN, .index = 9, .next_ms = 60000};

/* So many Services fail, one does not, and the cluster says that it is the way. */
static struct observer *lose_the_way(struct cast *cast, int lost)
{
    const struct observer_hooks hooks = {.owner = cast,
                                         .service = hook_service,
                                         .path = hook_path,
                                         .open = hook_open,
                                         .close = hook_close,
                                         .say = hook_say,
                                         .probe = hook_probe,
                                         .asked_ms = hook_asked_ms,
                                         .is_prober = hook_is_prober};
    struct observer *observer = observer_new(&hooks, 1, SLICE("eu"), 1);
    struct breaker open = path_open;
    struct observer_time time = at(1000);
    struct observer_view view;

    *cast = (struct cast){0};
    for (int i = 0; i <= SERVICES; i++)
        cast->shares[i] = GW_SHARE_ALL;
    egress_breaker_rules(&cast->path, &usual, SERVICES, 1);
    cast->service = cast->path;
    cast->service.min_requests = 20;
    cast->service.ratio = 5000;
    cast->service.consecutive = 5;
    cast->service.endpoints = 1;
    observer_led(observer, 1, 1, &time);
    for (int i = 0; i <= lost; i++)
        call(observer, i, i == lost, 1000);
    observer_turn(observer, &time);
    observer_turn(observer, &time);
    assert_true(observer_view(observer, EGRESS_BREAKER_NAME, &view));
    assert_int_equal(view.vote.vote, lost >= EGRESS_BREAKER_LEAST ? VOTE_BAD : VOTE_WELL);
    open.rules = cast->path;
    observer_record(observer, SLICE("_path@eu"), &open, &time);
    time = at(1050);
    observer_turn(observer, &time);
    return observer;
}

static void what_a_node_does_not_reach_is_cut_off_until_the_path_is_well(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 5);
    struct observer_time time;

    (void)state;
    assert_true(observer_is_cut(observer, SLICE("s0")));
    assert_false(observer_is_cut(observer, SLICE("s5")));
    /* Its own view would be over by now. */
    time = at(15000);
    observer_turn(observer, &time);
    assert_int_equal(cast.shares[0], 0);
    assert_int_equal(cast.shares[5], GW_SHARE_ALL);
    observer_record(observer, SLICE("_path@eu"), NULL, &time);
    time = at(15050);
    observer_turn(observer, &time);
    assert_int_equal(cast.shares[0], GW_SHARE_ALL);
    observer_free(observer);
}

/* Each trial that waits is taken by a call; of these Services only the first is dead. */
static void live_on(struct cast *cast, struct observer *observer, int lost, uint64_t now_ms)
{
    struct observer_time time = at(now_ms);
    char name[8];

    for (int i = 0; i < lost; i++) {
        uint64_t number = cast->probes[i].number;
        cast->probes[i].number = 0;
        if (number == 0)
            continue;
        cast->calls[i]++;
        snprintf(name, sizeof name, "s%d", i);
        observer_probed(observer, slice_from_string(name), number,
                        i == 0 ? OBSERVER_BAD : OBSERVER_GOOD, 1, &time);
    }
    cast->asked_ms = now_ms;
    observer_turn(observer, &time);
}

static void recovered_services_do_not_wait_for_a_dead_one(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);

    (void)state;
    struct observer_time time = at(1060);
    observer_checked(observer, SLICE("s1/1.1.1.1:80"), CHECK_FAILS, &time); /* soon old */
    for (uint64_t now_ms = 1100; now_ms < 4100; now_ms += 50)
        live_on(&cast, observer, 6, now_ms);
    for (int i = 1; i < 6; i++) {
        assert_int_equal(cast.shares[i], GW_SHARE_ALL);
        assert_int_equal(cast.calls[i], 1); /* the first success will do */
    }
    assert_in_range(cast.calls[0], 2, 3); /* one a second */
    assert_int_equal(cast.shares[0], 0);
    /* The dead one does not speak for the way any more. */
    assert_true(observer_egress_may_probe(observer, SLICE("s1")));
    assert_false(observer_egress_may_probe(observer, SLICE("s0")));
    /* Also when its local view has expired after a period without requests. */
    cast.calls[0] = 0;
    for (uint64_t now_ms = 30000; now_ms < 40000; now_ms += 50)
        live_on(&cast, observer, 6, now_ms);
    assert_in_range(cast.calls[0], 9, 11);
    assert_int_equal(cast.shares[0], 0);
    assert_true(observer_is_cut(observer, SLICE("s0")));
    observer_free(observer);
}

/* As node/health does: to any Service that may tell. */
static void probe_the_way(struct cast *cast, struct observer *observer, int lost,
                          const struct observer_time *time)
{
    enum observer_outcome outcome = OBSERVER_VOID;
    uint64_t number = cast->probes[SERVICES].number;
    char name[8];

    cast->probes[SERVICES].number = 0;
    for (int i = lost - 1; i >= 0; i--) {
        snprintf(name, sizeof name, "s%d", i);
        if (observer_egress_may_probe(observer, slice_from_string(name)))
            outcome = i == 0 ? OBSERVER_BAD : OBSERVER_GOOD;
    }
    if (number != 0)
        observer_probed(observer, EGRESS_BREAKER_NAME, number, outcome, 0, time);
}

static void the_way_is_well_again_though_one_is_dead(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);
    struct breaker breaker = {.state = BREAKER_CLOSED};
    struct breaker_input input = {.key = SLICE("_path@eu"), .index = 20, .region_nodes = 2};
    struct message_item items[MESSAGE_ITEMS];
    struct observer_time time = at(1060);

    (void)state;
    egress_breaker_rules(&rules, &usual, SERVICES, 1);
    assert_int_equal(trip(&breaker, 6), BREAKER_CHANGED);
    observer_record(observer, input.key, &breaker, &time);
    for (input.now_ms = 1100; input.now_ms < 12000; input.now_ms += 50) {
        time = at(input.now_ms);
        live_on(&cast, observer, 6, input.now_ms);
        probe_the_way(&cast, observer, 6, &time);
        size_t count = observer_batch(observer, items, &time);
        for (size_t i = 0; i < count; i++) {
            const struct message_item *item = &items[i];
            const struct breaker_act act = {
                .type = item->type == MESSAGE_CLAIM ? ACT_CLAIM : ACT_PROBED,
                .key = input.key,
                .node = 1,
                .epoch = item->epoch,
                .number = item->number,
                .timeout_ms = item->timeout_ms,
                .is_good = item->is_good};
            if (!egress_breaker_is_key(item->key) ||
                (item->type != MESSAGE_CLAIM && item->type != MESSAGE_PROBED))
                continue;
            input.index++;
            if (breaker_apply(&breaker, &act, &input) != BREAKER_SAME)
                observer_record(observer, input.key, &breaker, &time);
        }
    }
    assert_int_equal(breaker.state, BREAKER_CLOSED);
    observer_free(observer);
}

/* As after a restart, or once the failures are forgotten: no node would ever ask for a
 * probe. */
static void where_nothing_is_cut_off_any_service_tells(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 0);
    struct observer_time time = at(20000);

    (void)state;
    observer_turn(observer, &time);
    assert_false(observer_is_cut(observer, SLICE("s0")));
    assert_true(observer_egress_may_probe(observer, SLICE("s0")));
    assert_true(observer_egress_may_probe(observer, SLICE("s7"))); /* never called */
    observer_free(observer);
}

static void time_with_successes_makes_up_for_doublings_of_the_way(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);
    struct breaker closed = {.state = BREAKER_CLOSED, .index = 30, .level = 3};
    struct message_item items[MESSAGE_ITEMS];
    uint32_t decays = 0;

    (void)state;
    struct observer_time time = at(20000);
    closed.rules = cast.path;
    observer_record(observer, SLICE("_path@eu"), &closed, &time);
    for (uint64_t now_ms = 20050; now_ms < 20000 + 2 * cast.path.decay_ms + 5000;
         now_ms += 500) {
        time = at(now_ms);
        for (int i = 0; i <= 6; i++)
            call(observer, i, true, now_ms);
        observer_turn(observer, &time);
        if (now_ms % 10000 == 50)
            observer_asked(observer, SLICE("_path@eu"), &time);
        size_t count = observer_batch(observer, items, &time);
        for (size_t i = 0; i < count; i++)
            if (egress_breaker_is_key(items[i].key) && items[i].type == MESSAGE_VOTE)
                decays = items[i].vote.decays;
    }
    assert_int_equal(decays, 2);
    observer_free(observer);
}

static void what_recovered_by_its_own_verdict_is_not_cut_off_again(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);
    struct breaker own = {.state = BREAKER_RECOVERING, .index = 11, .rules = cast.service};

    (void)state;
    struct observer_time time = at(20000);
    own.rules.step_count = 1;
    own.rules.steps[0] = 1000;
    observer_record(observer, SLICE("s1@eu"), &own, &time);
    observer_turn(observer, &time);
    time = at(20050);
    observer_record(observer, SLICE("s1@eu"), NULL, &time);
    observer_turn(observer, &time);
    assert_int_equal(cast.shares[0], 0);
    assert_int_equal(cast.shares[1], GW_SHARE_ALL);
    observer_free(observer);
}

/* Turns until the Service has a probe to offer. */
static struct observer_probe next_probe(struct cast *cast, struct observer *observer,
                                        int service, uint64_t *now_ms)
{
    struct observer_probe probe;

    cast->probes[service].number = 0;
    for (int i = 0; i < 100 && cast->probes[service].number == 0; i++) {
        struct observer_time time = at(*now_ms += 50);
        cast->asked_ms = *now_ms;
        observer_turn(observer, &time);
    }
    probe = cast->probes[service];
    assert_int_not_equal(probe.number, 0);
    return probe;
}

static void the_only_client_of_a_service_may_try_again(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);
    uint64_t now_ms = 20000;
    struct observer_probe probe = next_probe(&cast, observer, 1, &now_ms);
    struct observer_time time = at(now_ms);

    (void)state;
    observer_probed(observer, SLICE("s1"), probe.number, OBSERVER_BAD, 5, &time);
    probe = next_probe(&cast, observer, 1, &now_ms);
    assert_int_equal(probe.barred, 5);
    time = at(now_ms);
    observer_probed(observer, SLICE("s1"), probe.number, OBSERVER_VOID, 0, &time);
    assert_int_equal(next_probe(&cast, observer, 1, &now_ms).barred, 0);
    observer_free(observer);
}

static void a_service_and_the_way_are_not_probed_at_once(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);
    uint64_t now_ms = 20000;
    struct observer_time time = at(now_ms);

    (void)state;
    assert_true(observer_egress_may_probe(observer, SLICE("s1")));
    next_probe(&cast, observer, 1, &now_ms);
    assert_false(observer_egress_may_probe(observer, SLICE("s1")));
    /* The other way round: the leader has the way looked at. */
    time = at(now_ms += 30000);
    observer_turn(observer, &time); /* unanswered probes expire */
    cast.asked_ms = 0;
    observer_asked(observer, SLICE("_path@eu"), &time);
    assert_int_not_equal(cast.probes[SERVICES].number, 0);
    cast.probes[1].number = 0;
    cast.asked_ms = now_ms += 50;
    time = at(now_ms);
    observer_turn(observer, &time);
    assert_int_equal(cast.probes[1].number, 0);
    observer_probed(observer, EGRESS_BREAKER_NAME, cast.probes[SERVICES].number,
                    OBSERVER_VOID, 0, &time);
    next_probe(&cast, observer, 1, &now_ms);
    observer_free(observer);
}

static void a_service_with_trials_of_its_own_lends_no_call_to_the_way(void **state)
{
    struct cast cast;
    struct observer *observer = lose_the_way(&cast, 6);
    struct observer_time time = at(1100);
    struct breaker own = {.state = BREAKER_OPEN, .index = 40, .rules = cast.service};

    (void)state;
    observer_record(observer, SLICE("s1@eu"), &own, &time);
    own.state = BREAKER_RECOVERING;
    observer_record(observer, SLICE("s2@eu"), &own, &time);
    observer_turn(observer, &time);
    assert_true(observer_egress_may_use_request(observer, SLICE("s0")));
    assert_false(observer_egress_may_use_request(observer, SLICE("s1")));
    assert_false(observer_egress_may_use_request(observer, SLICE("s2")));
    observer_free(observer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_than_a_fifth_and_at_least_five),
        cmocka_unit_test(no_share_means_never),
        cmocka_unit_test(the_record_checks_the_rule_again),
        cmocka_unit_test(it_closes_with_its_last_probe),
        cmocka_unit_test(there_is_one_verdict_instead_of_many),
        cmocka_unit_test(what_a_node_does_not_reach_is_cut_off_until_the_path_is_well),
        cmocka_unit_test(recovered_services_do_not_wait_for_a_dead_one),
        cmocka_unit_test(the_way_is_well_again_though_one_is_dead),
        cmocka_unit_test(what_recovered_by_its_own_verdict_is_not_cut_off_again),
        cmocka_unit_test(where_nothing_is_cut_off_any_service_tells),
        cmocka_unit_test(time_with_successes_makes_up_for_doublings_of_the_way),
        cmocka_unit_test(the_only_client_of_a_service_may_try_again),
        cmocka_unit_test(a_service_and_the_way_are_not_probed_at_once),
        cmocka_unit_test(a_service_with_trials_of_its_own_lends_no_call_to_the_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
