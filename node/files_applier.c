#include "node/files_applier.h"

#include "base/log.h"

#include <pthread.h>
#include <stdlib.h>
#include <uv.h>

#define RETRY_MIN_MS  100
#define RETRY_MAX_MS  5000
#define CLOSE_WAIT_MS 2000
#define NS_PER_MS     1000000ull

struct files_applier {
    struct files_options options;
    pthread_t thread;
    uv_mutex_t mutex; /* guards everything below */
    uv_cond_t changed;
    struct metric_cell *failed, *pending;
    struct error status;
    bool should_load, is_closing, has_ended;
};

static bool should_retry(enum result result)
{
    return result != GW_OK && result != GW_INVALID;
}

/* With the mutex held. A retry is logged only when its cause changes. */
static void publish_status(struct files_applier *applier, const struct error *status)
{
    if (status->code == GW_INVALID)
        log_event(LOG_ERROR, "main", "resource files not applied",
                  LOG_STR("why", status->text),
                  LOG_STR("effect", "the stored configuration stays in force"),
                  LOG_STR("next", "correct the files and send SIGHUP"),
                  LOG_MESSAGE("the resource files are invalid and were not applied"));
    else if (should_retry(status->code) && strcmp(status->text, applier->status.text) != 0)
        log_event(LOG_WARN, "main", "resource files not applied yet; retrying",
                  LOG_STR("why", status->text),
                  LOG_MESSAGE("the resource files could not be applied yet; retrying"));
    applier->status = *status;
    metric_set(applier->failed, status->code == GW_INVALID);
    metric_set(applier->pending, should_retry(status->code));
}

/* With the mutex held. Returns when the change is settled, superseded or abandoned. */
static void apply_files(struct files_applier *applier)
{
    struct files_change change;
    uint64_t pause_ms = RETRY_MIN_MS;
    bool is_loaded = false;

    metric_set(applier->pending, 1);
    files_change_init(&change, &applier->options);
    while (!applier->is_closing && !applier->should_load) {
        struct error err = ERROR_NONE;

        uv_mutex_unlock(&applier->mutex);
        if (!is_loaded) {
            files_change_deinit(&change);
            files_change_init(&change, &applier->options);
            is_loaded = files_change_load(&change, &err) == GW_OK;
        }
        if (is_loaded && files_change_apply(&change, &err) == GW_OK)
            err = ERROR_NONE;
        uv_mutex_lock(&applier->mutex);
        if (applier->is_closing)
            break;
        publish_status(applier, &err);
        if (!should_retry(err.code) || applier->should_load)
            break;
        (void)uv_cond_timedwait(&applier->changed, &applier->mutex, pause_ms * NS_PER_MS);
        pause_ms = pause_ms * 2 < RETRY_MAX_MS ? pause_ms * 2 : RETRY_MAX_MS;
    }
    files_change_deinit(&change);
}

static void *run(void *argument)
{
    struct files_applier *applier = argument;

    uv_mutex_lock(&applier->mutex);
    while (!applier->is_closing) {
        if (applier->should_load) {
            applier->should_load = false;
            apply_files(applier);
        } else {
            uv_cond_wait(&applier->changed, &applier->mutex);
        }
    }
    applier->has_ended = true;
    uv_cond_broadcast(&applier->changed);
    uv_mutex_unlock(&applier->mutex);
    return NULL;
}

/* Signals stay with the main thread, so that they interrupt no read here. */
static int start_thread(struct files_applier *applier)
{
    sigset_t all, before;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int failure = pthread_create(&applier->thread, NULL, run, applier);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return failure;
}

enum result files_applier_open(const struct files_options *options, struct metrics *metrics,
                               struct files_applier **ret_applier, struct error *err)
{
    struct files_applier *applier = calloc(1, sizeof *applier);

    if (applier == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    applier->options = *options;
    applier->should_load = true;
    applier->failed =
        metrics_gauge(metrics, "gw_resource_files_failed",
                      "1 if the files of gwd -f are invalid or unreadable.", SLICE(""), -1);
    applier->pending = metrics_gauge(
        metrics, "gw_resource_files_pending",
        "1 while the files of gwd -f are waiting to be applied.", SLICE(""), -1);
    metric_set(applier->pending, 1);
    if (uv_mutex_init(&applier->mutex) == 0) {
        if (uv_cond_init(&applier->changed) == 0) {
            if (start_thread(applier) == 0) {
                *ret_applier = applier;
                return GW_OK;
            }
            uv_cond_destroy(&applier->changed);
        }
        uv_mutex_destroy(&applier->mutex);
    }
    free(applier);
    return error_set(err, GW_FAILED, "cannot start a thread");
}

void files_applier_reload(struct files_applier *applier)
{
    if (applier == NULL)
        return;
    uv_mutex_lock(&applier->mutex);
    applier->should_load = true;
    uv_cond_broadcast(&applier->changed);
    uv_mutex_unlock(&applier->mutex);
}

enum result files_applier_status(struct files_applier *applier, struct error *ret_status)
{
    *ret_status = ERROR_NONE;
    if (applier == NULL)
        return GW_OK;
    uv_mutex_lock(&applier->mutex);
    *ret_status = applier->status;
    uv_mutex_unlock(&applier->mutex);
    return ret_status->code;
}

void files_applier_close(struct files_applier *applier)
{
    if (applier == NULL)
        return;
    uv_mutex_lock(&applier->mutex);
    applier->is_closing = true;
    uv_cond_broadcast(&applier->changed);
    while (!applier->has_ended && uv_cond_timedwait(&applier->changed, &applier->mutex,
                                                    CLOSE_WAIT_MS * NS_PER_MS) == 0)
        continue;
    const bool has_ended = applier->has_ended;
    uv_mutex_unlock(&applier->mutex);
    if (!has_ended) {
        /* A read that hangs must not block a shutdown. The thread keeps its memory. */
        pthread_detach(applier->thread);
        return;
    }
    pthread_join(applier->thread, NULL);
    uv_cond_destroy(&applier->changed);
    uv_mutex_destroy(&applier->mutex);
    free(applier);
}
