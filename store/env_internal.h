/* The LMDB environment's private state, shared by env.c, env_directory.c, env_map.c and
 * env_txn.c. */
#ifndef GW_STORE_ENV_INTERNAL_H
#define GW_STORE_ENV_INTERNAL_H

#include "base/buffer.h"
#include "store/env.h"

#include <lmdb.h>
#include <pthread.h>

struct env {
    MDB_env *mdb;
    MDB_dbi tables[ENV_TABLES];
    int lock_fd;
    char *dir;
    uint64_t limit_bytes, headroom_bytes;
    uint64_t wait_from_bytes; /* no wait for readers while the file is smaller */
    pthread_mutex_t map_lock;
    pthread_cond_t map_unused;
    unsigned map_users;    /* under map_lock */
    uint64_t mapped_bytes; /* changes only while there are no users */
    bool is_unmapped;      /* likewise: a resize failed, and LMDB cannot be used */
    bool failed;           /* a write failed: the shutdown is not clean */
};

/* A write transaction's cache of short ENV_META values. Every applied entry reads and
 * writes the same few, and a commit holds many entries. So each value is read from LMDB
 * once, and written back at the commit. */
#define KEPT_COUNT 6
#define KEPT_KEY   8
#define KEPT_VALUE 48

struct kept {
    char key[KEPT_KEY], value[KEPT_VALUE];
    uint8_t key_size, value_size; /* key_size 0: unused */
    bool is_put;                  /* not written to LMDB yet */
};

struct txn {
    struct env *env;
    MDB_txn *mdb;
    bool is_write;
    struct buffer scratch; /* a value with its checksum, being put */
    struct kept kept[KEPT_COUNT];
};

/* Converts an LMDB return code. A failed write also marks the shutdown as unclean. */
enum result env_result(int rc);
enum result env_write_result(struct env *env, int rc);

/* env_directory.c. -1: the path is too long. */
int env_path(char *out, size_t size, const char *dir, const char *name);
/* GW_LOCKED if another process holds the lock. */
enum result env_lock(struct env *env, struct error *err);
/* Whether the last shutdown was clean and the file has not changed since. Also stores the
 * file's size in *ret_bytes, if the file exists. */
bool env_mark_matches(const char *dir, uint64_t *ret_bytes);
void env_mark_write(const char *dir);
void env_claim_reader_table(const struct env *env);

/* env_map.c */
void env_map_init(struct env *env, const struct env_options *options, uint64_t file_bytes);
/* The map stays where it is between these two calls. Any thread; calls may nest. */
void env_map_pin(struct env *env);
void env_map_unpin(struct env *env);
/* Grows the map if that is due and possible. Call it before a write transaction. */
enum result env_map_grow(struct env *env);

/* env_txn.c */
int env_sign(struct env *env, MDB_txn *txn);

#endif
