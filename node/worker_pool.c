/* A number is reused only after its worker has stopped, because a metrics shard and an
 * access log ring each allow one writer. */
#include "node/worker_pool.h"

#include "base/list.h"
#include "base/log.h"
#include "node/io_backend.h"
#include "node/memory.h"
#include "node/observe/access_log.h"
#include "node/observe/recent_errors.h"
#include "node/observe/spans.h"
#include "node/policy/limits/shared_counters.h"
#include "node/sandbox.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

static uint64_t most_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
        return 0;
    return limit.rlim_cur;
}

static unsigned free_number(const struct worker_pool *worker_pool)
{
    bool taken[SETTINGS_WORKERS_MAX] = {false};

    for (unsigned i = 0; i < worker_pool->count; i++)
        taken[worker_pool->numbers[i]] = true;
    for (unsigned n = 0; n < SETTINGS_WORKERS_MAX; n++)
        if (!taken[n] && worker_pool->leaving[n] == NULL)
            return n;
    return SETTINGS_WORKERS_MAX;
}

static void check_over(struct worker_pool *worker_pool)
{
    if (worker_pool->is_ending && worker_pool->drained >= worker_pool->count &&
        worker_pool->leaving_count == 0)
        worker_pool->over(worker_pool->owner);
}

static void on_drained(struct worker_pool *worker_pool, unsigned number)
{
    struct worker *gone = worker_pool->leaving[number];

    if (gone == NULL) {
        worker_pool->drained++;
    } else {
        worker_pool->leaving[number] = NULL;
        worker_pool->leaving_count--;
        worker_stop(gone);
        log_event(LOG_INFO, "main", "a worker has left", LOG_U64("worker", number),
                  LOG_MESSAGE("a removed worker has stopped"));
    }
    check_over(worker_pool);
}

static void on_worker_message(struct mail *mail, void *owner)
{
    struct worker_pool *worker_pool = owner;
    struct worker_mail *said = container_of(mail, struct worker_mail, mail);

    if (said->type == WORKER_DRAINED)
        on_drained(worker_pool, said->worker);
    for (unsigned i = 0; said->type == WORKER_SERVES && i < worker_pool->count; i++)
        if (worker_pool->numbers[i] == said->worker)
            worker_pool->serves(worker_pool->owner, i, said->revision);
    free(said);
}

enum result worker_pool_grow(struct worker_pool *worker_pool, unsigned count,
                             struct error *err)
{
    for (unsigned i = 0; i < worker_pool->count; i++)
        worker_count_set(worker_pool->workers[i], count);
    while (worker_pool->count < count) {
        unsigned number = free_number(worker_pool);
        if (number == SETTINGS_WORKERS_MAX)
            return error_set(err, GW_LIMIT,
                             "start worker %u: too many removed workers are still "
                             "draining; next: send SIGHUP again once they have stopped",
                             worker_pool->count);
        struct io_ring *ring;
        if (io_backend_open_ring(worker_pool->io, &ring, err) != GW_OK)
            return error_wrap(err, "start worker %u", worker_pool->count);
        const struct worker_options options = {
            .number = number,
            .count = count,
            .metrics = worker_pool->metrics,
            .control = &worker_pool->mailbox,
            .shared_counters = worker_pool->shared_counters,
            .access_log = worker_pool->access_log,
            .recent_errors = worker_pool->recent_errors,
            .spans = worker_pool->spans,
            .descriptors = most_descriptors(),
            .memory_bytes = memory_available_bytes(),
            .memory_used_bytes = memory_used_bytes,
            .ring = ring,
            .confine = sandbox_worker_thread,
            .node_name = slice_from_string(worker_pool->node_name)};
        if (worker_start(&options, &worker_pool->workers[worker_pool->count], err) != GW_OK)
            return error_wrap(err, "start worker %u", worker_pool->count);
        worker_pool->numbers[worker_pool->count++] = number;
    }
    return GW_OK;
}

enum result worker_pool_open(struct worker_pool *worker_pool, uv_loop_t *loop,
                             unsigned count, struct error *err)
{
    if (mailbox_open(&worker_pool->mailbox, loop, on_worker_message, worker_pool, err) !=
            GW_OK ||
        access_log_open(SETTINGS_WORKERS_MAX, &worker_pool->access_log, err) != GW_OK)
        return err->code;
    worker_pool->shared_counters = shared_counters_new();
    worker_pool->recent_errors = recent_errors_new();
    worker_pool->spans = spans_new(SETTINGS_WORKERS_MAX);
    if (worker_pool->shared_counters == NULL || worker_pool->recent_errors == NULL ||
        worker_pool->spans == NULL)
        return error_set(err, GW_NO_MEMORY, "start workers");
    mailbox_unref(&worker_pool->mailbox);
    return worker_pool_grow(worker_pool, count, err);
}

void worker_pool_shrink(struct worker_pool *worker_pool, unsigned count, uint32_t delay_ms,
                        uint32_t wait_ms)
{
    while (worker_pool->count > count && worker_pool->count > 1) {
        unsigned place = --worker_pool->count;
        worker_pool->leaving[worker_pool->numbers[place]] = worker_pool->workers[place];
        worker_pool->leaving_count++;
        worker_hand_over(worker_pool->workers[place], delay_ms, wait_ms);
    }
    for (unsigned i = 0; i < worker_pool->count; i++)
        worker_count_set(worker_pool->workers[i], count);
}

void worker_pool_relay(struct worker_pool *worker_pool, int fd)
{
    if (worker_pool->count == 0)
        close(fd);
    else
        worker_relay(worker_pool->workers[worker_pool->relayed++ % worker_pool->count], fd);
}

void worker_pool_drain(struct worker_pool *worker_pool, uint32_t delay_ms, uint32_t wait_ms,
                       bool is_handed_over)
{
    worker_pool->is_ending = true;
    for (unsigned i = 0; i < worker_pool->count; i++) {
        if (is_handed_over)
            worker_hand_over(worker_pool->workers[i], delay_ms, wait_ms);
        else
            worker_drain(worker_pool->workers[i], delay_ms, wait_ms);
    }
    check_over(worker_pool);
}

void worker_pool_close(struct worker_pool *worker_pool)
{
    for (unsigned i = 0; i < worker_pool->count; i++)
        worker_stop(worker_pool->workers[i]);
    worker_pool->count = 0;
    for (unsigned n = 0; n < SETTINGS_WORKERS_MAX; n++)
        worker_stop(worker_pool->leaving[n]);
    access_log_close(worker_pool->access_log);
    recent_errors_free(worker_pool->recent_errors);
    worker_pool->recent_errors = NULL;
    spans_free(worker_pool->spans);
    worker_pool->spans = NULL;
    mailbox_close(&worker_pool->mailbox, NULL);
}

void worker_pool_free_shared_counters(struct worker_pool *worker_pool)
{
    shared_counters_free(worker_pool->shared_counters);
    worker_pool->shared_counters = NULL;
}
