/* Carries out the decisions of raft/rules: membership changes, timeouts and stepping down.
 *
 * The leader evaluates the membership plan ten times a second, so a change that fails is
 * simply planned again. The timeouts are recomputed once a second from the longest round
 * trip to a voter, as the kernel measures it on the links. */
#include "raft/member/member_internal.h"

#include "base/log.h"

#define MEMBERSHIP_PLAN_MS 100
#define RAFT_TIMEOUTS_MS   1000
#define FRESH_MS           1500 /* heard within: reachable; a link is pinged every half second */

static bool is_reachable(struct member *member, uint64_t id, uint64_t now_ms)
{
    struct peer *peer = peers_find(&member->peers, id);

    if (id == member->id)
        return true;
    return peer != NULL && peer_is_connected(peer) &&
           now_ms - peer_seen_ms(peer) < FRESH_MS;
}

static enum result make(struct member *member, const struct membership_plan_change *change)
{
    switch (change->step) {
    case MEMBERSHIP_PLAN_NOTHING:
        break;
    case MEMBERSHIP_PLAN_ADD:
        return replica_add(member->replica, change->id);
    case MEMBERSHIP_PLAN_ASSIGN:
        return replica_assign(member->replica, change->id, change->role);
    case MEMBERSHIP_PLAN_REMOVE:
        return replica_remove(member->replica, change->id);
    case MEMBERSHIP_PLAN_TRANSFER:
        return replica_transfer(member->replica, change->id);
    }
    return GW_AGAIN;
}

static const char *step_name(const struct membership_plan_change *change)
{
    static const char *const roles[] = {"standby", "voter", "spare"};

    return change->step == MEMBERSHIP_PLAN_ADD        ? "add"
           : change->step == MEMBERSHIP_PLAN_REMOVE   ? "remove"
           : change->step == MEMBERSHIP_PLAN_TRANSFER ? "lead"
                                                      : roles[change->role];
}

static void reconcile_membership(struct member *member, const struct replica_view *view,
                                 uint64_t now_ms)
{
    struct membership_plan_node nodes[PEER_MAX];

    if (view->state != REPLICA_LEADER) {
        membership_plan_reset(&member->membership_plan);
        return;
    }
    for (size_t i = 0; i < member->node_count; i++) {
        const struct member_node *node = &member->nodes[i];
        nodes[i] = (struct membership_plan_node){
            .id = node->id,
            .wish = node->wish,
            .region = node->region,
            .reachable = is_reachable(member, node->id, now_ms)};
    }
    struct membership_plan_change change =
        membership_plan_next(&member->membership_plan, &member->shape.membership_plan, view,
                             nodes, member->node_count, now_ms);
    enum result result = make(member, &change);
    if (result == GW_OK)
        log_event(LOG_INFO, "member", "membership change", LOG_U64("id", change.id),
                  LOG_STR("to", step_name(&change)),
                  LOG_MESSAGE("started a Raft membership change"));
    else if (result != GW_AGAIN)
        log_event(LOG_WARN, "member", "membership change refused", LOG_U64("id", change.id),
                  LOG_STR("to", step_name(&change)), LOG_STR("why", result_text(result)),
                  LOG_MESSAGE("could not start a Raft membership change"));
}

/* The longest round trip to a connected voter; 0 if there is none. */
static uint64_t longest_round_trip_ms(struct member *member,
                                      const struct replica_view *view)
{
    uint64_t longest_us = 0;

    for (unsigned i = 0; i < view->server_count; i++) {
        struct peer *peer = peers_find(&member->peers, view->servers[i].id);
        if (view->servers[i].role != REPLICA_VOTER || peer == NULL ||
            !peer_is_connected(peer))
            continue;
        uint64_t us = stream_round_trip_us(peer->links[PEER_CONSENSUS]->stream);
        if (us > longest_us)
            longest_us = us;
    }
    return (longest_us + 999) / 1000;
}

static void update_timeouts(struct member *member, const struct replica_view *view)
{
    uint64_t round_trip_ms = longest_round_trip_ms(member, view);

    /* A node that is cut off from all voters, or is the only one, keeps the last known
     * value. */
    if (round_trip_ms != 0 || view->server_count <= 1)
        member->round_trip_ms = round_trip_ms;
    struct raft_timeouts wanted =
        raft_timeouts_of(&member->shape.raft_timeouts, member->round_trip_ms);
    if (!raft_timeouts_differs(&member->raft_timeouts, &wanted))
        return;
    log_event(wanted.is_stretched ? LOG_WARN : LOG_INFO, "member",
              wanted.is_stretched
                  ? "the election timeout is too short for the round trip and was "
                    "stretched; set raft.profile: wan in the Cluster resource"
                  : "time of agreement",
              LOG_U64("heartbeat_ms", wanted.heartbeat_ms),
              LOG_U64("election_ms", wanted.election_ms),
              LOG_U64("round_trip_ms", member->round_trip_ms),
              LOG_MESSAGE(wanted.is_stretched
                              ? "the election timeout was raised to fit the round-trip "
                                "time; set raft.profile: wan in the Cluster resource"
                              : "the Raft timeouts changed"));
    member->raft_timeouts = wanted;
}

/* An unfit node delays its elections and gives up leadership. */
static void step_down_if_unfit(struct member *member, const struct replica_view *view,
                               uint64_t now_ms)
{
    bool is_leader = view->state == REPLICA_LEADER;
    const struct step_down_input news = {.is_leader = is_leader,
                                         .is_stopping = member->is_stopping,
                                         .is_quarantined = member->is_quarantined,
                                         .is_disk_low = member->is_disk_low,
                                         .has_successor = member->successor != 0,
                                         .disk_wait_ms = view->disk_wait_ms,
                                         .election_ms = member->raft_timeouts.election_ms,
                                         .transfers =
                                             replica_counters(member->replica)->transfers};
    struct step_down_advice advice = step_down_next(&member->step_down, &news, now_ms);

    /* A leader uses this timeout to step down, so it gets no handicap. */
    const unsigned handicap = is_leader ? 1 : advice.handicap;
    if (handicap != member->applied_handicap ||
        member->raft_timeouts.election_ms != member->applied_election_ms ||
        member->raft_timeouts.heartbeat_ms != member->applied_heartbeat_ms) {
        member->applied_heartbeat_ms = member->raft_timeouts.heartbeat_ms;
        member->applied_election_ms = member->raft_timeouts.election_ms;
        member->applied_handicap = handicap;
        replica_times(member->replica, member->raft_timeouts.heartbeat_ms,
                      member->raft_timeouts.election_ms, handicap);
    }
    if (!advice.hand_over)
        return;
    enum result result =
        replica_transfer(member->replica, member->is_disk_low ? member->successor : 0);
    /* Having no other voter is not worth a warning. */
    log_event(
        result == GW_OK          ? LOG_INFO
        : result == GW_NOT_FOUND ? LOG_DEBUG
                                 : LOG_WARN,
        "member",
        result == GW_OK ? "leadership is handed over" : "leadership cannot be handed over",
        LOG_STR("since", advice.why), LOG_STR("result", result_text(result)),
        LOG_U64("disk_wait_ms", view->disk_wait_ms),
        LOG_MESSAGE(result == GW_OK ? "transferring leadership to another voter"
                                    : "could not transfer leadership to another voter"));
}

void member_reconcile_tick(struct member *member, uint64_t now_ms)
{
    struct replica_view view;
    bool is_membership_plan_due =
        now_ms - member->membership_plan_at_ms >= MEMBERSHIP_PLAN_MS;
    bool is_pace_due = member->raft_timeouts_at_ms == 0 ||
                       now_ms - member->raft_timeouts_at_ms >= RAFT_TIMEOUTS_MS;

    if (member->is_halted || (!is_membership_plan_due && !is_pace_due))
        return;
    replica_view(member->replica, &view);
    if (is_pace_due) {
        member->raft_timeouts_at_ms = now_ms;
        update_timeouts(member, &view);
    }
    if (is_membership_plan_due) {
        member->membership_plan_at_ms = now_ms;
        peers_roles(&member->peers, &view);
        reconcile_membership(member, &view, now_ms);
        step_down_if_unfit(member, &view, now_ms);
    }
}
