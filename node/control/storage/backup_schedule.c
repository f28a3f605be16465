/* The time of the last backup is read from the directory, so a node that restarts
 * often neither backs up at every start nor skips its backups. A missing directory is
 * not created: a mount is probably missing, and the backup would go to the wrong disk. */
#include "node/control/storage/backup_schedule.h"

#include "base/dir.h"
#include "base/log.h"
#include "base/time.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NAMES_MAX  20000
#define STAMP_SIZE 16 /* 20260102T030405Z */
#define SUFFIX     ".gwsnap"
#define PATH_BYTES 4600

struct backup_schedule {
    struct control *control;
    const char *dir; /* borrowed */
    uint64_t every_ms, keep;
    uint64_t due_ms; /* monotonic */
    bool is_busy;
    struct backup_write write;
    char part[PATH_BYTES];
    struct backup_schedule_counts counts;
};

/* ---- names ---- */

static void stamp_of(uint64_t wall_ms, char *out)
{
    struct time_civil civil;

    time_civil(wall_ms, &civil);
    snprintf(out, STAMP_SIZE + 1, "%04u%02u%02uT%02u%02u%02uZ", (unsigned)civil.year,
             civil.month, civil.day, civil.hour, civil.minute, civil.second);
}

static bool stamp_parse(struct slice text, uint64_t *ret_wall_ms)
{
    char spaced[32];

    if (text.size != STAMP_SIZE)
        return false;
    const char *t = text.data;
    snprintf(spaced, sizeof spaced, "%.4s-%.2s-%.2sT%.2s:%.2s:%.2sZ", t, t + 4, t + 6,
             t + 9, t + 11, t + 13);
    return t[8] == 'T' && t[15] == 'Z' &&
           time_parse(slice_from_string(spaced), ret_wall_ms);
}

bool backup_schedule_is_ours(struct slice name, const char *node, uint64_t *ret_made_ms)
{
    const size_t size = strlen(node);
    uint64_t revision;

    if (!slice_starts_with(name, slice_from_string(node)) ||
        !slice_ends_with(name, SLICE(SUFFIX)) || name.size <= size + sizeof SUFFIX)
        return false;
    struct slice rest =
        slice_sub(name, size, name.size - size - (sizeof SUFFIX - 1)); /* -TIME-rREVISION */
    return rest.size > 1 + STAMP_SIZE + 2 && rest.data[0] == '-' &&
           rest.data[1 + STAMP_SIZE] == '-' && rest.data[2 + STAMP_SIZE] == 'r' &&
           stamp_parse(slice_sub(rest, 1, STAMP_SIZE), ret_made_ms) &&
           slice_parse_u64(slice_from(rest, 3 + STAMP_SIZE), &revision);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Lists this node's backups, oldest first: the names sort by time. The caller frees
 * each name and the array. */
static size_t list_ours(const char *dir, const char *node, char ***ret_names)
{
    char **names = calloc(NAMES_MAX, sizeof *names);
    struct dirent *entry;
    uint64_t made_ms;
    size_t count = 0;
    DIR *handle = names == NULL ? NULL : dir_open(dir);

    while (handle != NULL && count < NAMES_MAX && (entry = readdir(handle)) != NULL) {
        if (backup_schedule_is_ours(slice_from_string(entry->d_name), node, &made_ms) &&
            (names[count] = strdup(entry->d_name)) != NULL)
            count++;
    }
    if (handle != NULL)
        closedir(handle);
    if (names != NULL)
        qsort(names, count, sizeof *names, by_name);
    *ret_names = names;
    return count;
}

static void free_names(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    free(names);
}

/* ---- one backup, on the pool ---- */

static void prune(const struct backup_schedule *schedule)
{
    char **names, path[PATH_BYTES];
    size_t count = list_ours(schedule->dir, schedule->write.node, &names);

    for (size_t i = 0; i + schedule->keep < count; i++) {
        snprintf(path, sizeof path, "%s/%s", schedule->dir, names[i]);
        unlink(path);
    }
    free_names(names, count);
}

static enum result put_in_place(struct backup_schedule *schedule)
{
    struct backup_write *write = &schedule->write;
    char path[PATH_BYTES], stamp[STAMP_SIZE + 1];

    stamp_of(write->made_ms, stamp);
    snprintf(path, sizeof path, "%.4200s/%s-%s-r%llu" SUFFIX, schedule->dir, write->node,
             stamp, (unsigned long long)write->revision);
    int dir = open(schedule->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_there = dir >= 0 && fsync(write->fd) == 0 &&
                    rename(schedule->part, path) == 0 && fsync(dir) == 0;
    if (!is_there)
        error_set(&write->err, GW_IO, "write '%s': %s", path, strerror(errno));
    if (dir >= 0)
        close(dir);
    return write->err.code;
}

static void run(struct job *job)
{
    struct backup_schedule *schedule = job->owner;
    struct backup_write *write = &schedule->write;

    snprintf(schedule->part, sizeof schedule->part, "%.4200s/.%s" SUFFIX ".part",
             schedule->dir, write->node);
    write->fd = open(schedule->part, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (write->fd < 0) {
        error_set(&write->err, GW_IO, "write '%s': %s", schedule->part, strerror(errno));
        return;
    }
    backup_write_run(write);
    if (write->err.code == GW_OK)
        put_in_place(schedule);
    if (write->err.code == GW_OK)
        prune(schedule);
    else
        unlink(schedule->part);
    close(write->fd);
}

static void done(struct job *job)
{
    struct backup_schedule *schedule = job->owner;
    const struct backup_write *write = &schedule->write;
    uint64_t wait_ms = schedule->every_ms;

    schedule->is_busy = false;
    if (write->err.code == GW_OK) {
        schedule->counts.done++;
        schedule->counts.last_ms = write->made_ms;
        schedule->counts.last_bytes = write->size;
        log_event(LOG_INFO, "backup", "backup written", LOG_STR("dir", schedule->dir),
                  LOG_U64("revision", write->revision), LOG_U64("bytes", write->size),
                  LOG_MESSAGE("wrote a scheduled backup"));
    } else {
        schedule->counts.failed++;
        if (wait_ms > BACKUP_SCHEDULE_RETRY_MS)
            wait_ms = BACKUP_SCHEDULE_RETRY_MS;
        log_event(LOG_ERROR, "backup", "backup failed", LOG_STR("why", write->err.text),
                  LOG_U64("again_in_ms", wait_ms),
                  LOG_MESSAGE("a scheduled backup failed and will be retried"));
    }
    schedule->due_ms = control_now_ms(schedule->control) + wait_ms;
}

/* ---- scheduling ---- */

/* Starts a backup when one is due. Called about once a second. */
static void backup_schedule_tick(struct backup_schedule *schedule, uint64_t now_ms)
{
    if (schedule == NULL || schedule->is_busy || now_ms < schedule->due_ms ||
        schedule->control->is_ending || schedule->control->visible_index == 0)
        return;
    if (schedule->control->divergence.is_quarantined)
        return; /* a backup of a diverged state would displace a good one */
    backup_write_init(&schedule->write, schedule->control);
    schedule->is_busy = true;
    job_start(&schedule->write.job, schedule->control->loop, run, done, schedule);
}

/* Returns when the newest existing backup becomes too old. */
static uint64_t first_due(const struct backup_schedule *schedule, uint64_t now_ms,
                          uint64_t wall_ms)
{
    const char *node = schedule->control->options.identity.name;
    char **names;
    size_t count = list_ours(schedule->dir, node, &names);
    uint64_t made_ms = 0;

    if (count > 0)
        backup_schedule_is_ours(slice_from_string(names[count - 1]), node, &made_ms);
    free_names(names, count);
    /* A backup from the future is ignored, because clocks can jump. */
    if (made_ms == 0 || made_ms > wall_ms || wall_ms - made_ms >= schedule->every_ms)
        return now_ms;
    return now_ms + schedule->every_ms - (wall_ms - made_ms);
}

/* Sets *ret_schedule to NULL if no backups are configured. */
static enum result backup_schedule_open(struct control *control,
                                        struct backup_schedule **ret_schedule,
                                        struct error *err)
{
    const struct control_options *options = &control->options;
    struct backup_schedule *schedule;

    *ret_schedule = NULL;
    if (options->backup_dir == NULL || options->backup_every_ms == 0)
        return GW_OK;
    schedule = calloc(1, sizeof *schedule);
    if (schedule == NULL)
        return error_set(err, GW_NO_MEMORY, "open the backup schedule");
    schedule->control = control;
    schedule->dir = options->backup_dir;
    schedule->every_ms = options->backup_every_ms;
    schedule->keep = options->backup_keep;
    schedule->due_ms = first_due(schedule, control_now_ms(control), time_wall_ms());
    *ret_schedule = schedule;
    return GW_OK;
}

/* Call it when no call or job is in progress. Accepts NULL. */
static void backup_schedule_free(struct backup_schedule *schedule)
{
    free(schedule);
}

const struct backup_schedule_counts *
backup_schedule_counts(const struct backup_schedule *schedule)
{
    return &schedule->counts;
}

static enum result on_listen(struct control *control, struct error *err)
{
    return backup_schedule_open(control, &control->schedule, err);
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    backup_schedule_tick(control->schedule, now_ms);
}

static void on_close(struct control *control)
{
    backup_schedule_free(control->schedule);
    control->schedule = NULL;
}

static struct control_module backup_schedule_module = {
    .name = "backup_schedule",
    .order = ORDER_BACKUP_SCHEDULE,
    .listen = on_listen,
    .tick_1s = on_tick_1s,
    .close = on_close,
};
CONTROL_MODULE(backup_schedule_module);
