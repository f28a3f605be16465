/* Bans as log entries: an entry carries its evidence, which is checked again on apply.
 * Ticks expire bans. */
#include "raft/fsm/bans.h"

#include "tests/unit/raft/machine.h"

#include "model/formats/units.h"
#include "raft/fsm/events.h"
#include "raft/fsm/node_record.h"
#include "tests/unit/model/fixture.h"

#define HOUR UINT64_C(3600000)

static void put_node(struct machine *m, uint64_t id, struct slice role)
{
    const struct node_record node = {
        .id = id, .name = SLICE("n"), .region = SLICE("eu"), .role = role};
    char key[NODE_KEY_SIZE];
    struct buffer out;

    buffer_init(&out, 0);
    node_record_pack(&out, &node);
    assert_int_equal(record_put(m->txn, node_record_key(id, key), buffer_slice(&out), 2),
                     GW_OK);
    buffer_deinit(&out);
}

static void put_cluster(struct machine *m)
{
    struct diagnostics diagnostics;
    struct buffer out;

    diagnostics_init(&diagnostics);
    struct resource *cluster = decode_text(GW "kind: Cluster\nmetadata: {name: c}\n"
                                              "spec: {neverBan: [10.0.0.0/8]}\n",
                                           &diagnostics);

    assert_non_null(cluster);
    buffer_init(&out, 0);
    resource_pack(&out, cluster);
    assert_int_equal(record_put(m->txn, SLICE("cluster/c"), buffer_slice(&out), 3), GW_OK);
    buffer_deinit(&out);
    resource_unref(cluster);
    diagnostics_deinit(&diagnostics);
}

/* Two nodes that serve, and a witness. */
static void begin(struct machine *m)
{
    m_init(m);
    assert_int_equal(format_put(m->txn, 1, FORMAT_NEWEST), GW_OK);
    put_node(m, 1, SLICE("auto"));
    put_node(m, 2, SLICE("auto"));
    put_node(m, 3, SLICE("witness"));
    put_cluster(m);
}

static struct ban_act act_of(enum ban_act_type type, const char *client, uint64_t for_ms)
{
    struct ban_act act = {.type = type, .about.rules.for_ms = for_ms, .why = SLICE("why")};

    assert_true(cidr_parse(slice_from_string(client), &act.about.client));
    return act;
}

static struct ban_act seen_by(const char *client, uint64_t one, uint64_t other)
{
    struct ban_act act = act_of(BAN_ON_EVIDENCE, client, HOUR);

    act.about.rules.after = 5;
    act.about.rules.window_ms = 60000;
    act.about.evidence[0] = (struct ban_evidence){one, 5, 1000};
    act.about.evidence[1] = (struct ban_evidence){other, 7, 1500};
    act.about.evidence_count = 2;
    return act;
}

static enum result apply(struct machine *m, const struct ban_act *acts, size_t count,
                         uint64_t now_ms)
{
    struct buffer command;

    buffer_init(&command, 0);
    assert_true(bans_encode(
        &command, &(struct command_header){.stamp_ms = now_ms, .actor = SLICE("admin:ann")},
        acts, count));
    return m_apply(m, &command);
}

static void tick(struct machine *m, uint64_t now_ms)
{
    struct buffer command;

    buffer_init(&command, 0);
    assert_true(tick_encode(&command, &(struct command_header){.stamp_ms = now_ms}));
    assert_int_equal(m_apply(m, &command), GW_OK);
}

static bool has(struct machine *m, const char *key, struct ban_record *ret_ban)
{
    struct record record;
    enum result result = record_get(m->txn, slice_from_string(key), &record);

    assert_true(result == GW_OK || result == GW_NOT_FOUND);
    return result == GW_OK && ban_record_unpack(record.value, ret_ban);
}

static void two_nodes_that_serve_make_a_ban(void **state)
{
    struct ban_act act = seen_by("192.0.2.7", 1, 2);
    struct ban_record ban;
    struct machine m;
    struct event event;

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &act, 1, 2000), GW_OK);
    assert_true(has(&m, "_ban/192.0.2.7/32", &ban));
    assert_int_equal(ban.until_ms, 2000 + HOUR);
    assert_int_equal(ban.evidence_count, 2);
    assert_int_equal(ban.evidence[1].count, 7);
    assert_int_equal(ban.actor.size, 0);
    assert_int_equal(m.answer.revision, 0); /* no configuration */
    assert_int_equal(event_get(m.txn, 1, &event), GW_OK);
    assert_int_equal(event.type, EVENT_BAN);
    assert_true(slice_equal(event.object, SLICE("address/192.0.2.7/32")));
    assert_true(slice_equal(event.value, SLICE("banned")));
    m_deinit(&m);
}

static void what_is_not_borne_out_changes_nothing(void **state)
{
    const struct ban_act acts[] = {seen_by("192.0.2.7", 1, 1), seen_by("192.0.2.7", 1, 3),
                                   seen_by("192.0.2.7", 1, 9), seen_by("10.0.0.7", 1, 2)};
    struct ban_record ban;
    struct machine m;

    (void)state;
    begin(&m);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(apply(&m, &acts[i], 1, 2000), GW_CONFLICT);
    assert_int_equal(apply(&m, &(struct ban_act){0}, 1, 2000), GW_MALFORMED);
    assert_int_equal(apply(&m, acts, 4, 2000), GW_OK);
    assert_false(has(&m, "_ban/192.0.2.7/32", &ban));
    assert_false(has(&m, "_ban/10.0.0.7/32", &ban));
    assert_false(m_has(&m, "_bans", ""));
    m_deinit(&m);
}

static void an_operator_ban_needs_no_evidence_but_respects_never_ban(void **state)
{
    struct ban_act network = act_of(BAN_BY_ORDER, "192.0.2.0/24", HOUR),
                   all = act_of(BAN_BY_ORDER, "0.0.0.0/0", HOUR),
                   lift = act_of(BAN_LIFT, "192.0.2.0/24", 0);
    struct ban_record ban;
    struct machine m;

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, &network, 1, 2000), GW_OK);
    assert_true(has(&m, "_ban/192.0.2.0/24", &ban));
    assert_true(slice_equal(ban.actor, SLICE("admin:ann")));
    assert_int_equal(apply(&m, &all, 1, 2000), GW_CONFLICT);
    assert_int_equal(apply(&m, &lift, 1, 3000), GW_OK);
    assert_false(has(&m, "_ban/192.0.2.0/24", &ban));
    assert_int_equal(apply(&m, &lift, 1, 3000), GW_NOT_FOUND);
    m_deinit(&m);
}

static void a_ban_ends_with_the_tick_that_is_due(void **state)
{
    const struct ban_act acts[] = {act_of(BAN_BY_ORDER, "192.0.2.1", 5000),
                                   act_of(BAN_BY_ORDER, "192.0.2.2", 9000)};
    struct ban_record ban;
    struct bans_mark mark;
    struct machine m;

    (void)state;
    begin(&m);
    assert_int_equal(apply(&m, acts, 2, 1000), GW_OK);
    assert_int_equal(bans_mark_get(m.txn, &mark), GW_OK);
    assert_int_equal(mark.due_ms, 6000);
    assert_int_equal(mark.changed, m.index);
    tick(&m, 5999);
    assert_true(has(&m, "_ban/192.0.2.1/32", &ban));
    tick(&m, 6000);
    assert_false(has(&m, "_ban/192.0.2.1/32", &ban));
    assert_true(has(&m, "_ban/192.0.2.2/32", &ban));
    assert_int_equal(bans_mark_get(m.txn, &mark), GW_OK);
    assert_int_equal(mark.due_ms, 10000);
    assert_int_equal(mark.count, 1);
    tick(&m, 10000);
    assert_int_equal(bans_mark_get(m.txn, &mark), GW_OK);
    assert_int_equal(mark.count, 0);
    assert_int_equal(mark.due_ms, 0);
    m_deinit(&m);
}

static void there_is_an_end_to_them(void **state)
{
    struct ban_act acts[BANS_BATCH];
    struct bans_mark mark;
    struct machine m;
    char client[32];

    (void)state;
    begin(&m);
    for (unsigned i = 0; i < BANS_MAX + BANS_BATCH; i++) {
        snprintf(client, sizeof client, "172.16.%u.%u", i / 256, i % 256);
        acts[i % BANS_BATCH] = act_of(BAN_BY_ORDER, client, HOUR);
        if (i % BANS_BATCH == BANS_BATCH - 1)
            assert_int_equal(apply(&m, acts, BANS_BATCH, 1000), GW_OK);
    }
    assert_int_equal(bans_mark_get(m.txn, &mark), GW_OK);
    assert_int_equal(mark.count, BANS_MAX);
    assert_int_equal(apply(&m, &acts[BANS_BATCH - 1], 1, 1000), GW_LIMIT);
    for (unsigned i = 0; i < BANS_MAX / 1000; i++)
        tick(&m, 1000 + HOUR);
    assert_int_equal(bans_mark_get(m.txn, &mark), GW_OK);
    assert_int_equal(mark.count, 0);
    m_deinit(&m);
}

static void before_format_5_there_are_none(void **state)
{
    struct ban_act act = act_of(BAN_BY_ORDER, "192.0.2.1", HOUR);
    struct machine m;

    (void)state;
    begin(&m);
    assert_int_equal(format_put(m.txn, 1, BANS_FORMAT - 1), GW_OK);
    assert_int_equal(apply(&m, &act, 1, 1000), GW_MALFORMED);
    m_deinit(&m);
}

static void a_throttle_gives_way_to_a_ban_and_not_the_other_way(void **state)
{
    struct ban_act harsh = seen_by("192.0.2.7", 1, 2), mild = harsh;
    struct ban_record ban = {0};
    struct machine m;

    (void)state;
    begin(&m);
    mild.about.rules.is_throttle = true;
    assert_int_equal(apply(&m, &mild, 1, 2000), GW_OK);
    assert_true(has(&m, "_ban/192.0.2.7/32", &ban) && ban.is_throttle);
    assert_int_equal(apply(&m, &harsh, 1, 2001), GW_OK);
    assert_int_equal(apply(&m, &mild, 1, 2002), GW_CONFLICT);
    harsh.about.rules.for_ms = 1000; /* nor to a shorter one */
    assert_int_equal(apply(&m, &harsh, 1, 2003), GW_CONFLICT);
    assert_true(has(&m, "_ban/192.0.2.7/32", &ban) && !ban.is_throttle);
    m_deinit(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_nodes_that_serve_make_a_ban),
        cmocka_unit_test(what_is_not_borne_out_changes_nothing),
        cmocka_unit_test(an_operator_ban_needs_no_evidence_but_respects_never_ban),
        cmocka_unit_test(a_ban_ends_with_the_tick_that_is_due),
        cmocka_unit_test(there_is_an_end_to_them),
        cmocka_unit_test(before_format_5_there_are_none),
        cmocka_unit_test(a_throttle_gives_way_to_a_ban_and_not_the_other_way),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
