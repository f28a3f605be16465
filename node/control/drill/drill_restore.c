/* The digest is recomputed from the restored data, because the dump's own digest would
 * prove only that it was copied. This temporarily needs disk space for a second store. The
 * trial fails unless twice that is free, which is also a useful result. */
#include "node/control/drill/drill_restore.h"

#include "base/dir.h"
#include "base/log.h"
#include "base/time.h"
#include "node/control/core/control_internal.h"
#include "node/control/util/job.h"
#include "store/dump.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct restore_trial {
    struct job job;
    struct env *env; /* the node's own store */
    char dir[512];
    uint64_t took_ms;
    bool is_over, is_left, is_same;
    struct error err;
};

static void clear(const char *dir)
{
    struct dirent *entry;
    DIR *handle = dir_open(dir);

    while (handle != NULL && (entry = readdir(handle)) != NULL)
        unlinkat(dirfd(handle), entry->d_name, 0); /* "." and ".." stay */
    if (handle != NULL)
        closedir(handle);
    rmdir(dir);
}

static enum result sum_up(struct env *env, uint64_t *ret_digest)
{
    struct cursor *cursor = NULL;
    struct txn *txn;
    enum result result = env_begin_read(env, &txn);

    *ret_digest = 0;
    if (result != GW_OK)
        return result;
    for (result = cursor_open(txn, ENV_RECORDS, (struct slice){"", 0}, &cursor);
         result == GW_OK; result = cursor_next(cursor))
        *ret_digest += record_digest_of(cursor_key(cursor), cursor_value(cursor));
    cursor_close(cursor);
    txn_abort(txn);
    return result == GW_NOT_FOUND ? GW_OK : result;
}

static void restore(struct restore_trial *trial, struct slice dump)
{
    const struct env_options options = {.dir = trial->dir,
                                        .create = true,
                                        .maps_limit_at_once = true,
                                        .map_size_bytes = (1ull << 30) + 4 * dump.size};
    struct dump_header header;
    struct env *env = NULL;
    struct txn *txn;
    uint64_t digest;

    enum result result = dump_check(dump, &header);
    if (result != GW_OK || env_open(&options, &env, &trial->err) != GW_OK)
        return;
    result = env_begin_write(env, &txn);
    if (result == GW_OK)
        result = txn_end(txn, dump_install(txn, dump));
    if (result == GW_OK)
        result = env_sync(env);
    if (result == GW_OK)
        result = sum_up(env, &digest);
    trial->is_same = result == GW_OK && digest == header.state.digest;
    if (result != GW_OK)
        error_set(&trial->err, result, "write it: %s", result_text(result));
    env_close(env);
}

static void run(struct job *job)
{
    struct restore_trial *trial = job->owner;
    uint64_t began_ms = time_monotonic_ms();
    struct env_usage usage;
    struct buffer dump;

    clear(trial->dir); /* left by an interrupted trial */
    env_usage(trial->env, &usage);
    buffer_init(&dump, 0);
    if (usage.free_disk_bytes < 2 * usage.used_bytes)
        error_set(&trial->err, GW_DISK_LOW, "not enough disk space");
    else if (dump_build(trial->env, &dump) != GW_OK || mkdir(trial->dir, 0700) != 0)
        error_set(&trial->err, GW_IO, "save the state beside the node's own");
    else
        restore(trial, buffer_slice(&dump));
    buffer_deinit(&dump);
    clear(trial->dir);
    trial->took_ms = time_monotonic_ms() - began_ms;
}

static void done(struct job *job)
{
    struct restore_trial *trial = job->owner;

    if (trial->err.code != GW_OK)
        log_event(LOG_WARN, "drill", "restore failed", LOG_STR("why", trial->err.text),
                  LOG_MESSAGE("the restore drill failed"));
    trial->is_over = true;
    if (trial->is_left)
        free(trial);
}

struct restore_trial *restore_trial_start(struct control *control)
{
    struct restore_trial *trial = calloc(1, sizeof *trial);

    if (trial == NULL)
        return NULL;
    trial->env = control->env;
    snprintf(trial->dir, sizeof trial->dir, "%s/drill", control->options.data_dir);
    job_start(&trial->job, control->loop, run, done, trial);
    return trial;
}

bool restore_trial_take(struct restore_trial **trial, uint64_t *ret_ms, bool *ret_is_same)
{
    if (!(*trial)->is_over)
        return false;
    *ret_ms = (*trial)->took_ms;
    *ret_is_same = (*trial)->is_same;
    free(*trial);
    *trial = NULL;
    return true;
}

void restore_trial_leave(struct restore_trial *trial)
{
    if (trial == NULL)
        return;
    trial->is_left = true;
    if (trial->is_over)
        free(trial);
}
