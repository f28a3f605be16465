/* How many sockets the workers may have open together: the descriptors that the process may
 * have (RLIMIT_NOFILE), less a reserve for the log, peers, checks and the admin API.
 *
 * A second reserve is for upstream connections alone. Near the limit, downstream/reclaim.h
 * closes idle connections. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_FD_LIMIT_H
#define GW_NODE_PROXY_WORKER_FD_LIMIT_H

#include "node/observe/metrics.h"

/* Each reserve is a quarter, and no more than this. */
#define FD_LIMIT_RESERVE 1024u

struct runtime_config;
struct worker;

struct fd_limit {
    uint64_t descriptors;  /* of the process; 0: not known, and so no limit */
    uint64_t node_limit;   /* of all workers; 0: none */
    uint64_t full;         /* with so many open on the node, no client is accepted */
    uint64_t published;    /* this worker's part of the node's count */
    uint64_t next_call_ms; /* the other workers are not woken again before this */
    uint64_t next_look_ms; /* too few were idle: no new search before this */
    struct metric_cell *open, *limit, *denied;
};

void fd_limit_init(struct worker *worker, struct metrics *metrics, uint64_t descriptors);
/* Call it when the number of workers or Listeners changes. */
void fd_limit_update(struct worker *worker, const struct runtime_config *runtime);
/* Adds this worker's changes to the node's count, and returns that count. */
uint64_t fd_limit_publish(struct worker *worker);
/* Withdraws this worker's count when it ends. */
void fd_limit_deinit(struct worker *worker);
/* For the metrics; once a second. */
void fd_limit_sweep(struct worker *worker);

#endif
