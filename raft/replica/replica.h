/* A Raft server without threads, sockets or clocks: libraft behind a small interface
 * (propose, receive, tick, store completion, send).
 *
 * A "dump" in this code is the Raft paper's snapshot: the full state, sent to a follower
 * that is too far behind. What libraft holds as its snapshot is only a "label", a log
 * position without data, because the state is already in the store.
 *
 * All use of libraft stays in this folder. The replica implements struct raft_io over the
 * store's queue, holds outgoing messages until the state they depend on is durable (the
 * outbox gate), sends its own heartbeats, and applies the workarounds for libraft 0.22.1's
 * known bugs (raft/replica/workarounds.h). It is called from one thread, the member's or
 * the simulator's, and callbacks run inside those calls. */
#ifndef GW_RAFT_REPLICA_REPLICA_H
#define GW_RAFT_REPLICA_REPLICA_H

#include "base/cluster/cluster_size.h"
#include "base/rng.h"
#include "store/dump_source.h"
#include "store/store.h"

struct replica;

enum replica_role { REPLICA_STANDBY, REPLICA_VOTER, REPLICA_SPARE };
enum replica_state { REPLICA_FOLLOWER, REPLICA_CANDIDATE, REPLICA_LEADER, REPLICA_HALTED };

/* Bits of replica_options.workarounds_off, for tests that show why each one is needed. */
enum replica_workaround {
    WORKAROUND_COMMIT = 1 << 0,        /* A */
    WORKAROUND_REJECT = 1 << 1,        /* B */
    WORKAROUND_HOLD = 1 << 2,          /* C */
    WORKAROUND_PRE_VOTE = 1 << 3,      /* D */
    WORKAROUND_HEARTBEAT = 1 << 4,     /* E: own heartbeats */
    WORKAROUND_TRANSFER = 1 << 5,      /* F */
    WORKAROUND_MEMBERSHIP = 1 << 6,    /* G */
    WORKAROUND_NEVER_FAIL = 1 << 7,    /* H */
    WORKAROUND_VOTE_KEPT = 1 << 8,     /* I */
    WORKAROUND_LABEL = 1 << 9,         /* snapshot labels */
    WORKAROUND_OUTBOX = 1 << 10,       /* the outbox gate */
    WORKAROUND_CHANGE_FIRST = 1 << 11, /* J: a change comes first in its message */
    WORKAROUND_RESULT = 1 << 12,       /* K: a result reports no more than our log holds */
    WORKAROUND_STALE = 1 << 13,        /* L: reply to an older term without libraft */
    WORKAROUND_ALONE = 1 << 14,        /* M: the only voter leads in a term of its own */
    WORKAROUND_COVERED = 1 << 15,      /* N: skip entries that were compacted */
    WORKAROUND_ANY_ROLE = 1 << 16,     /* O: a standby also grants votes */
    WORKAROUND_DEMOTION = 1 << 17, /* P: a demoted voter gets the change after its commit */
};
#define WORKAROUND_COUNT 18

/* When a successful proposal completes. A rejected one completes once the state that caused
 * the rejection is visible. */
enum replica_when {
    REPLICA_WHEN_VISIBLE, /* the next read of the store sees it */
    REPLICA_WHEN_APPLIED  /* once the result is known; use a barrier before reading */
};

/* The outcome of a proposal or a read barrier. */
struct replica_reply {
    enum result result; /* GW_OK; the command's own error; GW_NOT_LEADER: definitely not
                           applied; GW_UNKNOWN_OUTCOME: may still be applied */
    uint64_t index;
    struct store_apply_result answer; /* borrowed during the call */
};
typedef void (*replica_reply_fn)(void *owner, void *tag, const struct replica_reply *reply);

struct replica_options {
    uint64_t id;
    struct store *store; /* borrowed, loaded by replica_open */
    uint64_t now_ms;
    unsigned heartbeat_ms, election_ms;
    uint64_t snapshot_threshold; /* entries between snapshots; 8,192 */
    unsigned snapshot_trailing;  /* entries kept behind one; 1,024 */
    uint64_t snapshot_bytes;     /* of log between snapshots; 16 MiB */
    uint64_t trailing_bytes;     /* of log kept behind one, one entry at least; 8 MiB */
    unsigned transfer_ms; /* a dump without progress is aborted after this; 0: 30 election
                             timeouts */
    struct rng rng;
    unsigned workarounds_off;
    /* If true, messages to a peer are batched, and the owner must call replica_flush before
     * it waits. Otherwise each message is sent at once. */
    bool gathers;
    void *owner;
    /* Hands a message to the link; `message` is borrowed. `bulk`: not on the consensus
     * connection. */
    void (*send)(void *owner, uint64_t to, struct slice message, bool bulk);
    /* A proposal or barrier ended. */
    replica_reply_fn reply;
    /* Leader, term, role or configuration changed. */
    void (*changed)(void *owner);
    /* A lagging peer needs a dump: make it off-thread (store/dump_source.h), then call
     * replica_dump_ready. */
    void (*dump_wanted)(void *owner, uint64_t to);
    /* A piece of the dump is needed: read it off-thread, then call replica_dump_piece. One
     * at a time. */
    void (*dump_read)(void *owner, uint64_t to, uint64_t number);
    /* The dump is no longer needed. Work in progress for it must not report back. */
    void (*dump_over)(void *owner, uint64_t to);
};

/* Callbacks run inside calls, never during replica_open. `send` and `dump_*`
 * may run while libraft is at work: from inside those only replica_link,
 * replica_dump_ready, replica_dump_piece, replica_view and replica_counters may be called.
 * `reply` and `changed` may call anything but replica_close. */
enum result replica_open(const struct replica_options *options,
                         struct replica **ret_replica, struct error *err);
/* Completes pending requests with GW_UNKNOWN_OUTCOME or GW_CLOSED. The store thread must be
 * stopped first, because its jobs are reclaimed. */
void replica_close(struct replica *replica);

/* Call at least once per heartbeat interval. */
void replica_tick(struct replica *replica, uint64_t now_ms);
/* Sets the timeouts. This node waits `handicap` times as long before it starts an election,
 * but votes for others after `election_ms`. */
void replica_times(struct replica *replica, unsigned heartbeat_ms, unsigned election_ms,
                   unsigned handicap);
/* Handles a message from an authenticated peer. On GW_MALFORMED the caller closes the link
 * and counts the error. */
enum result replica_receive(struct replica *replica, uint64_t from, struct slice message,
                            uint64_t now_ms);
/* Call when the store signals completed jobs. Collects them, completes proposals and
 * releases the messages that waited for them. */
void replica_completed(struct replica *replica, uint64_t now_ms);
/* Sends the batched messages to the peers, and then the writes to the local disk. Call it
 * at the end of each loop iteration. */
void replica_flush(struct replica *replica);
/* The link to a peer went down or came up. */
void replica_link(struct replica *replica, uint64_t peer, bool up);
/* Reports that the dump for a peer is ready; NULL if it could not be made. */
void replica_dump_ready(struct replica *replica, uint64_t to,
                        const struct dump_about *about);
void replica_dump_piece(struct replica *replica, uint64_t to,
                        const struct dump_piece *piece);

/* Proposes an encoded command (envelope and body, raft/fsm/command.h). It is copied, and
 * the replica stamps the log time. Returns GW_NOT_LEADER without a reply on any other node
 * than the leader, and GW_NO_QUORUM if no quorum has responded for two election timeouts.
 * The command's result is reported only once the entry is durable on a majority. */
enum result replica_propose(struct replica *replica, struct slice command,
                            enum replica_when when, uint64_t now_ms, uint64_t wall_ms,
                            void *tag);
/* Linearizable read barrier. The reply carries the index that a reader must see, and comes
 * once a quorum has confirmed the leadership and that index is visible here. It writes
 * nothing: heartbeats carry a round number that responses echo (Raft thesis §6.4). */
enum result replica_barrier(struct replica *replica, uint64_t now_ms, void *tag);

/* Membership changes: leader only, one at a time. GW_OK means that the change has begun;
 * `changed` reports its end.
 *
 * Returns GW_AGAIN while another change is in progress, while a recently heard voter lacks
 * the last change (workaround G), or until an entry of this term is committed (a barrier is
 * then written, so that a retry soon succeeds). Other errors are GW_NOT_FOUND, GW_CONFLICT
 * (already in that state), GW_LIMIT (CONF_SERVERS_LIMIT) and GW_INVALID (the last voter).
 *
 * A proposal that removes a node record cancels a promotion that is still catching up.
 * Until that removal is visible, a promotion gets GW_AGAIN. */
enum result replica_add(struct replica *replica, uint64_t id);
enum result replica_assign(struct replica *replica, uint64_t id, enum replica_role role);
enum result replica_remove(struct replica *replica, uint64_t id);
enum result replica_transfer(struct replica *replica, uint64_t id); /* 0: the best voter */
/* Stops taking part for the life of the process (after an I/O error, or on request). */
void replica_halt(struct replica *replica);

struct replica_server {
    uint64_t id;
    enum replica_role role;
    uint64_t match;   /* leader only: log index it has; else 0 */
    bool is_restored; /* leader only: it lost acknowledged entries and is catching up */
};
struct replica_view {
    enum replica_state state;
    uint64_t term, leader; /* 0: none known */
    uint64_t last, commit, visible, revision;
    uint64_t stored;        /* the last log index on this node's disk */
    uint64_t staged_pieces; /* of the dump that this node is receiving */
    uint64_t
        lost_index; /* not 0: a restored copy, which abstains until it has this entry */
    uint64_t log_entries, log_bytes; /* in memory, and on the disk */
    bool is_ready; /* leader: all earlier terms are applied; it serves writes and reads */
    uint64_t leader_heard_ms; /* when this node last heard the leader (its own clock) */
    uint64_t quorum_heard_ms; /* leader: when a quorum last responded */
    uint64_t disk_wait_ms;    /* how long the oldest write to the disk has waited */
    /* The current log time. A ready leader stamps this value; other nodes estimate it and
     * are never ahead. */
    uint64_t log_ms;
    unsigned server_count;
    struct replica_server servers[CLUSTER_MEMBERS_MAX];
    uint64_t conf_index;
};
void replica_view(const struct replica *replica, struct replica_view *ret_view);

struct replica_counters { /* all monotonic */
    uint64_t gathered;    /* messages merged into another */
    uint64_t dropped;     /* messages over the queue limit for a peer or the disk */
    uint64_t restores;    /* times that this node found acknowledged entries missing */
    uint64_t compacted_by_bytes; /* snapshots triggered by the log's size in bytes */
    uint64_t messages_in, messages_out, malformed, gated, transfers, dumps_sent,
        dumps_installed, dump_pieces_sent, dump_pieces_received, dump_bytes_sent,
        dump_bytes_received, dump_resumes, dump_aborts, dumps_damaged, dumps_refused,
        snapshots_taken, guard_hits[WORKAROUND_COUNT], proposals, elections;
};
const struct replica_counters *replica_counters(const struct replica *replica);

#endif
