/* The size of LMDB's memory map, which grows with the data up to the configured limit.
 *
 * mdb_env_set_mapsize() unmaps the file, so no transaction may be open in this process. The
 * writer resizes between two of its transactions, at a moment without readers. It begins to
 * try long before the space is needed, and it never makes a reader wait for another reader.
 *
 * No second process has the map open: the directory's lock excludes it, and during a hot
 * restart the old process closes the environment before the new one opens it. */
#include "store/env_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <time.h>

#define HEADROOM_BYTES (1ull << 30)
#define URGENT_WAIT_S  1

/* A transaction cannot be resized or repeated, so the largest one must fit. It may replace
 * all data and put the old values into the history. */
static uint64_t bytes_needed(const struct env *env, uint64_t file_bytes)
{
    return 3 * file_bytes + env->headroom_bytes / 2;
}

static uint64_t bytes_wanted(const struct env *env, uint64_t file_bytes)
{
    return 3 * file_bytes + env->headroom_bytes;
}

static uint64_t size_for(const struct env *env, uint64_t file_bytes)
{
    const uint64_t step = env->headroom_bytes;
    const uint64_t size = (bytes_wanted(env, file_bytes) / step + 1) * step;

    return size < env->limit_bytes ? size : env->limit_bytes;
}

void env_map_init(struct env *env, const struct env_options *options, uint64_t file_bytes)
{
    env->limit_bytes =
        options->map_size_bytes != 0 ? options->map_size_bytes : ENV_MAP_SIZE_DEFAULT;
    env->headroom_bytes =
        options->headroom_bytes != 0 ? options->headroom_bytes : HEADROOM_BYTES;
    env->mapped_bytes =
        options->maps_limit_at_once ? env->limit_bytes : size_for(env, file_bytes);
}

void env_map_pin(struct env *env)
{
    pthread_mutex_lock(&env->map_lock);
    env->map_users++;
    pthread_mutex_unlock(&env->map_lock);
}

void env_map_unpin(struct env *env)
{
    pthread_mutex_lock(&env->map_lock);
    if (--env->map_users == 0)
        pthread_cond_signal(&env->map_unused);
    pthread_mutex_unlock(&env->map_lock);
}

static uint64_t file_bytes_of(struct env *env)
{
    MDB_envinfo info;
    MDB_stat stat;

    if (mdb_env_info(env->mdb, &info) != 0 || mdb_env_stat(env->mdb, &stat) != 0)
        return 0;
    return (info.me_last_pgno + 1) * (uint64_t)stat.ms_psize;
}

/* A failed resize leaves LMDB without any map, so the address space is tested first. */
static bool has_address_space(uint64_t bytes)
{
    void *trial =
        mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    return trial != MAP_FAILED && munmap(trial, bytes) == 0;
}

/* A long reader, such as a backup, must not delay every write. After a wait that timed out,
 * the next one is due when a quarter of the remaining space is used. */
static void wait_for_readers(struct env *env, uint64_t file_bytes)
{
    struct timespec until;

    if (file_bytes < env->wait_from_bytes)
        return;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += URGENT_WAIT_S;
    while (env->map_users > 0 &&
           pthread_cond_timedwait(&env->map_unused, &env->map_lock, &until) == 0)
        ;
    if (env->map_users > 0 && file_bytes < env->mapped_bytes)
        env->wait_from_bytes = file_bytes + (env->mapped_bytes - file_bytes) / 4;
}

enum result env_map_grow(struct env *env)
{
    int rc = 0;

    pthread_mutex_lock(&env->map_lock);
    const uint64_t file_bytes = env->is_unmapped ? 0 : file_bytes_of(env);
    const uint64_t size = size_for(env, file_bytes);
    if (size > env->mapped_bytes && bytes_wanted(env, file_bytes) > env->mapped_bytes) {
        if (bytes_needed(env, file_bytes) > env->mapped_bytes)
            wait_for_readers(env, file_bytes);
        if (env->map_users == 0 && has_address_space(size)) {
            rc = mdb_env_set_mapsize(env->mdb, size);
            env->is_unmapped = rc != 0;
            env->mapped_bytes = size;
            env->wait_from_bytes = 0;
        }
    }
    pthread_mutex_unlock(&env->map_lock);
    return env_write_result(env, rc);
}

/* Returns an address inside the map, or NULL if there are no records. */
static char *address_in_map(struct env *env)
{
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val key, value;
    char *address = NULL;

    if (mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &txn) != 0)
        return NULL;
    if (mdb_cursor_open(txn, env->tables[ENV_RECORDS], &cursor) == 0) {
        if (mdb_cursor_get(cursor, &key, &value, MDB_FIRST) == 0)
            address = key.mv_data;
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
    return address;
}

/* LMDB does not tell where its map begins, so the kernel is asked. MADV_DONTNEED loses no
 * data only in a shared mapping, whose permissions end with 's'. */
static bool release_mapping_at(char *address)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    char *line = NULL, *rest;
    size_t capacity = 0;
    bool is_released = false;

    if (maps == NULL)
        return false;
    while (!is_released && getline(&line, &capacity, maps) > 0) {
        const uintptr_t begin = (uintptr_t)strtoull(line, &rest, 16);
        const uintptr_t size = (uintptr_t)strtoull(rest + 1, &rest, 16) - begin;
        const uintptr_t offset = (uintptr_t)address - begin;
        if (offset < size && strncmp(rest, " r--s", 5) == 0)
            is_released = madvise(address - offset, size, MADV_DONTNEED) == 0;
    }
    free(line);
    fclose(maps);
    return is_released;
}

bool env_release_pages(struct env *env)
{
    env_map_pin(env);
    char *address = env->is_unmapped ? NULL : address_in_map(env);
    const bool is_released = address != NULL && release_mapping_at(address);
    env_map_unpin(env);
    return is_released;
}

/* Pages that deletes have freed stay in the file and are not counted here. */
static void count_tables(struct env *env, struct env_usage *usage)
{
    MDB_txn *txn;

    if (mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &txn) != 0) {
        usage->data_bytes = usage->used_bytes;
        return;
    }
    for (unsigned i = 0; i < ENV_TABLES; i++) {
        MDB_stat stat;

        if (mdb_stat(txn, env->tables[i], &stat) != 0)
            continue;
        usage->data_bytes +=
            (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) *
            (uint64_t)stat.ms_psize;
    }
    mdb_txn_abort(txn);
}

void env_usage(struct env *env, struct env_usage *ret_usage)
{
    struct env_usage usage = {.map_bytes = env->limit_bytes};
    struct statvfs fs;

    env_map_pin(env);
    if (!env->is_unmapped) {
        usage.mapped_bytes = env->mapped_bytes;
        usage.used_bytes = file_bytes_of(env);
        count_tables(env, &usage);
    }
    env_map_unpin(env);
    if (statvfs(env->dir, &fs) == 0)
        usage.free_disk_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    *ret_usage = usage;
}
