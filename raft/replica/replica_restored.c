/* Followers that lost entries which they had acknowledged, as after a restore of the data
 * directory from an older copy. Raft assumes that this never happens.
 *
 * The leader cannot tell such a follower's rejection from a delayed one (workaround B). So
 * it sends the position of the last entry that the follower acknowledged in this term, and
 * the follower looks at its own log. The check is exact whatever the network does, because
 * it is sent after the acknowledgement. If the entry is missing:
 *
 *   the follower   stores the position, abstains from elections, and reports the loss
 *   the leader     forgets the follower's match index and replicates as to a new member
 *
 * The abstention survives restarts and leader changes. It ends when the follower's durable
 * log is at least as up to date as the stored position (Raft paper, §5.4.1).
 *
 * If the remaining voters cannot elect a leader alone, no node would ever bring the
 * follower up to date. After ABSTAIN_ELECTIONS timeouts without a leader it therefore votes
 * for a candidate whose log reaches the stored position. It would have granted that vote
 * with its log intact, so no committed entry is lost.
 *
 * docs/reference/consistency.md describes the window before detection. */
#include "raft/replica/replica_internal.h"

#include "raft/replica/wire_acked.h"

#include <assert.h>

#define ABSTAIN_ELECTIONS 10

/* From src/progress.h of libraft 0.22.1, which has no call that lowers a match index. */
_Static_assert(RAFT_VERSION_NUMBER == 2201,
               "compare struct raft_progress with src/progress.h of this libraft version");
struct raft_progress {
    unsigned short state, catch_up, features, capacity;
    raft_index next_index, match_index;
    raft_time last_send, last_recv;
    struct {
        raft_index index;
        raft_time last_send;
    } snapshot;
};
#define PROGRESS_PROBE 0

static void send_acked(struct replica *replica, const struct follower *follower,
                       enum wire_acked_type type, struct store_position position,
                       bool wants_reply)
{
    const struct wire_acked message = {.type = type,
                                       .term = raft_current_term(&replica->raft),
                                       .index = position.index,
                                       .index_term = position.term,
                                       .wants_reply = wants_reply};
    struct buffer bytes;

    buffer_init(&bytes, 0);
    if (wire_acked_encode(&bytes, &message))
        send_bytes(replica, follower->id, buffer_slice(&bytes), false);
    buffer_deinit(&bytes);
}

static bool reaches(struct store_position log, struct store_position wanted)
{
    return log.term != wanted.term ? log.term > wanted.term : log.index >= wanted.index;
}

/* ---- the leader ---- */

void restored_suspect(struct replica *replica, struct follower *follower)
{
    if (follower->acked.index == 0 ||
        replica->now_ms - follower->suspected_ms < replica->options.heartbeat_ms)
        return;
    follower->suspected_ms = replica->now_ms;
    send_acked(replica, follower, WIRE_ACKED_CHECK, follower->acked, true);
}

void restored_note_match(struct replica *replica, struct follower *follower)
{
    raft_index match;

    if (!is_leading(replica) ||
        raft_match_index(&replica->raft, follower->id, &match) != 0 ||
        match < follower->acked.index)
        return;
    follower->is_restored = false;
    const uint64_t term = term_at(&replica->raft, match);
    if (term != 0)
        follower->acked = (struct store_position){.index = match, .term = term};
}

static void reset_progress(struct replica *replica, struct follower *follower)
{
    struct raft *raft = &replica->raft;
    const struct raft_server *server = conf_find(&raft->configuration, follower->id);
    raft_index match;

    if (server == NULL || raft_match_index(raft, follower->id, &match) != 0)
        return;
    struct raft_progress *progress =
        &raft->leader_state.progress[server - raft->configuration.servers];
    assert(progress->match_index == match);
    progress->match_index = 0;
    if (follower->transfer == 0) { /* a snapshot transfer continues */
        progress->state = PROGRESS_PROBE;
        progress->next_index = raft_last_index(raft) + 1;
        progress->snapshot.index = 0;
    }
    follower->is_restored = true;
    follower->acked_round = follower->sent_commit = 0;
}

/* A second restore during the catch-up also loses the stored position. */
static void remind_followers(struct replica *replica)
{
    for (unsigned i = 0; i < replica->peer_count; i++) {
        struct follower *follower = replica->peers[i];

        if (!follower->is_restored ||
            replica->now_ms - follower->reminded_ms < replica->options.heartbeat_ms)
            continue;
        follower->reminded_ms = replica->now_ms;
        send_acked(replica, follower, WIRE_ACKED_CHECK, follower->acked, false);
    }
}

/* ---- the follower ---- */

bool restored_abstains(const struct replica *replica)
{
    return replica->lost.index != 0;
}

static bool has_entry(const struct raft *raft, struct store_position entry)
{
    return entry.index <= raft_commit_index(raft) ||
           entry.index <= raft->trail.snapshot.index ||
           term_at(raft, entry.index) == entry.term;
}

static void check_log(struct replica *replica, struct follower *leader,
                      const struct wire_acked *check)
{
    const struct store_position acked = {.index = check->index, .term = check->index_term};
    struct raft *raft = &replica->raft;

    if (raft->state != RAFT_FOLLOWER ||
        raft->follower_state.current_leader.id != leader->id || has_entry(raft, acked))
        return;
    const bool is_new = !reaches(replica->lost, acked);
    if (is_new) {
        replica->counters.restores += !restored_abstains(replica);
        replica->lost = acked;
        /* The vote of this term may be lost too. It must not go to a second candidate. */
        if (raft->voted_for == 0)
            raft->voted_for = leader->id;
        io_vote(replica, replica->term, raft->voted_for);
    }
    if (is_new || check->wants_reply)
        send_acked(replica, leader, WIRE_ACKED_LOST, acked, false);
}

void restored_end_if_caught_up(struct replica *replica)
{
    const struct raft *raft = &replica->raft;

    if (!restored_abstains(replica))
        return;
    const struct store_position durable = {.index = raft->last_stored,
                                           .term = term_at(raft, raft->last_stored)};
    if (!reaches(durable, replica->lost))
        return;
    replica->lost = (struct store_position){0};
    io_vote(replica, replica->term, replica->vote);
}

bool restored_may_vote(const struct replica *replica,
                       const struct raft_request_vote *request)
{
    const struct store_position candidate = {.index = request->last_log_index,
                                             .term = request->last_log_term};

    return !restored_abstains(replica) ||
           (reaches(candidate, replica->lost) &&
            replica->now_ms - replica->leader_heard_ms >=
                (uint64_t)ABSTAIN_ELECTIONS * replica->options.election_ms);
}

/* ---- both ---- */

void restored_before_tick(struct replica *replica)
{
    struct raft *raft = &replica->raft;

    if (is_leading(replica))
        remind_followers(replica);
    if (!restored_abstains(replica) || raft->state != RAFT_FOLLOWER)
        return;
    /* The election timer never fires, so libraft would not forget a dead leader. */
    raft->election_timer_start = replica->now_ms;
    if (replica->now_ms - replica->leader_heard_ms > 2ull * replica->options.election_ms)
        raft->follower_state.current_leader.id = 0;
}

enum result restored_receive(struct replica *replica, struct follower *follower,
                             struct slice bytes)
{
    struct wire_acked message;

    if (!wire_acked_decode(bytes, &message))
        return GW_MALFORMED;
    if (follower == NULL || follower->id == replica->raft.id ||
        message.term != raft_current_term(&replica->raft))
        return GW_OK;
    if (message.type == WIRE_ACKED_CHECK)
        check_log(replica, follower, &message);
    else if (is_leading(replica) && message.index <= follower->acked.index)
        reset_progress(replica, follower);
    return GW_OK;
}
