/* Each worker publishes what its requests use, but only while the node is near a limit. */
#include "node/proxy/worker/headroom.h"

#include "node/proxy/worker/worker_internal.h"

static uint64_t lesser_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Memory ends where load shedding would begin to refuse all Services. */
struct headroom_usage headroom_node_limits(const struct worker *worker)
{
    return (struct headroom_usage){
        worker->fd_limit.node_limit == 0 ? 0 : worker->fd_limit.full,
        worker->memory_limit.limit_bytes / 100 * OVERLOAD_BUFFERS_FINE};
}

/* Assumes that each request has a connection of its own on both sides, if there is one. */
static struct headroom_usage busy_on(const struct worker *worker)
{
    const uint64_t requests = worker->exchange_count, open = worker->io.socket_count;
    const uint64_t clients = lesser_of(worker->client_count, open);
    const uint64_t busy =
        lesser_of(clients, requests) + lesser_of(open - clients, requests);
    const uint64_t connection_bytes =
        clients * worker->memory_limit.sizes.client_bytes + worker->tls.used_bytes;

    return (struct headroom_usage){
        busy, worker->blocks.used_bytes + worker->h2_memory.used_bytes +
                  requests * worker->memory_limit.sizes.exchange_bytes +
                  (open == 0 ? 0 : connection_bytes / open * busy)};
}

static void publish(struct worker *worker, struct headroom_usage usage)
{
    struct headroom *headroom = &worker->headroom;

    if (usage.sockets != headroom->sockets)
        atomic_fetch_add(&worker->shared_counters->busy_sockets,
                         usage.sockets - headroom->sockets);
    if (usage.bytes != headroom->bytes)
        atomic_fetch_add(&worker->shared_counters->busy_bytes,
                         usage.bytes - headroom->bytes);
    headroom->sockets = usage.sockets;
    headroom->bytes = usage.bytes;
}

void headroom_update(struct worker *worker, uint64_t open_sockets)
{
    const struct headroom_usage limits = headroom_node_limits(worker);

    worker->headroom.is_low =
        (limits.sockets > 0 && open_sockets >= limits.sockets / 2) ||
        (limits.bytes > 0 && memory_limit_used(worker) >= limits.bytes / 2);
    publish(worker, worker->headroom.is_low ? busy_on(worker) : (struct headroom_usage){0});
}

void headroom_deinit(struct worker *worker)
{
    publish(worker, (struct headroom_usage){0});
}

struct headroom_usage headroom_node_busy(const struct worker *worker)
{
    const struct headroom_usage own = busy_on(worker);

    return (struct headroom_usage){
        own.sockets + atomic_load(&worker->shared_counters->busy_sockets) -
            worker->headroom.sockets,
        own.bytes + atomic_load(&worker->shared_counters->busy_bytes) -
            worker->headroom.bytes};
}
