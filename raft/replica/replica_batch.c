/* Batching of small Raft messages.
 *
 * libraft sends one AppendEntries per follower and proposal, and a follower sends a result
 * for each. If the owner calls replica_flush once per loop iteration, consecutive entries
 * are merged into one message, and only the last of several results is sent. To the peer it
 * looks as if the proposals had arrived together or earlier results had been lost. The
 * commit index and the read round are those at the time of sending. */
#include "raft/replica/replica_internal.h"

/* A batch is small enough for the consensus link. */
#define GATHER_BYTES   (BULK_BYTES - 4096)
#define GATHER_ENTRIES 4096

void batch_drop(struct follower *follower)
{
    struct gathered *gathered = &follower->gathered;

    buffer_deinit(&gathered->entries);
    gathered->has_append = gathered->has_result = false;
}

static void flush_append(struct replica *replica, struct follower *follower)
{
    struct gathered *gathered = &follower->gathered;
    struct raft_append_entries *append = &gathered->append;
    struct raft *raft = &replica->raft;
    struct buffer bytes;

    gathered->has_append = false;
    if (is_leading(replica) && raft_current_term(raft) == append->term) {
        raft_index commit = raft_commit_index(raft), match;
        if (commit > append->leader_commit)
            append->leader_commit = commit;
        if (raft_match_index(raft, follower->id, &match) == 0 &&
            (commit < match ? commit : match) > follower->sent_commit)
            follower->sent_commit = commit < match ? commit : match;
    }
    buffer_init(&bytes, 0);
    if (!gathered->entries.failed && wire_encode_append(&bytes, append, replica->round,
                                                        buffer_slice(&gathered->entries)))
        send_bytes(replica, follower->id, buffer_slice(&bytes), false);
    buffer_deinit(&bytes);
    buffer_reset(&gathered->entries);
}

static void flush_result(struct replica *replica, struct follower *follower)
{
    struct gathered *gathered = &follower->gathered;
    struct wire_message message = {.raft.type = RAFT_APPEND_ENTRIES_RESULT,
                                   .raft.append_entries_result = gathered->result,
                                   .round = gathered->result_round};
    struct buffer bytes;

    gathered->has_result = false;
    buffer_init(&bytes, 0);
    if (wire_encode(&bytes, &message))
        send_bytes(replica, follower->id, buffer_slice(&bytes), false);
    buffer_deinit(&bytes);
}

void batch_flush(struct replica *replica, struct follower *follower)
{
    if (follower->gathered.has_append)
        flush_append(replica, follower);
    if (follower->gathered.has_result)
        flush_result(replica, follower);
}

void replica_flush(struct replica *replica)
{
    for (unsigned i = 0; i < replica->peer_count; i++)
        batch_flush(replica, replica->peers[i]);
    store_kick(replica->options.store);
}

static bool continues(const struct gathered *gathered,
                      const struct raft_append_entries *args, size_t size)
{
    const struct raft_append_entries *append = &gathered->append;

    return append->term == args->term &&
           append->prev_log_index + append->n_entries == args->prev_log_index &&
           gathered->last_term == args->prev_log_term &&
           append->n_entries + args->n_entries <= GATHER_ENTRIES &&
           gathered->entries.size + size <= GATHER_BYTES;
}

bool batch_append(struct replica *replica, struct follower *follower,
                  const struct raft_append_entries *args)
{
    struct gathered *gathered = &follower->gathered;
    size_t size = 0;

    if (!replica->options.gathers || args->n_entries == 0 ||
        args->n_entries > GATHER_ENTRIES)
        return false;
    for (unsigned i = 0; i < args->n_entries; i++)
        size += args->entries[i].buf.len + 32;
    if (size > GATHER_BYTES)
        return false;
    if (gathered->has_result || (gathered->has_append && !continues(gathered, args, size)))
        batch_flush(replica, follower);
    if (gathered->has_append) {
        replica->counters.gathered++;
    } else {
        gathered->has_append = true;
        gathered->append = *args;
        gathered->append.entries = NULL;
        gathered->append.n_entries = 0;
    }
    for (unsigned i = 0; i < args->n_entries; i++)
        wire_encode_entry(&gathered->entries, &args->entries[i]);
    gathered->append.n_entries += args->n_entries;
    gathered->append.leader_commit = args->leader_commit;
    gathered->last_term = args->entries[args->n_entries - 1].term;
    return true;
}

bool batch_result(struct replica *replica, struct follower *follower,
                  const struct raft_append_entries_result *result, uint64_t round)
{
    struct gathered *gathered = &follower->gathered;

    if (!replica->options.gathers || result->rejected != 0)
        return false;
    if (gathered->has_append ||
        (gathered->has_result &&
         (gathered->result.term != result->term ||
          gathered->result.last_log_index > result->last_log_index)))
        batch_flush(replica, follower);
    if (gathered->has_result)
        replica->counters.gathered++;
    if (!gathered->has_result || round > gathered->result_round)
        gathered->result_round = round;
    gathered->has_result = true;
    gathered->result = *result;
    return true;
}
