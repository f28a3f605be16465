/* Verdicts in the state machine: which nodes may vote, what an entry writes, and what
 * else changes a verdict. */
#include "tests/unit/raft/machine.h"

#include "model/catalog/resource.h"
#include "raft/fsm/node_record.h"
#include "raft/fsm/verdicts.h"

#define KEY SLICE("shop@eu")

static const struct breaker_rules rules = {.is_enabled = true,
                                           .is_shared = true,
                                           .open_base_ms = 5000,
                                           .open_max_ms = 300000,
                                           .probes = 1,
                                           .step_count = 1,
                                           .steps = {10000},
                                           .endpoints = 4,
                                           .ejected_max = 5000,
                                           .evidence_ms = 10000,
                                           .confirm_ms = 2000};

/* Three nodes in eu, one of them a witness; one in us. */
static void put_nodes(struct machine *m)
{
    static const char *const regions[] = {"eu", "eu", "eu", "us"};

    for (uint64_t id = 1; id <= 4; id++) {
        struct node_record node = {.id = id,
                                   .name = SLICE("n"),
                                   .region = slice_from_string(regions[id - 1]),
                                   .role = id == 3 ? SLICE("witness") : SLICE("auto")};
        char key[NODE_KEY_SIZE];
        struct buffer out;

        buffer_init(&out, 0);
        node_record_pack(&out, &node);
        assert_int_equal(
            record_put(m->txn, node_record_key(id, key), buffer_slice(&out), 1), GW_OK);
        buffer_deinit(&out);
    }
}

static struct slice spec_of(int spec, struct buffer *out)
{
    buffer_reset(out);
    pack_array(out, 7);
    pack_u64(out, 1);
    pack_u64(out, 0);
    pack_u64(out, (uint64_t)spec * 1000); /* updated at */
    pack_text(out, SLICE("ann"));
    pack_map(out, 0);
    pack_map(out, 0);
    pack_map(out, 1);
    pack_u64(out, 2);
    pack_u64(out, (uint64_t)spec / 10);
    return buffer_slice(out);
}

/* The Service is written, with a value whose spec is `spec` / 10; < 0: it is deleted. */
static void put_service(struct machine *m, int spec)
{
    struct record_state state = m_state(m);
    struct buffer value, command;

    buffer_init(&value, 0);
    const struct transaction_item item = {.key = SLICE("service/shop"),
                                          .is_delete = spec < 0,
                                          .value = spec_of(spec, &value)};
    const struct transaction transaction = {
        .conf_sequence = state.conf_sequence, .items = &item, .item_count = 1};
    buffer_init(&command, 0);
    assert_true(transaction_encode(
        &command, &(struct command_header){.stamp_ms = state.now_ms}, &transaction));
    assert_int_equal(m_apply(m, &command), GW_OK);
    buffer_deinit(&value);
}

static void start(struct machine *m)
{
    m_init(m);
    assert_int_equal(format_put(m->txn, 1, FORMAT_NEWEST), GW_OK);
    put_nodes(m);
    put_service(m, 10);
}

static enum result act(struct machine *m, uint64_t stamp_ms, struct breaker_act act)
{
    struct buffer command;

    if (act.key.size == 0)
        act.key = KEY;
    buffer_init(&command, 0);
    assert_true(
        verdicts_encode(&command, &(struct command_header){.stamp_ms = stamp_ms}, &act, 1));
    return m_apply(m, &command);
}

static enum result trip(struct machine *m, uint64_t stamp_ms, struct slice key,
                        uint64_t first, uint64_t second)
{
    const struct node_vote votes[] = {
        {.node = first, .vote = VOTE_BAD, .at_ms = stamp_ms},
        {.node = second, .vote = VOTE_BAD, .at_ms = stamp_ms}};

    return act(m, stamp_ms,
               (struct breaker_act){.type = ACT_TRIP,
                                    .key = key,
                                    .rules = &rules,
                                    .votes = votes,
                                    .vote_count = 2});
}

/* False: there is no record. */
static bool get(struct machine *m, const char *key, struct breaker *ret_breaker)
{
    char name[BREAKER_KEY_SIZE];
    struct record record;

    if (record_get(m->txn, breaker_record_key(slice_from_string(key), name), &record) !=
        GW_OK)
        return false;
    assert_true(breaker_unpack(record.value, ret_breaker));
    return true;
}

static void an_entry_opens_a_breaker_and_holds_why(void **state)
{
    struct machine m;
    struct breaker breaker;

    (void)state;
    start(&m);
    uint64_t revision = m_state(&m).revision;
    assert_int_equal(trip(&m, 1000, KEY, 1, 2), GW_OK);
    assert_true(get(&m, "shop@eu", &breaker));
    assert_int_equal(breaker.state, BREAKER_OPEN);
    assert_int_equal(breaker.index, m.index);
    assert_int_equal(breaker.vote_count, 2);
    assert_int_equal(m_state(&m).revision, revision); /* it is no configuration */
    m_deinit(&m);
}

static void only_nodes_that_serve_the_region_may_vote(void **state)
{
    struct machine m;
    struct breaker breaker;

    (void)state;
    start(&m);
    assert_int_equal(trip(&m, 1000, KEY, 1, 4), GW_CONFLICT);
    assert_int_equal(trip(&m, 1000, KEY, 1, 3), GW_CONFLICT); /* a witness observes no
                                                               * upstreams */
    assert_int_equal(trip(&m, 1000, KEY, 1, 9), GW_CONFLICT);
    assert_false(get(&m, "shop@eu", &breaker));
    trip(&m, 1000, KEY, 1, 2);
    assert_int_equal(act(&m, 9000,
                         (struct breaker_act){
                             .type = ACT_CLAIM, .node = 4, .number = 1, .timeout_ms = 1}),
                     GW_CONFLICT);
    m_deinit(&m);
}

static void there_are_no_verdicts_on_what_is_not_configured(void **state)
{
    struct machine m;

    (void)state;
    start(&m);
    assert_int_equal(trip(&m, 1000, SLICE("other@eu"), 1, 2), GW_NOT_FOUND);
    m_deinit(&m);
}

static void what_is_new_in_format_3_waits_for_it(void **state)
{
    struct machine m;

    (void)state;
    start(&m);
    assert_int_equal(format_put(m.txn, 1, 2), GW_OK);
    assert_int_equal(trip(&m, 1000, KEY, 1, 2), GW_MALFORMED);
    m_deinit(&m);
}

#define ENDPOINT "shop/10.0.0.1:80@eu"

static enum result hold(struct machine *m, uint64_t stamp_ms, enum breaker_act_type type)
{
    return act(m, stamp_ms,
               (struct breaker_act){
                   .type = type, .key = SLICE(ENDPOINT), .for_ms = 5000, .rules = &rules});
}

static bool is_drained(struct machine *m)
{
    struct breaker breaker;

    return get(m, ENDPOINT, &breaker) && breaker_is_drained(&breaker);
}

static void a_drain_is_held_until_an_operator_says_otherwise(void **state)
{
    struct machine m;

    (void)state;
    start(&m);
    assert_int_equal(hold(&m, 1000, ACT_DRAIN), GW_OK);
    put_service(&m, 20);
    assert_true(is_drained(&m));
    assert_int_equal(hold(&m, 1100, ACT_FORCE), GW_OK);
    assert_false(is_drained(&m));
    assert_int_equal(hold(&m, 1200, ACT_DRAIN), GW_OK);
    assert_true(is_drained(&m));
    assert_int_equal(hold(&m, 1300, ACT_RESET), GW_OK);
    assert_false(is_drained(&m));
    m_deinit(&m);
}

/* As a program that knows no drain answers it, which applies none of the entry. */
static void an_entry_with_a_drain_is_malformed_before_its_format(void **state)
{
    const struct breaker_act acts[] = {
        {.type = ACT_FORCE, .key = KEY, .for_ms = 5000, .rules = &rules},
        {.type = ACT_DRAIN, .key = SLICE(ENDPOINT), .for_ms = 5000, .rules = &rules}};
    struct machine m;
    struct breaker breaker;
    struct buffer command;

    (void)state;
    start(&m);
    assert_int_equal(format_put(m.txn, 1, DRAIN_FORMAT - 1), GW_OK);
    buffer_init(&command, 0);
    assert_true(verdicts_encode(&command, &plain, acts, 2));
    assert_int_equal(m_apply(&m, &command), GW_MALFORMED);
    assert_false(get(&m, "shop@eu", &breaker));
    assert_false(get(&m, ENDPOINT, &breaker));
    assert_int_equal(hold(&m, 1000, ACT_FORCE), GW_OK);
    m_deinit(&m);
}

static void a_deleted_service_takes_its_verdicts_along(void **state)
{
    struct machine m;
    struct breaker breaker;

    (void)state;
    start(&m);
    trip(&m, 1000, KEY, 1, 2);
    trip(&m, 1000, SLICE("shop/10.0.0.1:80@eu"), 1, 2);
    assert_true(get(&m, "shop/10.0.0.1:80@eu", &breaker));
    put_service(&m, -1);
    assert_false(get(&m, "shop@eu", &breaker));
    assert_false(get(&m, "shop/10.0.0.1:80@eu", &breaker));
    m_deinit(&m);
}

static void an_edited_service_is_probed_at_once(void **state)
{
    struct machine m;
    struct breaker breaker, before;

    (void)state;
    start(&m);
    trip(&m, 1000, KEY, 1, 2);
    assert_true(get(&m, "shop@eu", &before));
    put_service(&m, 11); /* unchanged except for the actor and the time */
    assert_true(get(&m, "shop@eu", &breaker));
    assert_int_equal(breaker.next_ms, before.next_ms);
    put_service(&m, 20);
    assert_true(get(&m, "shop@eu", &breaker));
    assert_int_equal(breaker.state, BREAKER_OPEN);
    assert_int_equal(breaker.next_ms, 1000);
    m_deinit(&m);
}

static void tick(struct machine *m, uint64_t stamp_ms)
{
    struct buffer command;

    buffer_init(&command, 0);
    tick_encode(&command, &(struct command_header){.stamp_ms = stamp_ms});
    assert_int_equal(m_apply(m, &command), GW_OK);
}

static void a_tick_ends_what_was_forced_for_a_time(void **state)
{
    struct machine m;
    struct breaker breaker;

    (void)state;
    start(&m);
    for (int i = 0; i < 2; i++)
        act(&m, 1000,
            (struct breaker_act){.type = ACT_FORCE,
                                 .key = i == 0 ? KEY : SLICE("shop@us"),
                                 .is_good = i == 1,
                                 .for_ms = 1000,
                                 .rules = &rules,
                                 .actor = SLICE("ann")});
    tick(&m, 1999);
    assert_true(get(&m, "shop@eu", &breaker));
    assert_int_equal(breaker.state, BREAKER_FORCED_OPEN);
    assert_string_equal(breaker.actor, "ann");
    tick(&m, 2000);
    assert_true(get(&m, "shop@eu", &breaker));
    assert_int_equal(breaker.state, BREAKER_HALF_OPEN);
    assert_false(get(&m, "shop@us", &breaker));
    m_deinit(&m);
}

static void ejection_counts_endpoints_once_in_all_regions(void **state)
{
    struct machine m;
    struct breaker breaker;

    (void)state;
    start(&m);
    trip(&m, 1000, SLICE("shop/a:1@eu"), 1, 2);
    act(&m, 1000,
        (struct breaker_act){.type = ACT_FORCE,
                             .key = SLICE("shop/a:1@us"),
                             .for_ms = 60000,
                             .rules = &rules});
    assert_int_equal(trip(&m, 1000, SLICE("shop/b:1@eu"), 1, 2), GW_OK);
    assert_int_equal(trip(&m, 1000, SLICE("shop/c:1@eu"), 1, 2), GW_CONFLICT);
    assert_false(get(&m, "shop/c:1@eu", &breaker));
    m_deinit(&m);
}

static void one_look_says_whether_any_verdict_changed(void **state)
{
    struct machine m;
    uint64_t changed;

    (void)state;
    start(&m);
    assert_int_equal(verdicts_changed(m.txn, &changed), GW_OK);
    assert_int_equal(changed, 0);
    trip(&m, 1000, KEY, 1, 2);
    uint64_t opened = m.index;
    trip(&m, 1000, KEY, 1, 2); /* it is open already */
    assert_int_equal(verdicts_changed(m.txn, &changed), GW_OK);
    assert_int_equal(changed, opened);
    put_service(&m, -1);
    assert_int_equal(verdicts_changed(m.txn, &changed), GW_OK);
    assert_int_equal(changed, m.index);
    m_deinit(&m);
}

static void what_does_not_decode_changes_nothing(void **state)
{
    struct machine m;
    struct buffer command;
    const struct breaker_act acts[] = {{.type = ACT_RESET, .key = KEY},
                                       {.type = ACT_RESET, .key = SLICE("no key")}};

    (void)state;
    start(&m);
    buffer_init(&command, 0);
    assert_false(verdicts_encode(&command, &plain, acts, 0));
    buffer_reset(&command);
    verdicts_encode(&command, &plain, acts, 2);
    assert_int_equal(m_apply(&m, &command), GW_MALFORMED);
    m_deinit(&m);
}

/* Makes node 1 a path suspect of `key`, opens the Service's breaker `later_ms` after that,
 * and returns whether node 1 is still a suspect. */
static bool is_suspect_after_service_opens(const char *key, bool has_series,
                                           uint64_t later_ms)
{
    const struct node_record third = {
        .id = 3, .name = SLICE("n"), .region = SLICE("eu"), .role = SLICE("auto")};
    struct breaker_rules used = rules;
    struct node_vote votes[] = {{.node = 1, .vote = VOTE_BAD, .at_ms = 1000},
                                {.node = 2, .vote = VOTE_WELL},
                                {.node = 3, .vote = VOTE_WELL}};
    struct breaker_act action = {.type = ACT_SUSPECT,
                                 .key = slice_from_string(key),
                                 .rules = &used,
                                 .votes = votes,
                                 .vote_count = 3};
    char name[NODE_KEY_SIZE];
    struct breaker breaker;
    struct buffer out;
    struct machine m;

    used.has_series = has_series;
    start(&m);
    buffer_init(&out, 0);
    node_record_pack(&out, &third);
    assert_int_equal(record_put(m.txn, node_record_key(3, name), buffer_slice(&out), 1),
                     GW_OK);
    buffer_deinit(&out);
    assert_int_equal(act(&m, 1000, action), GW_OK);

    action.type = ACT_TRIP;
    action.key = KEY;
    votes[1].vote = VOTE_BAD;
    votes[0].at_ms = votes[1].at_ms = 1000 + later_ms;
    assert_int_equal(act(&m, 1000 + later_ms, action), GW_OK);
    const bool is_suspect =
        get(&m, key, &breaker) && breaker_is_suspect(&breaker, 1, m_state(&m).now_ms);
    m_deinit(&m);
    return is_suspect;
}

static void opening_a_service_clears_recent_suspects_of_its_other_keys(void **state)
{
    (void)state;
    assert_false(is_suspect_after_service_opens("shop/10.0.0.1:80@eu", true, 100));
    assert_false(is_suspect_after_service_opens("shop:cart@eu", true, 10000));
    /* It failed before the outage. */
    assert_true(is_suspect_after_service_opens("shop/10.0.0.1:80@eu", true, 10001));
    /* The rules of stored format 6. */
    assert_true(is_suspect_after_service_opens("shop/10.0.0.1:80@eu", false, 100));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_opens_a_breaker_and_holds_why),
        cmocka_unit_test(only_nodes_that_serve_the_region_may_vote),
        cmocka_unit_test(there_are_no_verdicts_on_what_is_not_configured),
        cmocka_unit_test(what_is_new_in_format_3_waits_for_it),
        cmocka_unit_test(a_drain_is_held_until_an_operator_says_otherwise),
        cmocka_unit_test(an_entry_with_a_drain_is_malformed_before_its_format),
        cmocka_unit_test(a_deleted_service_takes_its_verdicts_along),
        cmocka_unit_test(an_edited_service_is_probed_at_once),
        cmocka_unit_test(a_tick_ends_what_was_forced_for_a_time),
        cmocka_unit_test(ejection_counts_endpoints_once_in_all_regions),
        cmocka_unit_test(one_look_says_whether_any_verdict_changed),
        cmocka_unit_test(what_does_not_decode_changes_nothing),
        cmocka_unit_test(opening_a_service_clears_recent_suspects_of_its_other_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
