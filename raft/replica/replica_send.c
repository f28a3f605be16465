/* Outgoing Raft messages.
 *
 * `set_term` and `set_vote` are queued writes, so a message may depend on a vote that is
 * not yet on disk. The outbox gate holds such messages, in order, until the store reports
 * the write as durable. The loop itself never blocks.
 *
 * The replica's own heartbeats keep idle peers in PIPELINE mode, announce commits at once
 * (workaround E) and carry the round number for reads. */
#include "raft/replica/replica_internal.h"

#include <stdlib.h>

void send_bytes(struct replica *replica, uint64_t to, struct slice bytes, bool bulk)
{
    struct outgoing *out;
    bool is_gated = store_durable(replica->options.store) < replica->gate;

    if (!replica->is_open || replica->is_closing || replica->is_halted)
        return; /* like a lost message */
    if (workaround_is_on(replica, WORKAROUND_OUTBOX) &&
        (is_gated || !list_is_empty(&replica->outbox))) {
        if (replica->outbox_bytes + bytes.size > OUTBOX_BYTES) {
            replica->counters.dropped++;
            return; /* like a lost message */
        }
        out = calloc(1, sizeof *out);
        if (out == NULL)
            return;
        buffer_init(&out->bytes, 0);
        if (!buffer_append_slice(&out->bytes, bytes)) {
            buffer_deinit(&out->bytes);
            free(out);
            return;
        }
        out->sequence = replica->gate;
        out->to = to;
        out->bulk = bulk;
        replica->outbox_bytes += bytes.size;
        list_append(&replica->outbox, &out->link);
        replica->counters.gated++;
        workaround_hit(replica, WORKAROUND_OUTBOX);
        return;
    }
    replica->counters.messages_out++;
    replica->options.send(replica->options.owner, to, bytes, bulk);
}

void send_open_gate(struct replica *replica)
{
    struct list_link *link;

    while ((link = list_take_first(&replica->outbox)) != NULL) {
        struct outgoing *out = container_of(link, struct outgoing, link);

        if (out->sequence > store_durable(replica->options.store)) {
            list_prepend(&replica->outbox, link);
            return;
        }
        if (!replica->is_halted && !replica->is_closing) {
            replica->counters.messages_out++;
            replica->options.send(replica->options.owner, out->to,
                                  buffer_slice(&out->bytes), out->bulk);
        }
        replica->outbox_bytes -= out->bytes.size;
        buffer_deinit(&out->bytes);
        free(out);
    }
}

void send_close(struct replica *replica)
{
    struct list_link *link;

    for (unsigned i = 0; i < replica->peer_count; i++)
        batch_drop(replica->peers[i]);
    while ((link = list_take_first(&replica->outbox)) != NULL) {
        struct outgoing *out = container_of(link, struct outgoing, link);
        buffer_deinit(&out->bytes);
        free(out);
    }
}

void send_message(struct replica *replica, uint64_t to, const struct wire_message *message)
{
    struct follower *follower = follower_of(replica, to);
    struct buffer bytes;

    if (follower != NULL)
        batch_flush(replica, follower); /* preserves libraft's order */
    buffer_init(&bytes, 0);
    if (wire_encode(&bytes, message))
        send_bytes(replica, to, buffer_slice(&bytes), bytes.size > BULK_BYTES);
    buffer_deinit(&bytes);
}

/* libraft puts up to its whole in-flight window into one message. Cut, each piece
 * is a valid AppendEntries of its own. What goes beyond the bytes that may be in flight
 * is left out: libraft sends it again once the follower reports its position. */
static void send_append(struct replica *replica, uint64_t to,
                        const struct raft_append_entries *args)
{
    struct wire_message message = {.raft.type = RAFT_APPEND_ENTRIES,
                                   .round = replica->round};
    struct raft_append_entries *piece = &message.raft.append_entries;
    unsigned sent = 0;
    uint64_t total = 0;

    do {
        size_t bytes = 0;
        unsigned count = 0;

        if (total >= INFLIGHT_BYTES) {
            replica->counters.dropped++;
            return;
        }
        while (sent + count < args->n_entries) {
            size_t size = args->entries[sent + count].buf.len + 32;
            if (count > 0 && bytes + size > MESSAGE_BYTES)
                break;
            bytes += size;
            count++;
        }
        *piece = *args;
        if (sent > 0) {
            piece->prev_log_index += sent;
            piece->prev_log_term = args->entries[sent - 1].term;
        }
        piece->entries = count > 0 ? &args->entries[sent] : NULL;
        piece->n_entries = count;
        send_message(replica, to, &message);
        sent += count;
        total += bytes;
    } while (sent < args->n_entries);
}

static bool is_voter(const struct raft_configuration *conf, uint64_t id)
{
    const struct raft_server *server = conf_find(conf, id);

    return server != NULL && server->role == RAFT_VOTER;
}

/* Workaround P. To libraft it looks as if the rest had been lost on the way. */
static bool may_append(struct replica *replica, const struct follower *follower,
                       struct raft_append_entries *args)
{
    const struct raft *raft = &replica->raft;
    uint64_t change = raft->configuration_uncommitted_index;

    if (change == 0 || !workaround_is_on(replica, WORKAROUND_DEMOTION) ||
        args->prev_log_index + args->n_entries < change ||
        is_voter(&raft->configuration, follower->id) ||
        !is_voter(&raft->configuration_committed, follower->id))
        return true;
    workaround_hit(replica, WORKAROUND_DEMOTION);
    return workaround_withhold(args, change);
}

/* Among many members, a standby gets only two heartbeats per election timeout. It never
 * starts an election, and one response per timeout keeps it in libraft's PIPELINE mode. */
static bool can_skip_heartbeat(const struct replica *replica,
                               const struct follower *follower)
{
    return replica->raft.configuration.n > CLUSTER_BATCHING_ABOVE &&
           replica->now_ms - follower->appended_ms < replica->options.election_ms / 2;
}

/* Whether a message from libraft is a heartbeat that tells a standby nothing new. */
static bool is_redundant(const struct replica *replica, const struct follower *follower,
                         const struct raft_append_entries *args)
{
    raft_index match;

    return args->n_entries == 0 && can_skip_heartbeat(replica, follower) &&
           args->leader_commit <= follower->sent_commit &&
           !is_voter(&replica->raft.configuration, follower->id) &&
           raft_match_index(&replica->raft, follower->id, &match) == 0 &&
           match == args->prev_log_index;
}

int send_from_core(struct raft_io *io, struct raft_io_send *request,
                   const struct raft_message *raft, raft_io_send_cb done)
{
    struct replica *replica = io->impl;
    struct follower *follower = follower_of(replica, raft->server_id);
    struct wire_message message = {.raft = *raft};

    request->cb = done;
    if (follower == NULL ||
        (!workaround_is_on(replica, WORKAROUND_NEVER_FAIL) && !follower->is_up))
        return RAFT_NOCONNECTION;
    switch (raft->type) {
    case RAFT_INSTALL_SNAPSHOT:
        dump_ask(replica, follower, &raft->install_snapshot);
        break;
    case RAFT_APPEND_ENTRIES:
        if (is_redundant(replica, follower, &raft->append_entries))
            break;
        follower->appended_ms = replica->now_ms;
        if (may_append(replica, follower, &message.raft.append_entries) &&
            !batch_append(replica, follower, &message.raft.append_entries))
            send_append(replica, follower->id, &message.raft.append_entries);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        if (replica->seen_term == raft->append_entries_result.term &&
            replica->seen_from == follower->id)
            message.round = replica->seen_round;
        if (workaround_is_on(replica, WORKAROUND_RESULT) &&
            workaround_result(&message.raft.append_entries_result,
                              raft_last_index(&replica->raft)))
            workaround_hit(replica, WORKAROUND_RESULT);
        if (!batch_result(replica, follower, &message.raft.append_entries_result,
                          message.round))
            send_message(replica, follower->id, &message);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        if (workaround_is_on(replica, WORKAROUND_PRE_VOTE) &&
            workaround_pre_vote(&message.raft.request_vote_result, replica->term))
            workaround_hit(replica, WORKAROUND_PRE_VOTE);
        send_message(replica, follower->id, &message);
        break;
    default:
        send_message(replica, follower->id, &message);
        break;
    }
    /* At once: nothing is kept of the message, and libraft lets go of its entries. */
    done(request, 0);
    return 0;
}

static void send_heartbeat(struct replica *replica, struct follower *follower,
                           uint64_t match)
{
    struct raft *raft = &replica->raft;
    uint64_t commit = raft_commit_index(raft);
    struct wire_message message = {.raft.type = RAFT_APPEND_ENTRIES,
                                   .round = replica->round};

    if (!workaround_heartbeat(&message.raft.append_entries, raft_current_term(raft), match,
                              term_at(raft, match), commit))
        return;
    follower->sent_commit = message.raft.append_entries.leader_commit;
    follower->appended_ms = replica->now_ms;
    workaround_hit(replica, WORKAROUND_HEARTBEAT);
    send_message(replica, follower->id, &message);
}

/* With `only_new_commit`, only to peers that can accept an unsent commit index. */
static void heartbeat_peers(struct replica *replica, bool only_new_commit)
{
    struct raft *raft = &replica->raft;
    uint64_t commit = raft_commit_index(raft);

    if (!list_is_empty(&replica->outbox))
        return; /* the queued messages are sufficient */
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        struct follower *follower = follower_of(replica, server->id);
        raft_index match;

        if (server->id == raft->id || follower == NULL || follower->transfer != 0)
            continue;
        /* This runs for every message, and raft_match_index searches the configuration. */
        if (only_new_commit
                ? follower->checked_commit == commit
                : server->role != RAFT_VOTER && can_skip_heartbeat(replica, follower))
            continue;
        follower->checked_commit = commit;
        if (raft_match_index(raft, server->id, &match) != 0 ||
            (only_new_commit && (commit < match ? commit : match) <= follower->sent_commit))
            continue;
        send_heartbeat(replica, follower, match);
    }
}

void send_heartbeats(struct replica *replica)
{
    replica->last_heartbeat_ms = replica->now_ms;
    heartbeat_peers(replica, false);
}

void send_commit_index(struct replica *replica)
{
    struct raft *raft = &replica->raft;

    /* Skipped if entries after the commit index are in flight, because they carry it. With
     * batching, entries that are about to be sent count too: the store delays applied
     * entries for them, and the commit notification is delayed as well. */
    if (raft_commit_index(raft) != raft_last_index(raft) ||
        (replica->options.gathers &&
         store_visible(replica->options.store) < replica->applied_asked))
        return;
    heartbeat_peers(replica, true);
}
