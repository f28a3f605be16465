/* The node's memory budget, `overload.bufferMemory`: buffered bytes and connections,
 * including what OpenSSL and nghttp2 keep for them. Any worker may use all of it. Each
 * worker adds its usage to the node's sum once per turn of its loop.
 *
 * Above the budget, new connections and requests are rejected (503 overloaded), bodies are
 * not read (io/backpressure.h), and idle connections are closed if that helps
 * (downstream/reclaim.h). At a quarter above it no more buffers are handed out, and a
 * request that needs one fails. Usage therefore stays bounded whatever clients do. */
#ifndef GW_NODE_PROXY_WORKER_MEMORY_LIMIT_H
#define GW_NODE_PROXY_WORKER_MEMORY_LIMIT_H

#include "node/observe/metrics.h"

struct runtime_config;
struct worker;

/* What one object of the higher layers counts for, without its buffers. */
struct memory_limit_sizes {
    uint64_t client_bytes, exchange_bytes;
};

struct memory_limit {
    struct memory_limit_sizes sizes;
    uint64_t memory_bytes;        /* of the node; 0: not known, and so no limit */
    uint64_t limit_bytes;         /* of the node; 0: none */
    _Atomic uint64_t *node_bytes; /* the sum over all workers; borrowed; may be NULL */
    uint64_t published_bytes;     /* this worker's part of that sum */
    uint64_t denials_seen;        /* of blocks.denied, see memory_limit_take_denial */
    struct metric_cell *used, *limit, *denied;
};

/* `memory_bytes`: what the node may use in all. Also initializes worker->backpressure. */
void memory_limit_init(struct worker *worker, struct metrics *metrics,
                       uint64_t memory_bytes, struct memory_limit_sizes sizes);
/* Applies the newest configuration. */
void memory_limit_update(struct worker *worker, const struct runtime_config *runtime);
/* For the metrics; once a second. */
void memory_limit_sweep(struct worker *worker);
/* Publishes this worker's usage. Called once per turn of the loop. */
void memory_limit_publish(struct worker *worker);
/* Withdraws this worker's usage when it ends. */
void memory_limit_deinit(struct worker *worker);
/* Whether a buffer was denied since the last call or turn of the loop. A failure that
 * follows is then caused by the budget, not by the client or the upstream. */
bool memory_limit_take_denial(struct worker *worker);
/* Bytes in use by this worker. */
uint64_t memory_limit_own_bytes(const struct worker *worker);
/* Bytes in use on the node. */
uint64_t memory_limit_used(const struct worker *worker);
bool memory_limit_is_spent(const struct worker *worker);

#endif
