/* Three replicas in one process: elections, writes, reads, restarts. */
#include "tests/unit/raft/cluster.h"

#include "raft/replica/wire.h"

static void three_nodes_elect_one_leader_and_replicate(void **state)
{
    struct cluster c;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    assert_int_equal(cluster_put(&c, "route/b", "2"), GW_OK);
    cluster_settle(&c);
    for (unsigned i = 1; i <= 3; i++) {
        assert_true(node_has(&c.nodes[i], "route/a", "1"));
        assert_true(node_has(&c.nodes[i], "route/b", "2"));
    }
    cluster_deinit(&c);
}

static void a_follower_sees_a_write_within_milliseconds(void **state)
{
    struct cluster c;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    cluster_run(&c, 10);
    for (unsigned i = 1; i <= 3; i++)
        assert_true(node_has(&c.nodes[i], "route/a", "1"));
    cluster_deinit(&c);
}

static unsigned entries_seen, appends_seen, results_seen;

static bool count_messages(struct cluster *cluster, const struct envelope *envelope)
{
    struct wire_message message;

    (void)cluster;
    assert_true(wire_decode(slice_of(envelope->bytes, envelope->size), &message));
    if (message.raft.type == RAFT_APPEND_ENTRIES) {
        entries_seen += message.raft.append_entries.n_entries;
        appends_seen += message.raft.append_entries.n_entries > 0;
    }
    results_seen += message.raft.type == RAFT_APPEND_ENTRIES_RESULT;
    wire_free(&message);
    return true;
}

static void what_one_turn_says_goes_in_one_message(void **state)
{
    struct cluster c;

    (void)state;
    cluster_init(&c, 3);
    c.gathers = true;
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "0"), GW_OK);
    uint64_t leader = cluster_leader(&c);
    unsigned replies = c.nodes[leader].replies;
    cluster_settle(&c);
    c.inspect = count_messages;
    entries_seen = appends_seen = results_seen = 0;
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(propose_put(&c, leader, "route/a", "1"), GW_OK);
    cluster_run(&c, 10);
    assert_int_equal(c.nodes[leader].replies, replies + 100);
    assert_int_equal(entries_seen, 2 * 100);
    assert_true(appends_seen <= 2 * 2 && results_seen <= 2 * 6);
    assert_true(replica_counters(c.nodes[leader].replica)->gathered >= 2 * 98);
    /* The first was done, the others found that another change came first. */
    for (unsigned i = 1; i <= 3; i++)
        assert_true(node_has(&c.nodes[i], "route/a", "1"));
    cluster_deinit(&c);
}

static void news_of_a_commit_waits_until_the_leader_shows_it(void **state)
{
    struct cluster c;
    uint64_t leader;

    (void)state;
    cluster_init(&c, 3);
    c.gathers = true;
    c.when = REPLICA_WHEN_APPLIED;
    c.linger_us = 1000000;
    cluster_open(&c);
    leader = cluster_leader(&c);
    cluster_run(&c, 100);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    uint64_t index = c.nodes[leader].last_index;
    cluster_run(&c, 5); /* no heartbeat's turn yet */
    for (unsigned i = 1; i <= 3; i++)
        assert_true(i == leader || view_of(&c.nodes[i]).commit < index);
    store_want_visible(c.nodes[leader].store);
    cluster_run(&c, 3);
    for (unsigned i = 1; i <= 3; i++)
        assert_true(view_of(&c.nodes[i]).commit >= index);
    cluster_deinit(&c);
}

static void what_is_gathered_goes_before_what_cannot_be(void **state)
{
    struct cluster c;

    (void)state;
    cluster_init(&c, 3);
    c.gathers = true;
    cluster_open(&c);
    unsigned transfers = 0, proposed = 0;
    for (unsigned round = 0; round < 5; round++) {
        uint64_t leader = cluster_leader(&c);
        for (unsigned i = 0; i < 20; i++)
            proposed += propose_put(&c, leader, "route/a", "1") == GW_OK;
        transfers += replica_transfer(c.nodes[leader].replica, 0) == GW_OK;
        cluster_run(&c, 200);
        cluster_settle(&c);
        uint64_t digest = state_of(&c.nodes[1]).digest;
        for (unsigned i = 2; i <= 3; i++)
            assert_int_equal(state_of(&c.nodes[i]).digest, digest);
    }
    assert_true(transfers > 0 && proposed > 20);
    cluster_deinit(&c);
}

static void a_restart_keeps_everything_acknowledged(void **state)
{
    struct cluster c;
    char value[16];

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    for (unsigned round = 0; round < 10; round++) {
        snprintf(value, sizeof value, "%u", round);
        assert_int_equal(cluster_put(&c, "route/a", value), GW_OK);
        for (unsigned i = 1; i <= 3; i++)
            node_close(&c, i);
        for (unsigned i = 1; i <= 3; i++)
            node_open(&c, i);
        cluster_leader(&c);
        cluster_settle(&c);
        for (unsigned i = 1; i <= 3; i++)
            assert_true(node_has(&c.nodes[i], "route/a", value));
    }
    cluster_deinit(&c);
}

static void a_new_leader_takes_over_and_the_old_one_follows(void **state)
{
    struct cluster c;
    uint64_t first, second;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    first = cluster_leader(&c);
    node_close(&c, first);
    second = cluster_leader(&c);
    assert_int_not_equal(first, second);
    assert_int_equal(cluster_put(&c, "route/a", "2"), GW_OK);
    node_open(&c, first);
    cluster_settle(&c);
    assert_true(node_has(&c.nodes[first], "route/a", "2"));
    cluster_deinit(&c);
}

static void a_read_confirms_leadership_and_writes_nothing(void **state)
{
    struct cluster c;
    uint64_t leader, last;
    unsigned replies;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    cluster_settle(&c);
    leader = cluster_leader(&c);
    last = view_of(&c.nodes[leader]).last;
    replies = c.nodes[leader].replies;
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(replica_barrier(c.nodes[leader].replica, c.now_ms, NULL), GW_OK);
    assert_int_equal(c.nodes[leader].replies, replies); /* not before a round trip */
    cluster_run(&c, 10);
    assert_int_equal(c.nodes[leader].replies, replies + 10);
    assert_int_equal(c.nodes[leader].last_result, GW_OK);
    assert_int_equal(view_of(&c.nodes[leader]).last, last);
    cluster_deinit(&c);
}

static void an_answer_at_apply_does_not_wait_to_be_visible_but_a_read_does(void **state)
{
    struct cluster c;
    uint64_t leader;
    unsigned replies;

    (void)state;
    cluster_init(&c, 3);
    c.when = REPLICA_WHEN_APPLIED;
    c.linger_us = 1000000; /* nothing is visible until a read asks */
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    leader = cluster_leader(&c);
    uint64_t index = c.nodes[leader].last_index;
    assert_false(node_has(&c.nodes[leader], "route/a", "1"));
    assert_true(view_of(&c.nodes[leader]).visible < index);

    replies = c.nodes[leader].replies;
    assert_int_equal(replica_barrier(c.nodes[leader].replica, c.now_ms, NULL), GW_OK);
    while (c.nodes[leader].replies == replies)
        cluster_step(&c);
    assert_int_equal(c.nodes[leader].last_result, GW_OK);
    assert_true(c.nodes[leader].last_index >= index);
    assert_true(node_has(&c.nodes[leader], "route/a", "1"));

    c.when = REPLICA_WHEN_VISIBLE; /* callers that read the store next ask for this */
    assert_int_equal(cluster_put(&c, "route/a", "2"), GW_OK);
    assert_true(node_has(&c.nodes[leader], "route/a", "2"));
    cluster_deinit(&c);
}

static void an_answer_at_apply_outlives_the_leader_that_gave_it(void **state)
{
    struct cluster c;
    uint64_t leader, next;

    (void)state;
    cluster_init(&c, 3);
    c.when = REPLICA_WHEN_APPLIED;
    c.linger_us = 1000000;
    cluster_open(&c);
    leader = cluster_leader(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    assert_false(node_has(&c.nodes[leader], "route/a", "1"));
    node_close(&c, leader); /* what it ran and did not commit is dropped */
    next = cluster_leader(&c);
    assert_true(next != leader);
    unsigned replies = c.nodes[next].replies;
    assert_int_equal(replica_barrier(c.nodes[next].replica, c.now_ms, NULL), GW_OK);
    while (c.nodes[next].replies == replies)
        cluster_step(&c);
    assert_true(node_has(&c.nodes[next], "route/a", "1"));
    node_open(&c, leader);
    assert_false(node_has(&c.nodes[leader], "route/a", "1"));
    cluster_run(&c, 3000);
    assert_true(node_has(&c.nodes[leader], "route/a", "1"));
    cluster_deinit(&c);
}

static void a_refusal_waits_until_what_it_rests_on_is_visible(void **state)
{
    struct cluster c;
    uint64_t leader;

    (void)state;
    cluster_init(&c, 3);
    c.when = REPLICA_WHEN_APPLIED;
    c.linger_us = 1000000;
    cluster_open(&c);
    leader = cluster_leader(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    /* The store has not moved, so this one extends the same sequence as the first. */
    assert_int_equal(cluster_put(&c, "route/b", "2"), GW_AGAIN);
    assert_true(store_visible(c.nodes[leader].store) >= c.nodes[leader].last_index);
    cluster_deinit(&c);
}

static void a_cut_off_leader_confirms_no_read(void **state)
{
    struct cluster c;
    uint64_t leader;
    unsigned replies;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    cluster_settle(&c);
    leader = cluster_leader(&c);
    c.nodes[leader].is_cut = true;
    replies = c.nodes[leader].replies;
    assert_int_equal(replica_barrier(c.nodes[leader].replica, c.now_ms, NULL), GW_OK);
    cluster_run(&c, 2000);
    assert_int_equal(c.nodes[leader].replies, replies + 1);
    assert_int_equal(c.nodes[leader].last_result, GW_NOT_LEADER);
    assert_int_equal(replica_barrier(c.nodes[leader].replica, c.now_ms, NULL),
                     GW_NOT_LEADER);
    cluster_deinit(&c);
}

static void a_write_in_flight_when_leadership_is_lost_is_unknown(void **state)
{
    struct cluster c;
    uint64_t leader;
    unsigned replies;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    leader = cluster_leader(&c);
    c.nodes[leader].is_cut = true;
    replies = c.nodes[leader].replies;
    assert_int_equal(propose_put(&c, leader, "route/a", "2"), GW_OK);
    cluster_run(&c, 2000);
    assert_int_equal(c.nodes[leader].replies, replies + 1);
    assert_int_equal(c.nodes[leader].last_result, GW_UNKNOWN_OUTCOME);
    assert_int_equal(propose_put(&c, leader, "route/a", "3"), GW_NOT_LEADER);
    c.nodes[leader].is_cut = false;
    assert_int_equal(cluster_put(&c, "route/a", "4"), GW_OK);
    cluster_settle(&c);
    assert_true(node_has(&c.nodes[leader], "route/a", "4"));
    cluster_deinit(&c);
}

static void a_lagging_follower_gets_a_dump(void **state)
{
    struct cluster c;
    uint64_t leader, lagging;
    char key[32];

    (void)state;
    cluster_init(&c, 3);
    for (unsigned i = 1; i <= 3; i++) {
        c.nodes[i].snapshot_threshold = 20;
        c.nodes[i].snapshot_trailing = 5;
    }
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    leader = cluster_leader(&c);
    lagging = leader % 3 + 1;
    c.nodes[lagging].is_cut = true;
    for (unsigned i = 0; i < 100; i++) {
        snprintf(key, sizeof key, "route/r%u", i);
        assert_int_equal(cluster_put(&c, key, "x"), GW_OK);
    }
    c.nodes[lagging].is_cut = false;
    cluster_settle(&c);
    cluster_run(&c, 50);
    assert_true(node_has(&c.nodes[lagging], "route/r99", "x"));
    assert_true(replica_counters(c.nodes[lagging].replica)->dumps_installed > 0);
    node_close(&c, lagging);
    node_open(&c, lagging);
    assert_int_equal(cluster_put(&c, "route/a", "2"), GW_OK);
    cluster_settle(&c);
    assert_true(node_has(&c.nodes[lagging], "route/a", "2"));
    cluster_deinit(&c);
}

/* `writes` while one node is cut off; it comes back, gets a dump, and leads. */
static void check_reads_behind_a_dump(unsigned writes)
{
    struct cluster c;
    uint64_t leader, lagging, written;
    char key[32];

    cluster_init(&c, 3);
    for (unsigned i = 1; i <= 3; i++) {
        c.nodes[i].snapshot_threshold = 20;
        c.nodes[i].snapshot_trailing = 5;
    }
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    leader = cluster_leader(&c);
    lagging = leader % 3 + 1;
    c.nodes[lagging].is_cut = true;
    for (unsigned i = 0; i < writes; i++) {
        snprintf(key, sizeof key, "route/r%u", i);
        assert_int_equal(cluster_put(&c, key, "x"), GW_OK);
    }
    written = c.nodes[leader].last_index;
    cluster_run(&c, 50);
    c.nodes[lagging].is_cut = false;
    cluster_settle(&c);
    cluster_run(&c, 50);
    assert_true(replica_counters(c.nodes[lagging].replica)->dumps_installed > 0);
    assert_int_equal(replica_transfer(c.nodes[leader].replica, lagging), GW_OK);
    cluster_run(&c, 200);
    assert_int_equal(cluster_leader(&c), lagging);
    assert_int_equal(replica_barrier(c.nodes[lagging].replica, c.now_ms, NULL), GW_OK);
    cluster_run(&c, 50);
    assert_int_equal(c.nodes[lagging].last_result, GW_OK);
    assert_true(c.nodes[lagging].last_index >= written);
    cluster_deinit(&c);
}

/* Found by the simulator, seed 267: what a dump brought was not counted as applied. It
 * takes a dump that no entry follows, so every distance from a snapshot is tried. */
static void a_leader_that_got_all_by_a_dump_reads_all_of_it(void **state)
{
    (void)state;
    for (unsigned writes = 60; writes <= 80; writes++)
        check_reads_behind_a_dump(writes);
}

static void a_lone_founder_leads_at_once_and_grows(void **state)
{
    struct cluster c;
    enum result result = GW_AGAIN;

    (void)state;
    cluster_init(&c, 3);
    node_bootstrap(&c, 1, 1);
    for (unsigned i = 1; i <= 3; i++)
        node_open(&c, i); /* 2 and 3 know nothing yet */
    assert_int_equal(cluster_leader(&c), 1);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    for (uint64_t id = 2; id <= 3; id++) {
        for (unsigned step = 0; step < 3; step++) {
            for (unsigned ms = 0; ms < 3000; ms++) {
                result = step == 0 ? replica_add(c.nodes[1].replica, id)
                         : step == 1
                             ? replica_assign(c.nodes[1].replica, id, REPLICA_STANDBY)
                             : replica_assign(c.nodes[1].replica, id, REPLICA_VOTER);
                if (result != GW_AGAIN)
                    break;
                cluster_step(&c);
            }
            assert_int_equal(result, GW_OK);
            cluster_run(&c, 200);
        }
    }
    struct replica_view view = view_of(&c.nodes[1]);
    assert_int_equal(view.server_count, 3);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(view.servers[i].role, REPLICA_VOTER);
    node_close(&c, 1);
    assert_int_equal(cluster_put(&c, "route/b", "2"), GW_OK);
    cluster_deinit(&c);
}

static void leadership_is_handed_over_when_asked(void **state)
{
    struct cluster c;
    uint64_t leader;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    cluster_settle(&c);
    leader = cluster_leader(&c);
    assert_int_equal(replica_transfer(c.nodes[leader].replica, 0), GW_OK);
    cluster_run(&c, 100);
    assert_int_not_equal(cluster_leader(&c), leader);
    assert_int_equal(cluster_put(&c, "route/a", "2"), GW_OK);
    cluster_deinit(&c);
}

/* A disk that is full: the leader's map ends after some writes. */
static void an_io_error_halts_the_leader_and_no_acknowledged_write_is_lost(void **state)
{
    struct cluster c;
    static char value[200001];
    char key[32];
    unsigned acknowledged = 0;
    uint64_t small = 1;

    (void)state;
    memset(value, 'v', sizeof value - 1);
    cluster_init(&c, 3);
    c.nodes[small].map_size = 4u << 20;
    cluster_open(&c);
    cluster_leader(&c);
    for (unsigned i = 0; i < 30; i++) {
        uint64_t leader = cluster_leader(&c);

        if (leader != small && view_of(&c.nodes[small]).state != REPLICA_HALTED &&
            replica_transfer(c.nodes[leader].replica, small) == GW_OK)
            cluster_run(&c, 50);
        leader = cluster_leader(&c);
        snprintf(key, sizeof key, "route/%u", i);
        if (cluster_put(&c, key, value) == GW_OK)
            acknowledged |= 1u << i;
    }
    assert_int_equal(view_of(&c.nodes[small]).state, REPLICA_HALTED);
    assert_true(store_is_halted(c.nodes[small].store));
    assert_true(acknowledged >> 29 == 1); /* the others went on */
    for (unsigned i = 0; i < 30; i++) {
        uint64_t leader = cluster_leader(&c);

        snprintf(key, sizeof key, "route/%u", i);
        if ((acknowledged >> i & 1) != 0)
            assert_true(node_has(&c.nodes[leader], key, value));
    }
    assert_true(node_has(&c.nodes[small], "route/0", value)); /* still readable */
    cluster_deinit(&c);
}

static void log_time_rises_no_faster_than_time(void **state)
{
    struct cluster c;
    uint64_t began, last = 0;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    began = c.now_ms;
    for (unsigned round = 0; round < 6; round++) {
        char value[16];
        uint64_t leader;

        snprintf(value, sizeof value, "%u", round);
        assert_int_equal(cluster_put(&c, "route/a", value), GW_OK);
        cluster_run(&c, 700);
        snprintf(value, sizeof value, "%u again", round);
        assert_int_equal(cluster_put(&c, "route/a", value), GW_OK);
        leader = cluster_leader(&c);
        uint64_t now = state_of(&c.nodes[leader]).now_ms;
        assert_true(now >= last);
        assert_true(now <= c.now_ms - began);
        if (round > 0)
            assert_true(now > last + 600); /* and it does rise, elections or not */
        last = now;
        if (round % 2 == 1) { /* the next leader goes on from there */
            node_close(&c, leader);
            cluster_leader(&c);
            node_open(&c, leader);
        }
    }
    cluster_settle(&c);
    cluster_deinit(&c);
}

static void a_disk_error_halts_the_member_and_the_others_go_on(void **state)
{
    struct cluster c;
    uint64_t leader;

    (void)state;
    cluster_init(&c, 3);
    cluster_open(&c);
    assert_int_equal(cluster_put(&c, "route/a", "1"), GW_OK);
    cluster_settle(&c);
    leader = cluster_leader(&c);
    replica_halt(c.nodes[leader].replica);
    assert_int_equal(view_of(&c.nodes[leader]).state, REPLICA_HALTED);
    assert_int_equal(propose_put(&c, leader, "route/a", "2"), GW_HALTED);
    c.nodes[leader].is_cut = true;
    assert_int_equal(cluster_put(&c, "route/a", "3"), GW_OK);
    assert_true(node_has(&c.nodes[leader], "route/a", "1")); /* and can be read */
    cluster_deinit(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_nodes_elect_one_leader_and_replicate),
        cmocka_unit_test(a_follower_sees_a_write_within_milliseconds),
        cmocka_unit_test(what_one_turn_says_goes_in_one_message),
        cmocka_unit_test(news_of_a_commit_waits_until_the_leader_shows_it),
        cmocka_unit_test(what_is_gathered_goes_before_what_cannot_be),
        cmocka_unit_test(a_restart_keeps_everything_acknowledged),
        cmocka_unit_test(a_new_leader_takes_over_and_the_old_one_follows),
        cmocka_unit_test(a_read_confirms_leadership_and_writes_nothing),
        cmocka_unit_test(an_answer_at_apply_does_not_wait_to_be_visible_but_a_read_does),
        cmocka_unit_test(an_answer_at_apply_outlives_the_leader_that_gave_it),
        cmocka_unit_test(a_refusal_waits_until_what_it_rests_on_is_visible),
        cmocka_unit_test(a_cut_off_leader_confirms_no_read),
        cmocka_unit_test(a_write_in_flight_when_leadership_is_lost_is_unknown),
        cmocka_unit_test(a_lagging_follower_gets_a_dump),
        cmocka_unit_test(a_leader_that_got_all_by_a_dump_reads_all_of_it),
        cmocka_unit_test(a_lone_founder_leads_at_once_and_grows),
        cmocka_unit_test(leadership_is_handed_over_when_asked),
        cmocka_unit_test(an_io_error_halts_the_leader_and_no_acknowledged_write_is_lost),
        cmocka_unit_test(log_time_rises_no_faster_than_time),
        cmocka_unit_test(a_disk_error_halts_the_member_and_the_others_go_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
