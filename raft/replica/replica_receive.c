/* Incoming Raft messages: decodes and validates them, applies workarounds and passes them
 * to libraft.
 *
 * The codec checks the message alone. This file checks what depends on our state: first the
 * conditions that libraft asserts, because a peer must not be able to abort the process,
 * and then the workarounds for incoming messages. */
#include "raft/replica/replica_internal.h"

#include "base/injected_bug.h"
#include "raft/replica/wire_acked.h"

/* Checks the conditions on a peer's message that libraft asserts, which would abort the
 * process. */
static bool is_plausible(const struct replica *replica, uint64_t from,
                         const struct wire_message *message)
{
    const struct raft *raft = &replica->raft;
    uint64_t commit = raft_commit_index(raft), term = raft_current_term(raft);

    switch (message->raft.type) {
    case RAFT_APPEND_ENTRIES: {
        const struct raft_append_entries *args = &message->raft.append_entries;
        uint64_t ours = term_at(raft, args->prev_log_index);

        if (args->term == term && raft->state == RAFT_LEADER)
            return false;
        if (args->term < term)
            return true;
        if (args->prev_log_index > 0 && args->prev_log_index <= commit && ours != 0 &&
            ours != args->prev_log_term)
            return false;
        for (unsigned i = 0; i < args->n_entries; i++) {
            uint64_t index = args->prev_log_index + 1 + i;
            if (index > commit)
                break;
            ours = term_at(raft, index);
            if (ours != 0 && ours != args->entries[i].term)
                return false;
        }
        return true;
    }
    case RAFT_INSTALL_SNAPSHOT: {
        const struct raft_install_snapshot *args = &message->raft.install_snapshot;
        uint64_t ours = term_at(raft, args->last_index);

        if (args->term == term && raft->state == RAFT_LEADER)
            return false;
        return args->last_index > commit || ours == 0 || ours == args->last_term;
    }
    case RAFT_REQUEST_VOTE:
        return message->raft.request_vote.candidate_id == from;
    case RAFT_APPEND_ENTRIES_RESULT:
        return message->raft.append_entries_result.term != term ||
               raft->state != RAFT_LEADER || message->round <= replica->round;
    default:
        return true;
    }
}

static void deliver(struct replica *replica, struct follower *follower,
                    struct raft_message *raft)
{
    raft->server_id = follower->id;
    raft->server_address = follower->address;
    replica->recv(&replica->io, raft);
}

/* Workaround J: entries [first, first + count) as a message of their own. */
static void deliver_segment(struct replica *replica, struct follower *follower,
                            const struct raft_append_entries *args, unsigned first,
                            unsigned count)
{
    struct raft_message raft = {.type = RAFT_APPEND_ENTRIES, .append_entries = *args};
    struct raft_append_entries *piece = &raft.append_entries;
    size_t size = 1, used = 0;
    char *batch;

    for (unsigned i = 0; i < count; i++)
        size += args->entries[first + i].buf.len;
    batch = raft_malloc(size);
    piece->entries = raft_calloc(count, sizeof *piece->entries);
    if (batch == NULL || piece->entries == NULL) {
        raft_free(batch);
        raft_free(piece->entries);
        return; /* as if lost */
    }
    if (first > 0) {
        piece->prev_log_index += first;
        piece->prev_log_term = args->entries[first - 1].term;
    }
    piece->n_entries = count;
    for (unsigned i = 0; i < count; i++) {
        struct raft_entry *entry = &piece->entries[i];

        *entry = args->entries[first + i];
        memcpy(batch + used, entry->buf.base, entry->buf.len);
        entry->buf.base = batch + used;
        entry->batch = batch;
        used += entry->buf.len;
    }
    if (workaround_is_on(replica, WORKAROUND_COMMIT) &&
        workaround_commit(piece, raft_commit_index(&replica->raft)))
        workaround_hit(replica, WORKAROUND_COMMIT);
    deliver(replica, follower, &raft);
}

static void hear_leader(struct replica *replica)
{
    replica->leader_heard_ms = replica->now_ms;
    replica->is_stall_forgiven = false;
}

/* Workaround L: a deposed leader gets the current term and nothing else. */
static bool reply_to_stale_term(struct replica *replica, struct follower *follower,
                                uint64_t term)
{
    uint64_t ours = raft_current_term(&replica->raft);
    struct wire_message message = {.raft.type = RAFT_APPEND_ENTRIES_RESULT};

    if (term >= ours || !workaround_is_on(replica, WORKAROUND_STALE))
        return false;
    workaround_hit(replica, WORKAROUND_STALE);
    workaround_stale(&message.raft.append_entries_result, ours);
    send_message(replica, follower->id, &message);
    return true;
}

/* Workaround N. */
static void pass_over(struct replica *replica, struct raft_append_entries *args)
{
    const struct raft *raft = &replica->raft;
    uint64_t commit = raft_commit_index(raft), prev = args->prev_log_index;
    unsigned skip;

    if (!workaround_is_on(replica, WORKAROUND_COVERED) ||
        !workaround_covered(args, commit, term_at(raft, commit),
                            term_at(raft, prev > 0 ? prev : 1) != 0, &skip))
        return;
    workaround_hit(replica, WORKAROUND_COVERED);
    if (skip == 0)
        return;
    args->n_entries -= skip;
    if (args->n_entries > 0) {
        memmove(args->entries, args->entries + skip,
                args->n_entries * sizeof *args->entries);
        return;
    }
    raft_free(args->entries[0].batch);
    raft_free(args->entries);
    args->entries = NULL;
}

static void receive_append(struct replica *replica, struct follower *follower,
                           struct wire_message *message)
{
    struct raft_append_entries *args = &message->raft.append_entries;
    unsigned first_segment;

    if (reply_to_stale_term(replica, follower, args->term)) {
        wire_free(message);
        return;
    }
    if (args->term >= raft_current_term(&replica->raft)) {
        if (replica->seen_term != args->term || replica->seen_from != follower->id)
            replica->seen_round = 0;
        replica->seen_term = args->term;
        replica->seen_from = follower->id;
        if (message->round > replica->seen_round)
            replica->seen_round = message->round;
        hear_leader(replica);
        pass_over(replica, args);
    }
    first_segment =
        args->n_entries == 0 ? 0 : workaround_segment(args->entries, 0, args->n_entries);
    if (first_segment < args->n_entries &&
        workaround_is_on(replica, WORKAROUND_CHANGE_FIRST)) {
        workaround_hit(replica, WORKAROUND_CHANGE_FIRST);
        for (unsigned first = 0; first < args->n_entries;) {
            unsigned count = workaround_segment(args->entries, first, args->n_entries);
            deliver_segment(replica, follower, args, first, count);
            first += count;
        }
        wire_free(message);
        return;
    }
    if (workaround_is_on(replica, WORKAROUND_COMMIT) &&
        workaround_commit(args, raft_commit_index(&replica->raft)))
        workaround_hit(replica, WORKAROUND_COMMIT);
    deliver(replica, follower, &message->raft);
}

static void receive_result(struct replica *replica, struct follower *follower,
                           struct wire_message *message)
{
    struct raft_append_entries_result *result = &message->raft.append_entries_result;
    raft_index match;
    const bool is_current =
        is_leading(replica) && result->term == raft_current_term(&replica->raft);

    if (is_current) {
        follower->heard_ms = replica->now_ms;
        follower->checked_commit = 0;
        if (message->round > follower->acked_round && !follower->is_restored)
            follower->acked_round = message->round;
        if (workaround_is_on(replica, WORKAROUND_REJECT) &&
            raft_match_index(&replica->raft, follower->id, &match) == 0 &&
            workaround_reject(result, match)) {
            workaround_hit(replica, WORKAROUND_REJECT);
            restored_suspect(replica, follower);
        }
        if (follower->transfer != 0 && workaround_is_on(replica, WORKAROUND_TRANSFER)) {
            bool is_done;
            if (workaround_transfer(result, follower->transfer, &is_done))
                workaround_hit(replica, WORKAROUND_TRANSFER);
            if (is_done)
                dump_end(replica, follower, true);
        }
    }
    deliver(replica, follower, &message->raft);
    if (is_current)
        restored_note_match(replica, follower);
}

/* libraft takes the dump's id as the snapshot data. The dump is already staged, unless
 * libraft will find that it needs none. */
static enum result receive_install(struct replica *replica, struct follower *follower,
                                   struct wire_message *message)
{
    struct raft_install_snapshot *args = &message->raft.install_snapshot;

    if (reply_to_stale_term(replica, follower, args->term)) {
        wire_free(message);
        return GW_OK;
    }
    if (args->data.base == NULL) {
        if (stage_is_wanted(replica, args->last_index, args->last_term)) {
            if (!stage_is_complete(replica, follower, message->dump)) {
                wire_free(message);
                return GW_OK;
            }
            if (replica->staged.index < args->last_index ||
                (replica->staged.index == args->last_index &&
                 replica->staged.term != args->last_term))
                return GW_MALFORMED;
        }
        args->data.base = raft_malloc(MARKER_SIZE);
        if (args->data.base == NULL)
            return GW_NO_MEMORY;
        memcpy(args->data.base, &message->dump, MARKER_SIZE);
        args->data.len = MARKER_SIZE;
    }
    if (workaround_is_on(replica, WORKAROUND_HOLD) &&
        workaround_must_hold(replica->puts_in_flight)) {
        workaround_hit(replica, WORKAROUND_HOLD);
        if (replica->has_held)
            wire_free(&replica->held);
        replica->held = *message;
        replica->held_from = follower->id;
        replica->has_held = true;
        return GW_OK;
    }
    if (args->term >= raft_current_term(&replica->raft))
        hear_leader(replica);
    deliver(replica, follower, &message->raft);
    stage_drop_stale(replica);
    return GW_OK;
}

/* Delivers the held message. It may be stale by now, so it is validated again. */
void receive_release_held(struct replica *replica)
{
    struct wire_message message;
    struct follower *follower;

    if (!replica->has_held || replica->puts_in_flight > 0)
        return;
    message = replica->held;
    replica->has_held = false;
    raft_free(message.raft.install_snapshot.data.base); /* to be looked for again */
    message.raft.install_snapshot.data.base = NULL;
    follower = follower_of(replica, replica->held_from);
    if (follower == NULL || !is_plausible(replica, follower->id, &message) ||
        receive_install(replica, follower, &message) != GW_OK)
        wire_free(&message);
}

/* libraft refuses every vote until its own election timer has fired. With a handicap, this
 * node would delay a fit candidate and then win the election itself. Raft requires the
 * refusal only within the minimum election timeout (dissertation §4.2.3). */
static void forget_silent_leader(struct replica *replica)
{
    struct raft *raft = &replica->raft;

    if (replica->has_handicap && raft->state == RAFT_FOLLOWER &&
        replica->now_ms >= raft->election_timer_start + replica->options.election_ms)
        raft->follower_state.current_leader.id = 0;
}

/* Workaround O. libraft checks the role only while it processes the message. Unlike a voter
 * that campaigns, a standby never forgets a leader that is gone. */
static void receive_request(struct replica *replica, struct follower *follower,
                            struct raft_message *message)
{
    struct raft_configuration *conf = &replica->raft.configuration;
    struct raft_server *own = NULL;
    int role = RAFT_VOTER;

    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].id == replica->raft.id)
            own = &conf->servers[i];
    }
    if (own != NULL && own->role != RAFT_VOTER &&
        workaround_is_on(replica, WORKAROUND_ANY_ROLE)) {
        struct raft *raft = &replica->raft;
        workaround_hit(replica, WORKAROUND_ANY_ROLE);
        role = own->role;
        own->role = RAFT_VOTER;
        if (raft->state == RAFT_FOLLOWER &&
            replica->now_ms - replica->leader_heard_ms > replica->options.election_ms)
            raft->follower_state.current_leader.id = 0;
    }
    forget_silent_leader(replica);
    if (GW_INJECTED_BUG("vote-any-log"))
        message->request_vote.last_log_term = UINT64_MAX;
    deliver(replica, follower, message);
    if (role != RAFT_VOTER)
        own->role = role;
}

/* Workaround D. A response to a pre-vote carries the proposed term. libraft reads the
 * candidate's `in_pre_vote` in every state, where other members of the union overlay it. So
 * a node that is a follower again may adopt that term, and depose a healthy leader. */
static void receive_vote(struct replica *replica, struct follower *follower,
                         struct raft_message *message)
{
    if (message->request_vote_result.pre_vote && replica->raft.state != RAFT_CANDIDATE &&
        workaround_is_on(replica, WORKAROUND_PRE_VOTE)) {
        workaround_hit(replica, WORKAROUND_PRE_VOTE);
        return;
    }
    if (GW_INJECTED_BUG("vote-any-term"))
        message->request_vote_result.term = raft_current_term(&replica->raft);
    deliver(replica, follower, message);
}

static enum result receive_dump(struct replica *replica, struct follower *follower,
                                struct slice bytes)
{
    struct wire_dump message;

    if (!wire_dump_decode(bytes, &message))
        return GW_MALFORMED;
    if (follower == NULL || follower->id == replica->raft.id)
        return GW_OK;
    if (message.type == WIRE_DUMP_PIECE)
        return stage_receive(replica, follower, &message);
    dump_acked(replica, follower, &message);
    return GW_OK;
}

enum result replica_receive(struct replica *replica, uint64_t from, struct slice bytes,
                            uint64_t now_ms)
{
    struct wire_message message;
    struct follower *follower = follower_of(replica, from);
    enum result result = GW_OK;

    if (replica->is_halted)
        return GW_OK;
    replica_set_now(replica, now_ms);
    replica->counters.messages_in++;
    const bool is_dump = wire_is_dump(bytes);
    if (is_dump || wire_is_acked(bytes)) {
        result = is_dump ? receive_dump(replica, follower, bytes)
                         : restored_receive(replica, follower, bytes);
        if (result != GW_OK)
            replica->counters.malformed++;
        replica_after(replica);
        return result;
    }
    if (!wire_decode(bytes, &message)) {
        replica->counters.malformed++;
        return GW_MALFORMED;
    }
    if (follower == NULL || from == replica->raft.id) {
        wire_free(&message);
        return GW_OK;
    }
    if (!is_plausible(replica, from, &message)) {
        wire_free(&message);
        replica->counters.malformed++;
        return GW_MALFORMED;
    }
    switch (message.raft.type) {
    case RAFT_APPEND_ENTRIES:
        receive_append(replica, follower, &message);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        receive_result(replica, follower, &message);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        result = receive_install(replica, follower, &message);
        if (result != GW_OK)
            wire_free(&message);
        if (result == GW_MALFORMED)
            replica->counters.malformed++;
        else
            result = GW_OK;
        break;
    case RAFT_TIMEOUT_NOW:
        if (!restored_abstains(replica) && single_voter_may_campaign(replica))
            deliver(replica, follower, &message.raft);
        break;
    case RAFT_REQUEST_VOTE:
        if (restored_may_vote(replica, &message.raft.request_vote))
            receive_request(replica, follower, &message.raft);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        receive_vote(replica, follower, &message.raft);
        break;
    default:
        deliver(replica, follower, &message.raft);
        break;
    }
    replica_after(replica);
    return result;
}
