/* Measuring the loop's lag is free: a request's start time is read anyway, and the loop
 * knows when its turn began. This misses time spent waiting for a processor before a turn,
 * but that makes the next turn longer. */
#include "node/proxy/worker/overload.h"

#include "node/proxy/worker/worker_internal.h"

#include <assert.h>

static_assert(SHEDDING_TIERS == POLICY_TIERS, "shedding must count every tier");

static const char *const names[POLICY_TIERS] = {"best-effort", "batch", "low",
                                                "normal",      "high",  "critical"};

void overload_init(struct worker *worker, struct metrics *metrics,
                   uint64_t (*memory_used_bytes)(void))
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;
    struct overload *overload = &worker->overload;
    *overload = (struct overload){
        .memory_used_bytes = memory_used_bytes,
        .level = metrics_gauge(metrics, "gw_shedding_level",
                               "Load shedding level, summed over workers. Each importance "
                               "tier has ten steps, and best-effort is shed first.",
                               none, shard),
    };
    /* One for the node. */
    if (shard == 0 && memory_used_bytes != NULL)
        overload->memory = metrics_gauge(
            metrics, "gw_memory_used_bytes",
            "Memory used by the process, excluding mapped files.", none, shard);
    for (unsigned i = 0; i < POLICY_TIERS; i++) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "importance", slice_from_string(names[i]));
        overload->shed[i] = metrics_counter(
            metrics, "gw_requests_shed_total",
            "Requests shed because the node was overloaded.", buffer_slice(&labels), shard);
        buffer_deinit(&labels);
    }
}

void overload_set(struct worker *worker, const struct runtime_config *runtime)
{
    const struct runtime_config_settings *settings = runtime_config_settings(runtime);

    worker->overload.fine_us = settings->loop_lag_ms * UINT64_C(1000);
    worker->overload.keep_alive_off_share = settings->keep_alive_off;
    worker->overload.reject_share = settings->reject;
}

unsigned overload_buffers(const struct worker *worker)
{
    const uint64_t limit = worker->memory_limit.limit_bytes;

    return limit == 0 ? 0
                      : (unsigned)(memory_limit_used(worker) * 100 / limit * 100 /
                                   OVERLOAD_BUFFERS_FINE);
}

void overload_update(struct worker *worker, uint64_t now_ms)
{
    struct overload *overload = &worker->overload;

    if (overload->fine_us == 0)
        return;
    uint64_t load = overload->late_us * 100 / overload->fine_us;
    unsigned buffers = overload_buffers(worker);
    if (buffers > load)
        load = buffers;
    overload->update_ms = now_ms + SHEDDING_UPDATE_MS;
    overload->late_us = 0;
    overload->ration.excess = health_state_excess(worker->health_state);
    shedding_update(&overload->shedding, load > 10000 ? 10000 : (uint32_t)load,
                    POLICY_TIERS, now_ms);
    metric_set(overload->level, overload->shedding.level);
}

void overload_sweep(struct worker *worker)
{
    struct overload *overload = &worker->overload;
    const uint64_t memory_bytes = worker->memory_limit.memory_bytes;

    if (overload->memory_used_bytes == NULL || memory_bytes == 0 ||
        worker->worker_config == NULL)
        return;
    uint64_t used_bytes = overload->memory_used_bytes();
    uint64_t share = used_bytes / (memory_bytes / GW_SHARE_ALL + 1);
    overload->keeps_no_connection = share >= overload->keep_alive_off_share;
    overload->takes_nothing = share >= overload->reject_share;
    if (overload->memory != NULL)
        metric_set(overload->memory, used_bytes);
}
