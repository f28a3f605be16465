/* Each worker counts its own sockets and adds the change to the node's sum. */
#include "node/proxy/worker/fd_limit.h"

#include "node/proxy/worker/worker_internal.h"

void fd_limit_init(struct worker *worker, struct metrics *metrics, uint64_t descriptors)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;

    worker->fd_limit = (struct fd_limit){
        .descriptors = descriptors,
        .full = UINT64_MAX,
        .open = metrics_gauge(metrics, "gw_sockets_open",
                              "Open client and upstream connections.", none, shard),
        .limit = metrics_gauge(metrics, "gw_sockets_limit",
                               "Maximum number of connections: the open file limit minus a "
                               "reserve. 0 means no limit.",
                               none, shard),
        .denied = metrics_counter(
            metrics, "gw_sockets_denied_total",
            "Upstream connections not opened because no socket was available.", none,
            shard),
    };
}

static uint64_t reserve_of(uint64_t count)
{
    return count / 4 < FD_LIMIT_RESERVE ? count / 4 : FD_LIMIT_RESERVE;
}

uint64_t fd_limit_publish(struct worker *worker)
{
    struct fd_limit *sockets = &worker->fd_limit;
    const uint64_t own = worker->io.socket_count;

    if (own != sockets->published)
        atomic_fetch_add(&worker->shared_counters->sockets, own - sockets->published);
    sockets->published = own;
    const uint64_t all = atomic_load(&worker->shared_counters->sockets), others = all - own;
    if (sockets->node_limit > 0)
        worker->io.socket_limit =
            others < sockets->node_limit ? sockets->node_limit - others : 0;
    return all;
}

/* Listening sockets may fill half of the reserve, and the rest of them reduce the limit.
 * Control and a worker each hold a descriptor of every one. Listeners that are not open yet
 * count, so that idle connections make room for them. */
static uint64_t listening_excess(const struct worker *worker,
                                 const struct runtime_config *runtime)
{
    const uint64_t descriptors = worker->fd_limit.descriptors;
    uint64_t held = 2 * (uint64_t)worker->count * runtime_config_listener_count(runtime);

    if (held > descriptors / 2)
        held = descriptors / 2;
    return held > reserve_of(descriptors) / 2 ? held - reserve_of(descriptors) / 2 : 0;
}

void fd_limit_update(struct worker *worker, const struct runtime_config *runtime)
{
    struct fd_limit *sockets = &worker->fd_limit;
    const uint64_t limit = sockets->descriptors - reserve_of(sockets->descriptors) -
                           listening_excess(worker, runtime);

    if (limit == 0)
        return;
    sockets->node_limit = limit;
    sockets->full = limit - reserve_of(limit);
    fd_limit_publish(worker);
    metric_set(sockets->limit, limit / worker->count); /* shards are summed */
}

void fd_limit_deinit(struct worker *worker)
{
    if (worker->fd_limit.published > 0)
        atomic_fetch_sub(&worker->shared_counters->sockets, worker->fd_limit.published);
}

void fd_limit_sweep(struct worker *worker)
{
    metric_set(worker->fd_limit.open, worker->io.socket_count);
    metric_set(worker->fd_limit.denied, worker->io.denied_total);
}
