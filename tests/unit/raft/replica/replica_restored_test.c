/* A follower whose data directory is replaced by an older copy. */
#include "tests/unit/raft/cluster.h"

#include "raft/replica/wire_acked.h"

#define OLD     1 /* the first leader */
#define VICTIM  2
#define LAGGARD 3

static void copy_file(const struct cluster_node *node, const char *from, const char *to)
{
    char command[256];

    snprintf(command, sizeof command, "cp %s/%s %s/%s", node->dir, from, node->dir, to);
    assert_int_equal(system(command), 0);
}

static void restore(struct cluster *c)
{
    node_close(c, VICTIM);
    copy_file(&c->nodes[VICTIM], "copy", "data.mdb");
    node_open(c, VICTIM);
}

static void lead(struct cluster *c, uint64_t id)
{
    for (uint64_t leader; (leader = cluster_leader(c)) != id; cluster_run(c, 400))
        replica_transfer(c->nodes[leader].replica, id);
}

static void put_many(struct cluster *c, unsigned count)
{
    char key[32];

    for (unsigned i = 0; i < count; i++) {
        snprintf(key, sizeof key, "route/%u", i);
        assert_int_equal(cluster_put(c, key, "new"), GW_OK);
    }
    cluster_run(c, 100);
}

/* OLD leads, and a copy of VICTIM's directory exists. */
static void begin(struct cluster *c, uint64_t snapshot_threshold)
{
    cluster_init(c, 3);
    for (unsigned i = 1; i <= 3; i++) {
        c->nodes[i].snapshot_threshold = snapshot_threshold;
        c->nodes[i].snapshot_trailing = snapshot_threshold != 0 ? 2 : 0;
    }
    cluster_open(c);
    lead(c, OLD);
    assert_int_equal(cluster_put(c, "route/first", "old"), GW_OK);
    cluster_settle(c);
    node_close(c, VICTIM);
    copy_file(&c->nodes[VICTIM], "data.mdb", "copy");
    node_open(c, VICTIM);
}

static bool abstains(struct cluster *c)
{
    return view_of(&c->nodes[VICTIM]).lost_index != 0;
}

static void assert_heals(struct cluster *c)
{
    cluster_settle(c);
    cluster_run(c, 200);
    assert_true(node_has(&c->nodes[VICTIM], "route/0", "new"));
    assert_false(abstains(c));
    assert_false(view_of(&c->nodes[cluster_leader(c)]).servers[VICTIM - 1].is_restored);
    node_close(c, VICTIM);
    node_open(c, VICTIM);
    assert_false(abstains(c));
    cluster_deinit(c);
}

/* The heartbeat in each message still arrives. */
static bool drop_entries_for_victim(struct cluster *c, const struct envelope *envelope)
{
    struct wire_message message;

    if (envelope->to != VICTIM ||
        !wire_decode(slice_of(envelope->bytes, envelope->size), &message))
        return true;
    const bool has_entries = message.raft.type == RAFT_APPEND_ENTRIES &&
                             message.raft.append_entries.n_entries > 0;
    wire_free(&message);
    if (has_entries)
        inject(c, envelope->from, VICTIM, &message); /* without the freed entries */
    return !has_entries;
}

/* Only OLD still has a committed write; VICTIM knows of its loss but cannot catch up. */
static void begin_with_detected_loss(struct cluster *c)
{
    begin(c, 0);
    c->nodes[LAGGARD].is_cut = true;
    put_many(c, 3);
    c->inspect = drop_entries_for_victim;
    restore(c);
    cluster_run(c, 200);
    assert_true(abstains(c));
}

static void an_idle_leader_brings_it_up_to_date(void **state)
{
    struct cluster c;

    (void)state;
    for (unsigned lost = 1; lost <= 5; lost += 4) {
        begin(&c, 0);
        put_many(&c, lost);
        const uint64_t term = view_of(&c.nodes[OLD]).term;
        restore(&c);
        cluster_run(&c, 500);
        assert_int_equal(replica_counters(c.nodes[VICTIM].replica)->restores, 1);
        assert_int_equal(view_of(&c.nodes[OLD]).term, term);
        assert_heals(&c);
    }
}

static void a_copy_older_than_the_log_gets_a_dump(void **state)
{
    struct cluster c;

    (void)state;
    begin(&c, 8);
    put_many(&c, 40);
    restore(&c);
    cluster_run(&c, 1000);
    assert_int_equal(replica_counters(c.nodes[VICTIM].replica)->dumps_installed, 1);
    assert_heals(&c);
}

static void a_restored_standby_is_brought_up_to_date(void **state)
{
    struct cluster c;

    (void)state;
    begin(&c, 0);
    while (replica_assign(c.nodes[OLD].replica, VICTIM, REPLICA_STANDBY) == GW_AGAIN)
        cluster_step(&c);
    put_many(&c, 3);
    restore(&c);
    assert_heals(&c);
}

static void the_leader_stops_counting_it(void **state)
{
    struct cluster c;

    (void)state;
    begin_with_detected_loss(&c);
    const struct replica_view view = view_of(&c.nodes[OLD]);
    assert_true(view.servers[VICTIM - 1].is_restored);
    assert_true(view.servers[VICTIM - 1].match <= view_of(&c.nodes[VICTIM]).last);
    const unsigned replies = c.nodes[OLD].replies;
    assert_int_equal(replica_barrier(c.nodes[OLD].replica, c.now_ms, NULL), GW_OK);
    cluster_run(&c, 200);
    assert_int_equal(c.nodes[OLD].replies, replies);
    c.inspect = NULL;
    assert_heals(&c);
}

static void it_elects_no_leader_that_lacks_its_lost_entries(void **state)
{
    struct cluster c;

    (void)state;
    begin_with_detected_loss(&c);
    node_close(&c, OLD);
    node_close(&c, VICTIM); /* the abstention survives a restart */
    node_open(&c, VICTIM);
    c.nodes[LAGGARD].is_cut = false;
    c.inspect = NULL;
    cluster_run(&c, 10000);
    assert_int_equal(replica_counters(c.nodes[VICTIM].replica)->elections, 0);
    assert_int_equal(replica_counters(c.nodes[LAGGARD].replica)->elections, 0);
    node_open(&c, OLD);
    assert_int_equal(cluster_leader(&c), OLD);
    assert_heals(&c);
}

static void it_votes_for_a_complete_log_when_no_leader_can_emerge_without_it(void **state)
{
    struct cluster c;

    (void)state;
    begin_with_detected_loss(&c);
    node_close(&c, OLD);
    node_open(&c, OLD);
    c.inspect = NULL;
    cluster_run(&c, 2500);
    assert_int_equal(replica_counters(c.nodes[OLD].replica)->elections, 0);
    assert_int_equal(cluster_leader(&c), OLD);
    assert_heals(&c);
}

static void a_second_restore_during_the_catch_up_is_detected(void **state)
{
    struct cluster c;

    (void)state;
    begin_with_detected_loss(&c);
    restore(&c);
    assert_false(abstains(&c));
    cluster_run(&c, 200);
    assert_true(abstains(&c));
    c.inspect = NULL;
    assert_heals(&c);
}

static void an_ordinary_restart_votes_at_once(void **state)
{
    struct cluster c;

    (void)state;
    begin(&c, 0);
    put_many(&c, 3);
    node_close(&c, OLD);
    node_close(&c, VICTIM);
    node_open(&c, VICTIM);
    const uint64_t begun_ms = c.now_ms;
    cluster_leader(&c);
    assert_true(c.now_ms - begun_ms < 2000);
    assert_false(abstains(&c));
    cluster_deinit(&c);
}

static void a_truncated_or_impossible_message_is_malformed(void **state)
{
    struct wire_acked message = {WIRE_ACKED_CHECK, .term = 3, .index = 9, .index_term = 3};
    struct wire_acked decoded;
    struct buffer bytes;

    (void)state;
    buffer_init(&bytes, 0);
    assert_true(wire_acked_encode(&bytes, &message));
    assert_true(wire_acked_decode(buffer_slice(&bytes), &decoded));
    assert_int_equal(decoded.index, 9);
    for (size_t size = 0; size < bytes.size; size++)
        assert_false(wire_acked_decode(slice_of(bytes.data, size), &decoded));
    buffer_reset(&bytes);
    message.index_term = 4;
    assert_true(wire_acked_encode(&bytes, &message));
    assert_false(wire_acked_decode(buffer_slice(&bytes), &decoded));
    buffer_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_idle_leader_brings_it_up_to_date),
        cmocka_unit_test(a_copy_older_than_the_log_gets_a_dump),
        cmocka_unit_test(a_restored_standby_is_brought_up_to_date),
        cmocka_unit_test(the_leader_stops_counting_it),
        cmocka_unit_test(it_elects_no_leader_that_lacks_its_lost_entries),
        cmocka_unit_test(it_votes_for_a_complete_log_when_no_leader_can_emerge_without_it),
        cmocka_unit_test(a_second_restore_during_the_catch_up_is_detected),
        cmocka_unit_test(an_ordinary_restart_votes_at_once),
        cmocka_unit_test(a_truncated_or_impossible_message_is_malformed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
