/* The sum is checked wherever new work would begin. Free blocks that are kept for reuse do
 * not count: buffer_pool.c limits those. */
#include "node/proxy/worker/memory_limit.h"

#include "node/proxy/worker/worker_internal.h"

/* The hard limit, a quarter above the budget: no more buffers are handed out. */
#define BUDGET_HARD(limit) ((limit) + (limit) / 4)

/* Smaller changes are not published, so ordinary requests do not write to the shared sum.
 * The sum is thus wrong by at most this part of the limit. */
#define PUBLISH_PART 256u

uint64_t memory_limit_own_bytes(const struct worker *worker)
{
    return worker->blocks.used_bytes + worker->tls.used_bytes +
           worker->h2_memory.used_bytes +
           worker->client_count * worker->memory_limit.sizes.client_bytes +
           worker->exchange_count * worker->memory_limit.sizes.exchange_bytes;
}

static uint64_t others_bytes(const struct memory_limit *budget)
{
    return budget->node_bytes == NULL
               ? 0
               : atomic_load_explicit(budget->node_bytes, memory_order_relaxed) -
                     budget->published_bytes;
}

uint64_t memory_limit_used(const struct worker *worker)
{
    return memory_limit_own_bytes(worker) + others_bytes(&worker->memory_limit);
}

static void publish(struct memory_limit *budget, uint64_t bytes)
{
    atomic_fetch_add_explicit(budget->node_bytes, bytes - budget->published_bytes,
                              memory_order_relaxed);
    budget->published_bytes = bytes;
}

void memory_limit_publish(struct worker *worker)
{
    struct memory_limit *budget = &worker->memory_limit;

    budget->denials_seen = worker->blocks.denied;
    if (budget->limit_bytes == 0)
        return;
    const uint64_t own = memory_limit_own_bytes(worker), before = budget->published_bytes;
    const uint64_t change = own > before ? own - before : before - own;
    if (change * PUBLISH_PART * worker->count > budget->limit_bytes)
        publish(budget, own);
    const uint64_t hard = BUDGET_HARD(budget->limit_bytes), others = others_bytes(budget);
    worker->blocks.limit_bytes = others < hard ? hard - others : 1;
}

void memory_limit_deinit(struct worker *worker)
{
    if (worker->memory_limit.node_bytes != NULL)
        publish(&worker->memory_limit, 0);
}

bool memory_limit_take_denial(struct worker *worker)
{
    const bool was_denied = worker->memory_limit.denials_seen != worker->blocks.denied;

    worker->memory_limit.denials_seen = worker->blocks.denied;
    return was_denied;
}

bool memory_limit_is_spent(const struct worker *worker)
{
    return worker->overload.takes_nothing ||
           (worker->memory_limit.limit_bytes > 0 &&
            memory_limit_used(worker) > worker->memory_limit.limit_bytes);
}

static uint64_t used_for_backpressure(struct backpressure *backpressure)
{
    return memory_limit_used(container_of(backpressure, struct worker, backpressure));
}

void memory_limit_init(struct worker *worker, struct metrics *metrics,
                       uint64_t memory_bytes, struct memory_limit_sizes sizes)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;
    worker->memory_limit = (struct memory_limit){
        .sizes = sizes,
        .memory_bytes = memory_bytes,
        .node_bytes = &worker->shared_counters->buffer_bytes,
        .used = metrics_gauge(metrics, "gw_buffer_bytes",
                              "Memory used by connections and buffered data.", none, shard),
        .limit = metrics_gauge(metrics, "gw_buffer_limit_bytes",
                               "Buffer memory above which new requests are rejected "
                               "(overload.bufferMemory). 0 means no limit.",
                               none, shard),
        .denied = metrics_counter(metrics, "gw_buffers_denied_total",
                                  "Requests aborted because buffer memory was used up.",
                                  none, shard),
    };
    backpressure_init(&worker->backpressure, &worker->loop, used_for_backpressure, metrics,
                      shard);
}

void memory_limit_update(struct worker *worker, const struct runtime_config *runtime)
{
    struct memory_limit *budget = &worker->memory_limit;
    const uint32_t share = runtime_config_settings(runtime)->buffer_memory;
    budget->limit_bytes = budget->memory_bytes / GW_SHARE_ALL * share;
    worker->backpressure.limit_bytes = budget->limit_bytes;
    memory_limit_publish(worker);
    metric_set(budget->limit, budget->limit_bytes / worker->count); /* shards are summed */
}

void memory_limit_sweep(struct worker *worker)
{
    metric_set(worker->memory_limit.used, memory_limit_own_bytes(worker));
    metric_set(worker->memory_limit.denied, worker->blocks.denied);
}
