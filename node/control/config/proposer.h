/* The leader's pipeline of configuration writes. Each write is checked against the visible
 * state plus the entries in flight, so it need not wait for the disk. Queued writes are
 * checked in batches, in order, against one tentative catalog version.
 *
 * An entry carries the configuration sequence number that it extends. If that no longer
 * matches (GW_AGAIN), the pipeline pauses until nothing is in flight, reloads the visible
 * state and checks the writes again, a limited number of times.
 *
 * Control thread only. Small batches are checked inline and others on the thread pool. All
 * dependencies are hooks, so tests need no Raft member. */
#ifndef GW_NODE_CONTROL_CONFIG_PROPOSER_H
#define GW_NODE_CONTROL_CONFIG_PROPOSER_H

#include "node/control/config/write.h"

#define PROPOSER_TRIES       8
#define PROPOSER_QUEUE       1024         /* queued writes; more fail with GW_LIMIT */
#define PROPOSER_BATCH       64           /* writes per batch */
#define PROPOSER_BATCH_BYTES (256u << 10) /* body bytes per batch, or one write */
#define PROPOSER_QUICK_BYTES (32u << 10)  /* body bytes of an inline batch */
#define PROPOSER_QUICK_WALK  1000         /* resources that an inline batch scans */

struct proposer_hooks {
    void *owner;
    uv_loop_t *loop;
    struct mailbox *mailbox; /* receives the member's replies */
    /* Schedules proposer_turn() for the next loop iteration, so that the writes of this
     * iteration form one batch. NULL: each write is checked at once. */
    void (*soon)(void *owner);
    /* Takes the call. It is returned through proposer_called(). */
    void (*post)(void *owner, struct member_request *call);
    /* Returns the newest visible catalog version, borrowed, or NULL if there is none
     * yet. */
    struct catalog_version *(*visible)(void *owner);
    /* Fills write->regions. */
    void (*regions)(void *owner, struct write *write);
    uint64_t (*wall_ms)(void *owner);
    /* Any thread. If this client's request has already completed, fills the write's result,
     * revision and detail and returns true. May be NULL. */
    bool (*session_answer)(void *owner, struct write *write);
};

struct proposer {
    struct proposer_hooks hooks;
    struct list_link queue;     /* to be checked */
    struct list_link in_flight; /* proposed and no-op writes, in completion order */
    struct list_link again;     /* to be checked once more, in order */
    size_t queued;
    struct list_link checking; /* the current batch */
    bool is_checking;
    struct job job;
    struct catalog_version
        *tentative;         /* owned; used by the batch during a check; or NULL */
    uint64_t revision;      /* of the last completed write */
    uint64_t rebuild_index; /* the visible state must have reached it */
    bool is_rebuilding;
    bool is_ready; /* the barrier of this term has been passed */
    bool is_barrier_out;
    struct member_request barrier;
    uint64_t counters_again; /* writes checked once more */
};

void proposer_init(struct proposer *proposer, const struct proposer_hooks *hooks);
/* All writes must have completed: close the member first, so that it returns the calls in
 * flight. */
void proposer_deinit(struct proposer *proposer);

/* Takes the write until write->done. */
void proposer_submit(struct proposer *proposer, struct write *write);
void proposer_turn(struct proposer *proposer);
/* Handles a call that the member returned. False: it does not belong to the proposer. */
bool proposer_called(struct proposer *proposer, struct member_request *call);
/* Call it when a newer catalog version is visible. */
void proposer_visible(struct proposer *proposer);
/* Call it when this node loses leadership or the term changes. */
void proposer_lost(struct proposer *proposer);

#endif
