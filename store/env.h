/* The node's durable storage: an LMDB environment with its tables and transactions.
 *
 * It holds Raft's term, vote and log, the configuration by index, the records, the history
 * and the sessions. Only the store thread writes. Any thread may read, in transactions
 * shorter than 100 ms (MDB_NOTLS). The simulator links an in-memory implementation that can
 * simulate crashes, so only env*.c may use LMDB.
 *
 * It is opened with MDB_NOMETASYNC: a commit writes the data, calls fdatasync, then writes
 * the meta page without syncing. Transaction N is therefore durable once commit N+1 or
 * env_sync() has returned. A power failure loses at most the last transaction and never
 * corrupts the file. */
#ifndef GW_STORE_ENV_H
#define GW_STORE_ENV_H

#include "base/error.h"

/* Order is part of the stored format: append only. */
enum env_table {
    ENV_META, /* short names → Raft term and vote, snapshot label, applied, format … */
    ENV_LOG,  /* u64 index → entry; checksummed */
    ENV_CONF, /* u64 index → configuration payload */
    ENV_RECORDS,  /* "route/hello", "_node/3" → record; checksummed */
    ENV_HISTORY,  /* u64 revision → what a configuration entry changed; checksummed */
    ENV_SESSIONS, /* client ID → last sequence and its result */
    ENV_STAGING,  /* a dump being received */
    ENV_TABLES
};

#define ENV_KEY_LIMIT        500
#define ENV_MAP_SIZE_DEFAULT (8ull << 30)

struct env;
struct txn;    /* read, or the single write transaction */
struct cursor; /* belongs to a transaction and ends before it */

struct env_options {
    const char *dir;         /* holds data.mdb; locked against a second process */
    uint64_t map_size_bytes; /* the limit that the map grows to; 0: the default */
    uint64_t headroom_bytes; /* tests: spare space in the map; 0: 1 GiB */
    bool maps_limit_at_once; /* for one large transaction, during which it cannot grow */
    bool create;             /* create it if absent, instead of GW_NOT_FOUND */
    const char *cluster_id;  /* GW_FOREIGN on a mismatch; NULL: not checked */
    bool skip_walk;          /* tests: skip the start-up verification */
};

/* After an unclean shutdown, a forked child first verifies all tables. Damage, such as a
 * wrong checksum or a page that crashes LMDB, then becomes GW_DAMAGED with the table and
 * key. Also fails with GW_LOCKED, GW_FOREIGN, GW_NEWER or GW_IO. */
enum result env_open(const struct env_options *options, struct env **ret_env,
                     struct error *err);
/* Records a clean shutdown. Accepts NULL. */
void env_close(struct env *env);

/* One write transaction at a time, on one thread. Reads never wait. */
enum result env_begin_read(struct env *env, struct txn **ret_txn);
enum result env_begin_write(struct env *env, struct txn **ret_txn);
/* Always ends the transaction. On an error nothing was written: GW_DISK_LOW if the disk is
 * full, GW_MAP_FULL at the map's limit, otherwise GW_IO. */
enum result txn_commit(struct txn *txn);
/* Ends a read transaction or discards a write transaction. Accepts NULL. */
void txn_abort(struct txn *txn);
/* Commits if `result` is GW_OK, and aborts otherwise. Returns the final result. */
static inline enum result txn_end(struct txn *txn, enum result result)
{
    if (result == GW_OK)
        return txn_commit(txn);
    txn_abort(txn);
    return result;
}
/* Makes the last commit durable. */
enum result env_sync(struct env *env);
/* After GW_DISK_LOW, tests whether the disk accepts writes again. No other thread may be
 * writing. On success, everything that readers see is durable. */
enum result env_probe_write(struct env *env);

/* GW_OK, GW_NOT_FOUND, GW_DAMAGED (checksum), GW_IO. The value is borrowed
 * until the transaction ends or writes again. Keys are at most 500 bytes. */
enum result txn_get(struct txn *txn, enum env_table table, struct slice key,
                    struct slice *ret_value);
enum result txn_put(struct txn *txn, enum env_table table, struct slice key,
                    struct slice value);
/* Also returns GW_OK if the key does not exist. */
enum result txn_delete(struct txn *txn, enum env_table table, struct slice key);
/* Tables keyed by u64 (LOG, CONF, HISTORY): native order is numeric order. */
enum result txn_get_at(struct txn *txn, enum env_table table, uint64_t index,
                       struct slice *ret_value);
enum result txn_put_at(struct txn *txn, enum env_table table, uint64_t index,
                       struct slice value);
/* Deletes low ≤ index ≤ high. */
enum result txn_delete_range(struct txn *txn, enum env_table table, uint64_t low,
                             uint64_t high);
enum result txn_clear(struct txn *txn, enum env_table table);
enum result txn_count(struct txn *txn, enum env_table table, uint64_t *ret_count);

/* Iterates in key order:
 *
 *     for (r = cursor_open(txn, table, start, &c); r == GW_OK; r = cursor_next(c))
 *         ... cursor_key(c) ...
 *     cursor_close(c);
 *
 * Returns GW_NOT_FOUND at the end. An empty `start` begins at the first key. The key and
 * value are borrowed until the next step. */
enum result cursor_open(struct txn *txn, enum env_table table, struct slice start,
                        struct cursor **ret_cursor);
enum result cursor_open_at(struct txn *txn, enum env_table table, uint64_t start,
                           struct cursor **ret_cursor);
enum result cursor_open_last(struct txn *txn, enum env_table table,
                             struct cursor **ret_cursor);
enum result cursor_next(struct cursor *cursor);
enum result cursor_previous(struct cursor *cursor);
struct slice cursor_key(const struct cursor *cursor);
uint64_t cursor_index(const struct cursor *cursor); /* u64-keyed tables */
struct slice cursor_value(const struct cursor *cursor);
void cursor_close(struct cursor *cursor);

struct env_usage {
    uint64_t used_bytes;   /* the file, which never shrinks */
    uint64_t data_bytes;   /* of those, pages that hold data */
    uint64_t mapped_bytes; /* the current size of the map */
    uint64_t map_bytes;    /* its limit */
    uint64_t free_disk_bytes;
};
void env_usage(struct env *env, struct env_usage *ret_usage);
/* Takes the file's pages out of the process's resident memory; they stay in the page cache.
 * Open transactions are not affected. Returns false if it could not. Any thread. */
bool env_release_pages(struct env *env);

#endif
