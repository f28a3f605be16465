/* Connects the control plane and the workers, in both directions. */
#include "base/log.h"
#include "node/node.h"
#include "node/observe/access_log.h"
#include "node/observe/recent_errors.h"
#include "node/observe/spans.h"
#include "node/policy/limits/shared_counters.h"
#include "node/proxy/filters/dry_run.h"
#include "node/proxy/filters/filter_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void workers_publish(void *owner, unsigned place, struct runtime_config *runtime,
                            const struct control_socket *sockets, size_t count)
{
    struct node *node = owner;
    struct worker_socket *handed = calloc(count + 1, sizeof *handed);

    if (handed == NULL) {
        runtime_config_unref(runtime);
        for (size_t i = 0; i < count; i++) {
            if (sockets[i].fd >= 0)
                close(sockets[i].fd);
        }
        return;
    }
    for (size_t i = 0; i < count; i++) {
        memcpy(handed[i].listener, sockets[i].listener, sizeof handed[i].listener);
        handed[i].fd = sockets[i].fd;
        handed[i].id = sockets[i].id;
    }
    metrics_cap(node->metrics, runtime_config_settings(runtime)->max_series);
    if (runtime_config_settings(runtime)->traces) /* out of memory: its spans are dropped */
        spans_add(node->worker_pool.spans, node->worker_pool.numbers[place]);
    access_log_target(node->worker_pool.access_log,
                      runtime_config_settings(runtime)->access_log_file);
    /* Workers that are leaving still have connections, which revocations must reach. */
    for (unsigned i = 0; place == 0 && i < SETTINGS_WORKERS_MAX; i++)
        if (node->worker_pool.leaving[i] != NULL)
            worker_publish(node->worker_pool.leaving[i], runtime_config_ref(runtime), NULL,
                           0);
    worker_publish(node->worker_pool.workers[place], runtime, handed, count);
    free(handed);
}

static void workers_drain(void *owner, uint32_t delay_ms, uint32_t wait_ms)
{
    struct node *node = owner;

    worker_pool_drain(&node->worker_pool, delay_ms, wait_ms, false);
}

static void workers_leave(void *owner, unsigned place, bool is_on)
{
    struct node *node = owner;

    worker_leave(node->worker_pool.workers[place], is_on);
}

static bool workers_recent_errors(void *owner, struct slice request_id, struct buffer *out)
{
    struct node *node = owner;
    return node->worker_pool.recent_errors != NULL &&
           recent_errors_find(node->worker_pool.recent_errors, request_id, out);
}

static size_t workers_spans(void *owner, struct buffer *out)
{
    struct node *node = owner;
    return node->worker_pool.spans == NULL ? 0 : spans_take(node->worker_pool.spans, out);
}

static void workers_relay(void *owner, int fd)
{
    struct node *node = owner;

    worker_pool_relay(&node->worker_pool, fd);
}

static void workers_ban(void *owner, unsigned place, struct ban_set *banned)
{
    struct node *node = owner;

    for (unsigned i = 0; place == 0 && i < SETTINGS_WORKERS_MAX; i++)
        if (node->worker_pool.leaving[i] != NULL)
            worker_ban(node->worker_pool.leaving[i], banned);
    worker_ban(node->worker_pool.workers[place], banned);
}

static uint64_t workers_turned_ms(void *owner, unsigned place)
{
    struct node *node = owner;
    return worker_turned_ms(node->worker_pool.workers[place]);
}

static void workers_load(void *owner, unsigned place, struct control_load *ret_load)
{
    struct node *node = owner;
    struct worker_load load;

    worker_load(node->worker_pool.workers[place], &load);
    *ret_load = (struct control_load){.in_flight = load.in_flight,
                                      .begun = load.begun,
                                      .rejected = load.rejected,
                                      .responded = load.responded,
                                      .failed = load.failed,
                                      .lag_ms = load.lag_ms,
                                      .processor_us = load.processor_us,
                                      .buffers = load.buffers};
}

static void worker_serves(void *owner, unsigned place, uint64_t revision)
{
    struct node *node = owner;

    if (node->phase == NODE_WHOLE && node->control != NULL)
        control_worker_serves(node->control, place, revision);
}

static void workers_gone(void *owner)
{
    struct node *node = owner;

    node->is_worker_pool_gone = true;
    if (node->phase == NODE_WHOLE && node->control != NULL)
        control_drained(node->control);
}

void node_workers_change(struct node *node, unsigned count)
{
    struct error err = ERROR_NONE;
    unsigned before = node->worker_pool.count;

    if (count == before || node->worker_pool.is_ending)
        return;
    log_event(LOG_INFO, "main", "workers change", LOG_U64("from", before),
              LOG_U64("to", count), LOG_MESSAGE("the number of workers is changing"));
    if (count > before) {
        if (worker_pool_grow(&node->worker_pool, count, &err) != GW_OK)
            log_event(LOG_ERROR, "main", "not all workers start", LOG_STR("why", err.text),
                      LOG_MESSAGE("some workers could not be started"));
        control_workers_set(node->control, node->worker_pool.count);
        return;
    }
    control_workers_set(node->control, count);
    worker_pool_shrink(&node->worker_pool, count,
                       (uint32_t)node->settings.document.drain.delay_ms,
                       (uint32_t)node->settings.document.drain.wait_ms);
}

enum result node_workers_open(struct node *node, struct error *err)
{
    struct control_data_plane side = {.owner = node,
                                      .publish = workers_publish,
                                      .drain = workers_drain,
                                      .leave = workers_leave,
                                      .turned_ms = workers_turned_ms,
                                      .load = workers_load,
                                      .relay = workers_relay,
                                      .ban = workers_ban,
                                      .compile_filters = filter_list_compile,
                                      .dry_run = dry_run,
                                      .recent_errors = workers_recent_errors,
                                      .spans = workers_spans};

    if (node->worker_pool.count == 0) {
        /* Started only now, so that errors in the data directory are reported first. */
        node->worker_pool.metrics = node->metrics;
        node->worker_pool.serves = worker_serves;
        node->worker_pool.over = workers_gone;
        node->worker_pool.owner = node;
        snprintf(node->worker_pool.node_name, sizeof node->worker_pool.node_name, "%.63s",
                 node->identity.name);
        if (worker_pool_open(&node->worker_pool, &node->loop, node->settings.workers,
                             err) != GW_OK)
            return err->code;
    }
    side.workers = node->worker_pool.count;
    side.route_stats = &node->worker_pool.shared_counters->route_stats;
    side.failures = &node->worker_pool.shared_counters->failures;
    side.failure_times = &node->worker_pool.shared_counters->failure_times;
    side.limit_hits = &node->worker_pool.shared_counters->limit_hits;
    side.quotas = &node->worker_pool.shared_counters->quotas;
    control_side_set(node->control, &side);
    return GW_OK;
}
