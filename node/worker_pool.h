/* The workers of a node: as many as gwd.yaml says, more or fewer after a HUP.
 *
 * Workers are known to control by their place, 0 to count - 1, and to what outlives them
 * (metrics, the access log) by a number that nobody else has while they run: one that is
 * told to go keeps its own until its last client is gone. Main thread. */
#ifndef GW_NODE_WORKER_POOL_H
#define GW_NODE_WORKER_POOL_H

#include "node/proxy/worker/worker.h"
#include "node/settings.h"

struct access_log;
struct recent_errors;
struct spans;

struct worker_pool {
    struct mailbox mailbox; /* what workers say */
    struct metrics *metrics;
    struct access_log *access_log;
    struct recent_errors *recall;
    struct spans *spans;
    struct shared_counters *shared_counters; /* what workers count together */
    char node_name[64];
    struct worker *workers[SETTINGS_WORKERS_MAX]; /* by place */
    unsigned numbers[SETTINGS_WORKERS_MAX];
    unsigned count;
    struct worker *leaving[SETTINGS_WORKERS_MAX]; /* by number */
    unsigned leaving_count;
    unsigned relayed; /* connections of other gateways so far */
    bool is_ending;   /* all of them */
    unsigned drained; /* of those with a place */
    /* A worker serves that revision; all there are have drained. */
    void (*serves)(void *owner, unsigned place, uint64_t revision);
    void (*over)(void *owner);
    void *owner;
};

/* The callbacks and what is borrowed are set before; starts `count`. */
enum result worker_pool_open(struct worker_pool *worker_pool, uv_loop_t *loop,
                             unsigned count, struct error *err);
/* Starts what is missing: they come behind the others, and serve once they are published
 * to. On failure as many as could be. */
enum result worker_pool_grow(struct worker_pool *worker_pool, unsigned count,
                             struct error *err);
/* Those behind `count` are handed over: others have their sockets. */
void worker_pool_shrink(struct worker_pool *worker_pool, unsigned count, uint32_t delay_ms,
                        uint32_t wait_ms);
/* A connection of another gateway's: the workers take them in turn. Takes it. */
void worker_pool_relay(struct worker_pool *worker_pool, int fd);
/* All of them, for good; `over` follows. `is_handed_over` as worker_hand_over. */
void worker_pool_drain(struct worker_pool *worker_pool, uint32_t delay_ms, uint32_t wait_ms,
                       bool is_handed_over);
/* Ends what is left at once, and closes. Half-opened is fine. */
void worker_pool_close(struct worker_pool *worker_pool);
/* After worker_pool_close, once control has ended: its health thread grants rates in there.
 */
void worker_pool_free_shared_counters(struct worker_pool *worker_pool);

#endif
