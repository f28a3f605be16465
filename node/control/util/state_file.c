/* The file is the content followed by a line with its hash. At most one write runs at a
 * time; content that is saved meanwhile is written after it. */
#include "node/control/util/state_file.h"

#include "base/hash.h"
#include "base/log.h"
#include "node/control/util/job.h"
#include "pki/keyfile.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define TRAILER_BYTES 17 /* 16 hexadecimal digits and a newline */

struct state_file {
    uv_loop_t *loop;
    char *path; /* owned */
    size_t limit_bytes;
    struct job job;
    bool is_job_running, is_closed;
    bool has_new_content;  /* saved since the job started */
    struct buffer content; /* changed only by the loop's thread, under `content_lock` */
    pthread_mutex_t content_lock; /* never held during I/O */
    bool is_dirty;                /* guarded by `content_lock` */
    pthread_mutex_t write_lock;
    bool has_warned; /* guarded by `write_lock` */
};

static void format_trailer(struct slice content, char out[TRAILER_BYTES + 1])
{
    snprintf(out, TRAILER_BYTES + 1, "%016" PRIx64 "\n", hash_stable(content));
}

static bool take_content(struct state_file *file, struct slice bytes)
{
    char trailer[TRAILER_BYTES + 1];

    if (bytes.size < TRAILER_BYTES)
        return false;
    const struct slice content = slice_sub(bytes, 0, bytes.size - TRAILER_BYTES);
    format_trailer(content, trailer);
    return slice_ends_with(bytes, slice_from_string(trailer)) &&
           buffer_append_slice(&file->content, content);
}

static void load(struct state_file *file)
{
    struct error err = ERROR_NONE;
    struct buffer bytes;

    buffer_init(&bytes, 0);
    if (keyfile_read(file->path, file->limit_bytes + TRAILER_BYTES, &bytes, &err) ==
            GW_OK &&
        !take_content(file, buffer_slice(&bytes)))
        error_set(&err, GW_MALFORMED, "read '%s': wrong checksum", file->path);
    buffer_deinit(&bytes);
    if (err.code != GW_OK && err.code != GW_NOT_FOUND)
        log_event(LOG_WARN, "main", "cache file ignored", LOG_STR("why", err.text),
                  LOG_MESSAGE("ignored a cache file that is unreadable or damaged"));
}

struct state_file *state_file_open(uv_loop_t *loop, const char *directory, const char *name,
                                   size_t limit_bytes)
{
    struct state_file *file = calloc(1, sizeof *file);

    if (file == NULL || asprintf(&file->path, "%s/%s", directory, name) < 0) {
        free(file);
        return NULL;
    }
    file->loop = loop;
    file->limit_bytes = limit_bytes;
    buffer_init(&file->content, 0);
    pthread_mutex_init(&file->content_lock, NULL);
    pthread_mutex_init(&file->write_lock, NULL);
    load(file);
    return file;
}

struct slice state_file_content(const struct state_file *file)
{
    return file == NULL ? SLICE("") : buffer_slice(&file->content);
}

/* Returns false if there is nothing to write. */
static bool copy_if_dirty(struct state_file *file, struct buffer *out)
{
    char trailer[TRAILER_BYTES + 1];

    pthread_mutex_lock(&file->content_lock);
    const bool is_dirty = file->is_dirty;
    file->is_dirty = false;
    if (is_dirty)
        buffer_append_slice(out, buffer_slice(&file->content));
    pthread_mutex_unlock(&file->content_lock);
    format_trailer(buffer_slice(out), trailer);
    buffer_append(out, trailer, TRAILER_BYTES);
    return is_dirty;
}

/* Also runs on a pool thread. */
void state_file_flush(struct state_file *file)
{
    struct error err = ERROR_NONE;
    struct buffer bytes;

    if (file == NULL)
        return;
    buffer_init(&bytes, 0);
    pthread_mutex_lock(&file->write_lock);
    if (copy_if_dirty(file, &bytes)) {
        if (bytes.failed)
            error_set(&err, GW_NO_MEMORY, "write '%s': out of memory", file->path);
        else
            keyfile_write(file->path, buffer_slice(&bytes), 0600, &err);
        if (err.code != GW_OK && !file->has_warned)
            log_event(LOG_WARN, "main", "cache file not written", LOG_STR("why", err.text),
                      LOG_MESSAGE("could not write a cache file"));
        file->has_warned = err.code != GW_OK;
        pthread_mutex_lock(&file->content_lock);
        file->is_dirty |= err.code != GW_OK;
        pthread_mutex_unlock(&file->content_lock);
    }
    pthread_mutex_unlock(&file->write_lock);
    buffer_deinit(&bytes);
}

static void destroy(struct state_file *file)
{
    pthread_mutex_destroy(&file->content_lock);
    pthread_mutex_destroy(&file->write_lock);
    buffer_deinit(&file->content);
    free(file->path);
    free(file);
}

static void run_job(struct job *job)
{
    state_file_flush(job->owner);
}

static void start_job(struct state_file *file);

static void on_job_done(struct job *job)
{
    struct state_file *file = job->owner;

    file->is_job_running = false;
    if (file->is_closed)
        destroy(file);
    else if (file->has_new_content)
        start_job(file);
}

static void start_job(struct state_file *file)
{
    file->has_new_content = false;
    file->is_job_running = true;
    job_start(&file->job, file->loop, run_job, on_job_done, file);
}

void state_file_save(struct state_file *file, struct slice content)
{
    struct buffer copy;

    if (file == NULL)
        return;
    if (content.size > file->limit_bytes) {
        log_event(LOG_WARN, "main", "cache file not written", LOG_STR("path", file->path),
                  LOG_STR("why", "the content is too large"),
                  LOG_MESSAGE("could not write a cache file"));
        return;
    }
    buffer_init(&copy, 0);
    const bool has_changed = !slice_equal(content, state_file_content(file)) &&
                             buffer_append_slice(&copy, content);
    pthread_mutex_lock(&file->content_lock);
    if (has_changed) {
        buffer_deinit(&file->content);
        file->content = copy;
        file->is_dirty = file->has_new_content = true;
    }
    const bool is_dirty = file->is_dirty;
    pthread_mutex_unlock(&file->content_lock);
    if (is_dirty && !file->is_job_running)
        start_job(file);
}

void state_file_close(struct state_file *file)
{
    if (file == NULL)
        return;
    state_file_flush(file);
    file->is_closed = true;
    if (!file->is_job_running)
        destroy(file);
}
