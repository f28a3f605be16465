/* The node's worker threads. gwd.yaml sets their count, which SIGHUP can change.
 *
 * The control plane addresses a worker by its index (`place`), 0 to count - 1. Metrics and
 * the access log outlive workers, and use a number that is unique among the running ones. A
 * removed worker keeps its number until its last client has gone. Main thread. */
#ifndef GW_NODE_WORKER_POOL_H
#define GW_NODE_WORKER_POOL_H

#include "node/proxy/worker/worker.h"
#include "node/settings.h"

struct access_log;
struct recent_errors;
struct spans;

struct worker_pool {
    struct mailbox mailbox; /* messages from workers */
    struct metrics *metrics;
    struct access_log *access_log;
    struct recent_errors *recent_errors;
    struct spans *spans;
    struct shared_counters *shared_counters; /* shared by all workers */
    char node_name[64];
    enum settings_io io;                          /* from io_backend_choose */
    struct worker *workers[SETTINGS_WORKERS_MAX]; /* by index */
    unsigned numbers[SETTINGS_WORKERS_MAX];
    unsigned count;
    struct worker *leaving[SETTINGS_WORKERS_MAX]; /* by number */
    unsigned leaving_count;
    unsigned relayed; /* connections from other gateways so far */
    bool is_ending;   /* all workers are draining */
    unsigned drained; /* of those in `workers` */
    /* `serves`: a worker now serves that revision. `over`: all workers have drained. */
    void (*serves)(void *owner, unsigned place, uint64_t revision);
    void (*over)(void *owner);
    void *owner;
};

/* Starts `count` workers. Set the callbacks and the borrowed fields first. */
enum result worker_pool_open(struct worker_pool *worker_pool, uv_loop_t *loop,
                             unsigned count, struct error *err);
/* Adds workers at the end, up to `count`. They serve once a configuration is published to
 * them. On failure, those that did start keep running. */
enum result worker_pool_grow(struct worker_pool *worker_pool, unsigned count,
                             struct error *err);
/* Drains the workers from index `count` on. The others must have their sockets already. */
void worker_pool_shrink(struct worker_pool *worker_pool, unsigned count, uint32_t delay_ms,
                        uint32_t wait_ms);
/* Passes a connection from another gateway to the workers, round robin. Takes `fd`. */
void worker_pool_relay(struct worker_pool *worker_pool, int fd);
/* Drains all workers for good, then calls `over`. For `is_handed_over`, see
 * worker_hand_over. */
void worker_pool_drain(struct worker_pool *worker_pool, uint32_t delay_ms, uint32_t wait_ms,
                       bool is_handed_over);
/* Stops the remaining workers at once and closes the pool, which may be partly opened. */
void worker_pool_close(struct worker_pool *worker_pool);
/* Call after worker_pool_close, once the control plane has stopped: its health thread
 * writes grants to the counters. */
void worker_pool_free_shared_counters(struct worker_pool *worker_pool);

#endif
