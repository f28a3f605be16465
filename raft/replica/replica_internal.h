/* The replica's state and internal functions, private to raft/replica.
 *
 *   replica.c           public interface: time, completions, leadership, views
 *   replica_propose.c   proposals and their results
 *   replica_receive.c   incoming messages
 *   replica_io.c        struct raft_io and raft_fsm over the store's queue
 *   replica_compact.c   byte limits on the log and on entries in flight
 *   replica_send.c      outgoing messages: outbox, heartbeats
 *   replica_dump.c      sending dumps (Raft snapshots) in pieces
 *   replica_stage.c     receiving dumps in pieces
 *   replica_batch.c     batching of small messages
 *   replica_read.c      linearizable reads by heartbeat rounds
 *   replica_change.c    membership changes and leadership transfer
 *   replica_restored.c  followers that lost acknowledged entries
 *   replica_single.c    terms of a sole voter */
#ifndef GW_RAFT_REPLICA_REPLICA_INTERNAL_H
#define GW_RAFT_REPLICA_REPLICA_INTERNAL_H

#include "raft/replica/conf.h"
#include "raft/replica/log_bytes.h"
#include "raft/replica/replica.h"
#include "raft/replica/wire.h"
#include "raft/replica/wire_dump.h"
#include "raft/replica/workarounds.h"

#include <raft.h>

#define MESSAGE_BYTES   (1u << 20) /* an AppendEntries is cut above this */
#define BULK_BYTES      (64u << 10)
#define COMMAND_BYTES   (8u << 20)
#define PROPOSALS_LIMIT 8192
#define PROPOSALS_BYTES (64u << 20) /* total of pending proposals */
#define OUTBOX_BYTES    (8u << 20)  /* behind the gate; more is dropped */
#define INFLIGHT_BYTES  (4u << 20)  /* of entries, to one peer */
#define INFLIGHT_LIMIT  4096        /* entries */
#define PEERS_LIMIT     (2 * CONF_SERVERS_LIMIT)
#define PEER_HINTS      1021 /* a prime, because ids are often evenly spaced */
#define MARKER_SIZE     8 /* what libraft has instead of a snapshot's data: a dump's id */

/* libraft functions that its header does not declare. Within libraft, only the uv backend
 * calls the first. */
void LegacyFireCompletedRequests(struct raft *r);
raft_term TrailTermOf(const struct raft_trail *t, raft_index index); /* asserts index > 0 */

/* The term of the entry at `index`; 0: not in the log (any more). */
static inline uint64_t term_at(const struct raft *raft, uint64_t index)
{
    return index == 0 ? 0 : TrailTermOf(&raft->trail, index);
}

struct io_job {
    struct store_job job; /* first */
    struct list_link outstanding;
    struct raft_io_append *append;
    struct raft_io_snapshot_put *put;
    raft_io_append_cb append_cb;
    raft_io_snapshot_put_cb put_cb;
    struct store_entry *entries;    /* owned; bytes borrowed from libraft */
    struct raft_configuration conf; /* snapshot's */
    bool is_take;
    uint64_t asked_ms;
    uint64_t from; /* STAGE: the sender */
};

struct outgoing {
    struct list_link link;
    uint64_t sequence; /* sent once this store sequence is durable */
    uint64_t to;
    bool bulk;
    struct buffer bytes;
};

/* Messages batched for a peer until the next replica_flush: an AppendEntries or a result,
 * never both. */
struct gathered {
    bool has_append, has_result;
    struct raft_append_entries append; /* `entries` is NULL: they are encoded */
    struct buffer entries;
    uint64_t last_term; /* of the last entry, or prev_log_term */
    struct raft_append_entries_result result;
    uint64_t result_round;
};

#define DUMP_WINDOW 8 /* pieces on their way to a peer */

/* A dump on its way to a peer. */
struct dump_out {
    bool is_asked, is_ready; /* requested from the owner; made by it */
    bool is_reading;         /* the owner reads piece `next` */
    bool is_pushing;         /* in push_on */
    bool is_installing;      /* all pieces arrived; InstallSnapshot was sent */
    bool was_installed;      /* … once at least */
    struct dump_about about;
    uint64_t acked, next;      /* pieces [acked, next) are on their way */
    size_t sizes[DUMP_WINDOW]; /* of those, by number */
    uint64_t progress_ms;      /* when the receiver last advanced */
    uint64_t said_ms;          /* the last message in either direction */
    uint64_t back_ms;          /* the last retransmission */
    uint64_t wait_ms;          /* the receiver is out of space: pause until then */
};

struct follower {
    uint64_t id;
    char address[24];
    bool is_up;
    uint64_t transfer; /* label index of the dump under way, or 0 */
    struct dump_out dump;
    uint64_t caught_up; /* after a dump: the index at which it has caught up; or 0 */
    uint64_t install_term, install_last_term, install_conf_index;
    struct slice install_conf; /* owned */
    uint64_t acked_round, heard_ms;
    uint64_t sent_commit; /* highest commit index that our own heartbeats carried to it */
    uint64_t checked_commit; /* `sent_commit` was compared with it since its last result */
    uint64_t appended_ms;    /* when it was last sent an AppendEntries */
    struct gathered gathered;
    struct store_position acked; /* the highest entry that it acknowledged in this term */
    bool is_restored;            /* it lost that entry and does not have it again yet */
    uint64_t suspected_ms, reminded_ms; /* when `acked` was last sent to it */
};

struct proposal {
    struct list_link link;
    struct replica *replica;
    struct raft_apply request;
    void *tag;
    enum replica_when when;
    char *command; /* while waiting; owned */
    size_t size;
    uint64_t wall_ms;
    uint64_t index;
    bool is_committed; /* per libraft; only then does an APPLY of `index` complete it */
    bool is_held;      /* libraft has `request` and will call back, or be closed, first */
    bool is_replied;   /* only waits for libraft to release it */
    struct replica_reply reply;
    bool is_removal; /* of a node record */
};

struct barrier {
    struct list_link link;
    void *tag;
    uint64_t round; /* 0: not asked yet */
    uint64_t index;
    enum result result;
};

struct label { /* libraft's snapshot: a log position without data */
    uint64_t index, term, conf_index;
    struct raft_configuration conf;
};

struct replica {
    struct replica_options options;
    struct raft raft;
    struct raft_io io;
    struct raft_fsm fsm;
    char address[24];
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    struct error boot_error;
    bool is_open, is_closing, is_halted;

    uint64_t now_ms, last_tick_ms, last_heartbeat_ms;
    uint64_t last_turn_ms; /* the owner's last loop iteration */
    bool is_stall_forgiven;
    uint64_t term, vote;        /* as last asked of the store */
    struct store_position lost; /* likewise; see store_boot */
    uint64_t log_next;          /* index of the next entry appended */
    struct log_bytes log_bytes;
    uint64_t gate; /* nothing is sent before this sequence is durable */
    struct label label;
    unsigned puts_in_flight;
    bool has_held;
    struct wire_message held; /* InstallSnapshot */
    uint64_t held_from;
    unsigned installs_in_flight;       /* of puts_in_flight */
    struct staging staged;             /* the dump being received, as committed … */
    uint64_t staging_id, staging_next; /* … and as asked of the store */
    unsigned staging_pending;
    struct wire_dump
        ahead[DUMP_WINDOW];  /* out-of-order pieces, by number; owns the bytes */
    struct list_link jobs;   /* io_job.outstanding */
    struct list_link outbox; /* outgoing */
    size_t outbox_bytes;
    struct follower *peers[PEERS_LIMIT];
    unsigned peer_count;
    uint16_t peer_hints[PEER_HINTS]; /* by id modulo its size: a likely index in `peers` */

    struct list_link waiting;   /* proposals: until the leader is ready */
    struct list_link abandoned; /* proposals replied to that libraft still holds */
    struct list_link submitted; /* in index order */
    struct list_link answered;  /* until visible */
    struct list_link ended;     /* to be replied to */
    size_t proposal_count, proposal_bytes;
    struct list_link barriers, ended_barriers;
    bool is_replying;

    uint64_t applied_asked,
        applied_done;         /* last command pushed to, and back from, the store */
    bool is_leader, is_ready; /* ready: everything before this term is applied */
    uint64_t election_last;   /* last index when elected */
    uint64_t log_now_ms;      /* the state machine's log time … */
    uint64_t log_now_at_ms;   /* … and when it got there; 0: before this start */
    uint64_t stamp_base_ms, stamp_at_ms;
    bool told_ready;

    uint64_t round, confirmed_round;
    uint64_t seen_term, seen_from, seen_round; /* as a follower */

    struct raft_change change;
    bool is_changing;
    uint64_t removal_index, removal_term; /* the last node removal that was submitted */
    struct raft_transfer transfer;
    bool is_transferring;
    struct raft_barrier barrier;
    bool is_barrier_pending;
    bool has_handicap; /* libraft's election timeout is a multiple of the option */

    /* The state last reported through `changed`. */
    int reported_state;
    uint64_t told_term, told_leader, told_conf;
    uint64_t leader_heard_ms;
    struct replica_counters counters;
};

bool workaround_is_on(const struct replica *replica, enum replica_workaround guard);
void workaround_hit(struct replica *replica, enum replica_workaround guard);
struct follower *follower_of(struct replica *replica, uint64_t id);
bool is_leading(const struct replica *replica);
/* Call after anything that may have changed libraft's state. */
void replica_after(struct replica *replica);

void replica_set_now(struct replica *replica, uint64_t now_ms);

/* replica_receive.c: delivers the message that was held back. */
void receive_release_held(struct replica *replica);

/* replica_propose.c */
/* Submits a waiting proposal to libraft. */
void proposals_submit(struct replica *replica, struct proposal *proposal);
/* Fails the waiting proposals with this result. */
void proposals_fail(struct replica *replica, enum result result);
/* Abandons the proposals that libraft holds. They may still be committed. */
void proposals_leave(struct replica *replica);
void proposals_answer(struct replica *replica);
void proposals_reply(struct replica *replica);

/* replica_compact.c: call before libraft checks whether to take a snapshot, and before it
 * takes one. */
void compact_update_thresholds(struct replica *replica, uint64_t applied);
void compact_begin(struct replica *replica);
/* Call after an append. Limits the entries in flight to a peer to INFLIGHT_BYTES. */
void compact_window(struct replica *replica);

/* replica_io.c */
void io_bind(struct replica *replica);
struct io_job *io_job_new(struct replica *replica, enum store_job_type type);
void io_complete(struct replica *replica, struct io_job *job);
void io_cancel_all(struct replica *replica);
/* Queued; nothing is sent before it is durable. */
void io_vote(struct replica *replica, uint64_t term, uint64_t vote);

/* replica_change.c: call before a command that removes a node record is appended. Cancels a
 * promotion that is still catching up, and delays new ones until the removal is visible. */
void change_before_removal(struct replica *replica);

/* replica_single.c: workaround M. Call after term and vote are loaded and before libraft
 * starts. */
void single_voter_start(struct replica *replica, const struct store_boot *boot);
void single_voter_before_tick(struct replica *replica);
/* Returns false if a TimeoutNow must not reach libraft. The node's own timer soon has the
 * same effect. */
bool single_voter_may_campaign(struct replica *replica);

/* replica_restored.c */
/* Leader: a rejection contradicts the peer's match index. */
void restored_suspect(struct replica *replica, struct follower *follower);
/* Leader: libraft has processed a result from the peer. */
void restored_note_match(struct replica *replica, struct follower *follower);
/* A message of raft/replica/wire_acked.h; `follower` may be NULL. Returns GW_MALFORMED if
 * it does not decode. */
enum result restored_receive(struct replica *replica, struct follower *follower,
                             struct slice bytes);
void restored_before_tick(struct replica *replica);
void restored_end_if_caught_up(struct replica *replica);
bool restored_abstains(const struct replica *replica);
bool restored_may_vote(const struct replica *replica,
                       const struct raft_request_vote *request);

/* replica_batch.c: batches a message until the owner flushes. Returns false if the caller
 * must send it now. */
bool batch_append(struct replica *replica, struct follower *follower,
                  const struct raft_append_entries *args);
bool batch_result(struct replica *replica, struct follower *follower,
                  const struct raft_append_entries_result *result, uint64_t round);
void batch_flush(struct replica *replica, struct follower *follower);
void batch_drop(struct follower *follower);

/* replica_send.c */
/* Sends the bytes if the outbox gate is open, and queues them otherwise. */
void send_bytes(struct replica *replica, uint64_t to, struct slice bytes, bool bulk);
int send_from_core(struct raft_io *io, struct raft_io_send *request,
                   const struct raft_message *message, raft_io_send_cb done);
void send_message(struct replica *replica, uint64_t to, const struct wire_message *message);
void send_open_gate(struct replica *replica);
void send_heartbeats(struct replica *replica);
/* Sends a new commit index to the followers at once. */
void send_commit_index(struct replica *replica);
void send_close(struct replica *replica);

/* replica_dump.c */
/* Starts a dump transfer. send_from_core calls it for an InstallSnapshot. */
void dump_ask(struct replica *replica, struct follower *follower,
              const struct raft_install_snapshot *args);
void dump_acked(struct replica *replica, struct follower *follower,
                const struct wire_dump *ack);
void dump_link_up(struct replica *replica, struct follower *follower);
void dump_tick(struct replica *replica);
/* Also safe if no dump is in progress. */
void dump_end(struct replica *replica, struct follower *follower, bool is_done);

/* replica_stage.c */
/* Returns GW_MALFORMED for an invalid piece. */
enum result stage_receive(struct replica *replica, struct follower *follower,
                          const struct wire_dump *piece);
void stage_complete(struct replica *replica, struct io_job *job);
/* Whether libraft would install a snapshot of this label. */
bool stage_is_wanted(const struct replica *replica, uint64_t index, uint64_t term);
/* Whether the whole dump is staged. If not, reports the progress to the sender. */
bool stage_is_complete(struct replica *replica, struct follower *follower, uint64_t id);
void stage_boot(struct replica *replica, const struct staging *staging);
/* Drops a staged dump whose state this node has already reached. */
void stage_drop_stale(struct replica *replica);
void stage_installed(struct replica *replica);

/* replica_read.c */
void read_progress(struct replica *replica);
/* Returns when a quorum last responded to this leader. */
uint64_t read_quorum_heard(const struct replica *replica);
void read_fail_all(struct replica *replica, enum result result);
void read_before_heartbeats(struct replica *replica);

#endif
