/* Byte limits on the log and on entries in flight.
 *
 * libraft's thresholds count entries: a snapshot every 8,192, with 1,024 trailing and 4,096
 * in flight to a follower. With entries of up to 8 MiB these bound nothing, so they are
 * adjusted by size. The snapshot threshold drops to one entry once the log has grown by
 * `snapshot_bytes`, the trailing entries must fit `trailing_bytes`, and the window must fit
 * INFLIGHT_BYTES.
 *
 * As a result, a follower that lags by more bytes than are kept gets a dump instead of
 * entries. */
#include "raft/replica/replica_internal.h"

#define TRAILING_STRETCH 3

static bool is_long(const struct replica *replica, uint64_t applied)
{
    return log_bytes_between(&replica->log_bytes, replica->label.index, applied) >=
           replica->options.snapshot_bytes;
}

void compact_update_thresholds(struct replica *replica, uint64_t applied)
{
    uint64_t threshold = replica->options.snapshot_threshold;

    raft_set_snapshot_threshold(&replica->raft,
                                is_long(replica, applied) ? 1 : (unsigned)threshold);
}

/* The last entry that may be compacted, given a peer that is receiving a dump or catching
 * up after one; 0: no limit. The peer's last entry is kept, because AppendEntries needs the
 * term of the preceding entry. */
static uint64_t needs_from(const struct replica *replica, struct follower *follower)
{
    raft_index match;

    if (follower->transfer != 0)
        return follower->transfer - 1;
    if (follower->caught_up == 0)
        return 0;
    if (raft_match_index(&replica->raft, follower->id, &match) != 0 ||
        match >= follower->caught_up) {
        follower->caught_up = 0;
        return 0;
    }
    return match > 0 ? match - 1 : 0;
}

/* The entries after a dump are kept too, or the peer would need another dump. This is
 * bounded: on a slow link with many writes a dump may never be recent enough, and memory
 * takes priority. */
static unsigned kept_for_dumps(const struct replica *replica, uint64_t index)
{
    uint64_t bytes = TRAILING_STRETCH * replica->options.trailing_bytes;
    uint64_t kept = 0;

    for (unsigned i = 0; is_leading(replica) && i < replica->peer_count; i++) {
        uint64_t from = needs_from(replica, replica->peers[i]);

        if (from != 0 && from < index && index - from > kept &&
            log_bytes_between(&replica->log_bytes, from, index) <= bytes)
            kept = index - from;
    }
    return (unsigned)kept;
}

void compact_begin(struct replica *replica)
{
    uint64_t index = raft_commit_index(&replica->raft);
    unsigned kept =
        log_bytes_fit(&replica->log_bytes, index, replica->options.trailing_bytes,
                      replica->options.snapshot_trailing);
    unsigned for_dumps = kept_for_dumps(replica, index);

    if (kept < for_dumps)
        kept = for_dumps;
    if (index - replica->label.index < replica->options.snapshot_threshold)
        replica->counters.compacted_by_bytes++;
    /* At least one, because io_snapshot_put treats 0 trailing entries as an install. */
    raft_set_snapshot_trailing(&replica->raft, kept > 0 ? kept : 1);
}

void compact_window(struct replica *replica)
{
    unsigned fit = log_bytes_fit(&replica->log_bytes, replica->log_bytes.next - 1,
                                 INFLIGHT_BYTES, INFLIGHT_LIMIT);

    raft_set_max_inflight_entries(&replica->raft, fit > 0 ? fit : 1);
}
