/* How Cluster.raft sets Raft timing and the voters, and how Cluster.fence decides
 * whether a node is ready. */
#include "node/control/cluster/raft_settings.h"
#include "node/control/core/node_status.h"
#include "tests/unit/node/control/configured_fixture.h"

#define RAFT(fields) CLUSTER("raft: {" fields "}")
#define NODES        9

static void assert_pace(uint64_t round_trip_ms, unsigned heartbeat_ms, unsigned election_ms)
{
    const struct member_settings shape = raft_settings_wanted(&control);
    const struct raft_timeouts raft_timeouts =
        raft_timeouts_of(&shape.raft_timeouts, round_trip_ms);

    assert_int_equal(raft_timeouts.heartbeat_ms, heartbeat_ms);
    assert_int_equal(raft_timeouts.election_ms, election_ms);
}

static void the_profile_says_whether_the_round_trip_sets_the_pace(void **state)
{
    (void)state;
    configure(RAFT("profile: lan"));
    assert_pace(40, 50, 300);
    configure(RAFT("profile: wan"));
    assert_pace(40, 100, 1500);
    assert_pace(150, 150, 2250);
}

static void a_heartbeat_overrides_the_profile(void **state)
{
    (void)state;
    configure(RAFT("heartbeat: 20ms"));
    assert_pace(1, 20, 300);
    configure(RAFT("profile: wan, heartbeat: 200ms"));
    assert_pace(150, 200, 2250);
}

static void an_election_timeout_overrides_the_profile(void **state)
{
    (void)state;
    configure(RAFT("electionTimeout: 2s"));
    assert_pace(1, 50, 2000);
    configure(RAFT("profile: wan, electionTimeout: 5s"));
    assert_pace(150, 150, 5000);
}

/* Node 1 leads, and all have its log. */
struct town {
    struct membership_plan membership_plan;
    struct replica_view view;
    struct membership_plan_node nodes[NODES];
    uint64_t now_ms;
};

static void town_init(struct town *town)
{
    *town = (struct town){
        .view = {.state = REPLICA_LEADER, .leader = 1, .last = 100, .server_count = NODES}};
    for (unsigned i = 0; i < NODES; i++) {
        town->nodes[i] = (struct membership_plan_node){.id = 1 + i, .reachable = true};
        town->view.servers[i] =
            (struct replica_server){1 + i, i == 0 ? REPLICA_VOTER : REPLICA_STANDBY, 100};
    }
}

/* What the roster wants is done. Returns how many vote then. */
static unsigned let_pass(struct town *town, uint64_t seconds)
{
    const struct member_settings shape = raft_settings_wanted(&control);
    unsigned voters = 0;

    for (uint64_t i = 0; i < 10 * seconds; i++) {
        const struct membership_plan_change change =
            membership_plan_next(&town->membership_plan, &shape.membership_plan,
                                 &town->view, town->nodes, NODES, town->now_ms += 100);
        if (change.step == MEMBERSHIP_PLAN_ASSIGN)
            town->view.servers[change.id - 1].role = change.role;
    }
    for (unsigned i = 0; i < NODES; i++)
        voters += town->view.servers[i].role == REPLICA_VOTER;
    return voters;
}

static void as_many_vote_as_the_cluster_says(void **state)
{
    static const struct {
        const char *yaml;
        unsigned voters;
    } turns[] = {{RAFT("voters: 3"), 3},
                 {RAFT("voters: 7"), 7},
                 {RAFT("voters: 5"), 5},
                 {RAFT("voters: 1"), 1},
                 {RAFT("voters: auto"), 7}};
    struct town town;

    (void)state;
    town_init(&town);
    for (size_t i = 0; i < sizeof turns / sizeof turns[0]; i++) {
        configure(turns[i].yaml);
        assert_int_equal(let_pass(&town, 60), turns[i].voters);
    }
}

static void an_unseen_voter_is_replaced_after_the_time_that_is_set(void **state)
{
    struct town town;
    unsigned lost = 1;

    (void)state;
    town_init(&town);
    configure(RAFT("replaceAfter: 45s"));
    assert_int_equal(let_pass(&town, 60), 7);
    while (town.view.servers[lost].role != REPLICA_VOTER)
        lost++;
    town.nodes[lost].reachable = false;
    let_pass(&town, 44);
    assert_int_equal(town.view.servers[lost].role, REPLICA_VOTER);
    assert_int_equal(let_pass(&town, 2), 7);
    assert_int_equal(town.view.servers[lost].role, REPLICA_STANDBY);
}

static void behind_a_fence_a_node_without_a_leader_is_not_ready(void **state)
{
    static struct member_view view;

    (void)state;
    control.view = &view;
    control.options.fence = CONTROL_FENCE_CLUSTER;
    control.nodes.state.applied = 1;
    control.is_serving = true;
    configure(CLUSTER("fence: none"));
    assert_true(control_is_ready(&control, NULL));
    configure(CLUSTER("fence: minority"));
    assert_false(control_is_ready(&control, NULL));
    view.replica.leader = 2;
    assert_true(control_is_ready(&control, NULL));
    view.replica.leader = 0;
    control.options.fence = CONTROL_FENCE_NONE; /* gwd.yaml overrides */
    assert_true(control_is_ready(&control, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_profile_says_whether_the_round_trip_sets_the_pace),
        TEST(a_heartbeat_overrides_the_profile),
        TEST(an_election_timeout_overrides_the_profile),
        TEST(as_many_vote_as_the_cluster_says),
        TEST(an_unseen_voter_is_replaced_after_the_time_that_is_set),
        TEST(behind_a_fence_a_node_without_a_leader_is_not_ready),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
