/* The store thread's job queue, which writes Raft's data in order, with group commit.
 *
 * The member pushes jobs and never waits for the disk. A step runs the queued jobs in order
 * in one write transaction and commits it. The jobs are then returned as completed, with
 * the highest durable sequence. No message may be sent to a peer before the data that it
 * acknowledges is durable; the replica enforces that with store_durable().
 *
 * APPLY jobs run the state machine inside the write transaction, so the state and the
 * applied index commit atomically. They are returned once they have run, before that
 * commit. A batch of only APPLY jobs stays open so that it can share the next append's
 * commit: for `linger_us` if it changed the configuration, otherwise for `lazy_us`. It
 * commits immediately if a reader is waiting for it. docs/internals/architecture.md
 * describes the write path.
 *
 * The member thread calls push, take_completed, durable and visible. The store thread, or
 * the simulator's only thread, calls step. */
#ifndef GW_STORE_STORE_H
#define GW_STORE_STORE_H

#include "base/buffer.h"
#include "base/list.h"
#include "store/env.h"
#include "store/staging.h"

/* libraft's entry types 1, 2 and 3, repeated here so that the store does not need
 * libraft. */
enum store_entry_type { STORE_COMMAND = 1, STORE_BARRIER = 2, STORE_CHANGE = 3 };

enum store_job_type {
    STORE_APPEND,   /* log entries */
    STORE_TRUNCATE, /* drop the log from `index` on */
    STORE_VOTE,     /* term, vote and `lost` */
    STORE_APPLY,    /* one committed entry → state machine */
    STORE_SNAPSHOT, /* record the label, and trim the log to `trailing` entries before it */
    STORE_STAGE,  /* a piece of a dump that is being received; ID 0 drops the staged dump */
    STORE_INSTALL /* replace the state by the staged dump, clear the log */
};

struct store_entry { /* one log entry, as stored */
    uint64_t term;
    uint8_t type; /* libraft's: command, barrier, change */
    struct slice bytes;
};

/* A snapshot's Raft metadata. */
struct store_label {
    uint64_t index, term, conf_index;
    struct slice conf; /* encoded configuration, as in ENV_CONF */
};

/* The index and term of a log entry. Index 0: none. */
struct store_position {
    uint64_t index, term;
};

/* The result of applying an entry. It is deterministic: the same on every node. */
struct store_apply_result {
    enum result result;
    uint64_t revision;  /* after this entry */
    bool configuration; /* the entry advanced the revision */
    uint64_t now_ms;    /* log time after this entry */
    struct slice
        detail; /* owned by the job: encoded by the command, see raft/fsm/command.h */
};

struct store_job {
    struct list_link link;
    enum store_job_type type;
    uint64_t sequence; /* set by store_push */
    uint64_t index;    /* first index, index to truncate from, index applied */
    uint64_t term, vote;
    struct store_position lost;        /* VOTE: see store_boot */
    const struct store_entry *entries; /* APPEND: borrowed until completed */
    unsigned entry_count;
    struct slice bytes; /* APPLY: entry, STAGE: piece; owned by the submitter */
    unsigned trailing;
    struct store_label label;
    struct staging_piece piece; /* STAGE (but for its bytes), INSTALL: the id */
    uint64_t rest_bytes;    /* STAGE: remaining bytes of the dump, including this piece */
    struct staging staging; /* STAGE, out: the staging state */
    enum staging_outcome outcome;     /* STAGE, out */
    struct store_apply_result answer; /* APPLY, out */
    enum result result;               /* out: GW_OK, or an error that halted the store */
    void *owner;                      /* for the submitter's use */
};

/* Applies one committed command in the open write transaction and fills its result, whose
 * detail is empty or from malloc. A rejected command is not a failure: any return value
 * other than GW_OK is a disk error and halts the store. */
typedef enum result (*store_apply_fn)(void *owner, struct txn *txn, uint64_t index,
                                      struct slice entry,
                                      struct store_apply_result *answer);

struct store_options {
    struct env *env; /* borrowed */
    store_apply_fn apply;
    void *owner;
    void (*wake)(void *owner);  /* store thread: jobs completed, or visible moved */
    unsigned lazy_us;           /* how long an apply-only batch may stay open; 5,000 */
    unsigned linger_us;         /* and how long once it changed the configuration */
    uint64_t stage_spare_bytes; /* disk space that a dump must leave free; 64 MiB */
    /* The submitter calls store_kick() after pushing a batch. The store thread then wakes
     * once for the whole batch, instead of committing the first job alone. */
    bool is_kicked;
};

struct store;

enum result store_open(const struct store_options *options, struct store **ret_store,
                       struct error *err);
void store_close(struct store *store);
/* Start and stop the store thread. The simulator never calls these. store_stop() commits
 * the open transaction and makes it durable. */
enum result store_start(struct store *store, struct error *err);
void store_stop(struct store *store);
/* Returns all incomplete jobs, whether not yet run or not yet durable, and discards the
 * open transaction. No thread may be stepping. */
void store_cancel(struct store *store, struct list_link *ret_jobs);

/* Fault injection; any thread. The store thread sleeps `delay_ms` before each batch, until
 * `until_ms` on the monotonic clock or until store_stop(). */
void store_slow(struct store *store, uint64_t delay_ms, uint64_t until_ms);
void store_push(struct store *store, struct store_job *job);
/* Wakes the store thread. Call it on the thread that pushes jobs. */
void store_kick(struct store *store);
/* Asks that what was applied is committed now rather than lazily. */
void store_want_visible(struct store *store);
/* Runs one batch. Returns false when there was nothing to do. *ret_next_us:
 * when to step again at the latest even without a push (UINT64_MAX: never). */
bool store_step(struct store *store, uint64_t now_us, uint64_t *ret_next_us);
/* Takes the completed jobs, in order. APPLY jobs complete as soon as they have run. */
void store_take_completed(struct store *store, struct list_link *ret_jobs);
uint64_t store_durable(const struct store *store); /* sequence */
/* The last index, and the revision, committed to the env: what readers see. */
uint64_t store_visible(const struct store *store);
uint64_t store_revision(const struct store *store);
/* Any thread: the digest of the state as of a visible index among the last DIGESTS_KEPT. */
bool store_digest_at(struct store *store, uint64_t index, uint64_t *ret_digest);
/* An I/O error happened: nothing more is written, jobs complete with GW_HALTED. */
bool store_is_halted(const struct store *store);
/* Why the store halted, or GW_OK if it has not. After GW_DISK_LOW, a new store on the same
 * environment can continue once there is space (env_probe_write). Other errors are
 * permanent. */
enum result store_halt_cause(const struct store *store);

/* The state loaded at start-up: term, vote, label (from max(snapshot, applied)) and log. */
struct store_boot {
    uint64_t term, vote;
    /* The last entry that this node acknowledged before its data directory was restored
     * from an older copy, until it has caught up (raft/replica/replica_restored.c). */
    struct store_position lost;
    struct store_label label; /* index 0: none */
    uint64_t first;           /* index of entries[0] */
    struct store_entry *entries;
    size_t entry_count;
    uint64_t applied, revision;
    uint64_t now_ms; /* log time of the state */
    struct staging staging;
};
/* Everything in the boot is owned by the caller: store_boot_free. */
enum result store_load(struct store *store, struct store_boot *ret_boot, struct error *err);
void store_boot_free(struct store_boot *boot);

/* The first configuration and entries of a new cluster, in one synced
 * transaction (cluster init): `conf` becomes entry 1, `entries` 2 and up, all of
 * term 1. GW_CONFLICT if there is a log already. */
enum result store_bootstrap(struct env *env, struct slice conf,
                            const struct store_entry *entries, size_t count,
                            struct error *err);

#endif
