/* Numbers are given again only once the worker that had one is gone: a metrics shard and a
 * ring of the access log have one writer each. */
#include "node/crew.h"

#include "base/list.h"
#include "base/log.h"
#include "node/memory.h"
#include "node/observe/access_log.h"
#include "node/observe/recall.h"
#include "node/observe/spans.h"
#include "node/policy/limits/ledger.h"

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

static unsigned free_number(const struct crew *crew)
{
    bool taken[SETTINGS_WORKERS_MAX] = {false};

    for (unsigned i = 0; i < crew->count; i++)
        taken[crew->numbers[i]] = true;
    for (unsigned n = 0; n < SETTINGS_WORKERS_MAX; n++)
        if (!taken[n] && crew->leaving[n] == NULL)
            return n;
    return SETTINGS_WORKERS_MAX;
}

static void check_over(struct crew *crew)
{
    if (crew->is_ending && crew->drained >= crew->count && crew->leaving_count == 0)
        crew->over(crew->owner);
}

static void on_drained(struct crew *crew, unsigned number)
{
    struct worker *gone = crew->leaving[number];

    if (gone == NULL) {
        crew->drained++;
    } else {
        crew->leaving[number] = NULL;
        crew->leaving_count--;
        worker_stop(gone);
        log_event(LOG_INFO, "main", "a worker has left", LOG_U64("worker", number));
    }
    check_over(crew);
}

static void on_said(struct mail *mail, void *owner)
{
    struct crew *crew = owner;
    struct worker_mail *said = container_of(mail, struct worker_mail, mail);

    if (said->type == WORKER_DRAINED)
        on_drained(crew, said->worker);
    for (unsigned i = 0; said->type == WORKER_SERVES && i < crew->count; i++)
        if (crew->numbers[i] == said->worker)
            crew->serves(crew->owner, i, said->revision);
    free(said);
}

enum result crew_grow(struct crew *crew, unsigned count, struct error *err)
{
    for (unsigned i = 0; i < crew->count; i++)
        worker_count_set(crew->workers[i], count);
    while (crew->count < count) {
        unsigned number = free_number(crew);
        if (number == SETTINGS_WORKERS_MAX)
            return error_set(err, GW_LIMIT,
                             "start worker %u: too many that were told to go still have "
                             "clients; next: send HUP again once they are gone",
                             crew->count);
        const struct worker_options options = {.number = number,
                                               .count = count,
                                               .metrics = crew->metrics,
                                               .control = &crew->mailbox,
                                               .ledger = crew->ledger,
                                               .access_log = crew->access_log,
                                               .recall = crew->recall,
                                               .spans = crew->spans,
                                               .descriptors = most_descriptors(),
                                               .memory_bytes = memory_available_bytes(),
                                               .memory_used_bytes = memory_used_bytes,
                                               .node_name =
                                                   slice_from_string(crew->node_name)};
        if (worker_start(&options, &crew->workers[crew->count], err) != GW_OK)
            return error_wrap(err, "start worker %u", crew->count);
        crew->numbers[crew->count++] = number;
    }
    return GW_OK;
}

enum result crew_open(struct crew *crew, uv_loop_t *loop, unsigned count, struct error *err)
{
    if (mailbox_open(&crew->mailbox, loop, on_said, crew, err) != GW_OK ||
        access_log_open(SETTINGS_WORKERS_MAX, &crew->access_log, err) != GW_OK)
        return err->code;
    crew->ledger = ledger_new();
    crew->recall = recall_new();
    crew->spans = spans_new(SETTINGS_WORKERS_MAX);
    if (crew->ledger == NULL || crew->recall == NULL || crew->spans == NULL)
        return error_set(err, GW_NO_MEMORY, "start workers");
    mailbox_unref(&crew->mailbox);
    return crew_grow(crew, count, err);
}

void crew_shrink(struct crew *crew, unsigned count, uint32_t delay_ms, uint32_t wait_ms)
{
    while (crew->count > count && crew->count > 1) {
        unsigned place = --crew->count;
        crew->leaving[crew->numbers[place]] = crew->workers[place];
        crew->leaving_count++;
        worker_hand_over(crew->workers[place], delay_ms, wait_ms);
    }
    for (unsigned i = 0; i < crew->count; i++)
        worker_count_set(crew->workers[i], count);
}

void crew_relay(struct crew *crew, int fd)
{
    if (crew->count == 0)
        close(fd);
    else
        worker_relay(crew->workers[crew->relayed++ % crew->count], fd);
}

void crew_drain(struct crew *crew, uint32_t delay_ms, uint32_t wait_ms, bool is_handed_over)
{
    crew->is_ending = true;
    for (unsigned i = 0; i < crew->count; i++) {
        if (is_handed_over)
            worker_hand_over(crew->workers[i], delay_ms, wait_ms);
        else
            worker_drain(crew->workers[i], delay_ms, wait_ms);
    }
    check_over(crew);
}

void crew_close(struct crew *crew)
{
    for (unsigned i = 0; i < crew->count; i++)
        worker_stop(crew->workers[i]);
    crew->count = 0;
    for (unsigned n = 0; n < SETTINGS_WORKERS_MAX; n++)
        worker_stop(crew->leaving[n]);
    access_log_close(crew->access_log);
    recall_free(crew->recall);
    crew->recall = NULL;
    spans_free(crew->spans);
    crew->spans = NULL;
    mailbox_close(&crew->mailbox, NULL);
}

void crew_free_ledger(struct crew *crew)
{
    ledger_free(crew->ledger);
    crew->ledger = NULL;
}
