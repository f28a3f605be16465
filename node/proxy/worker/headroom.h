/* How much of the node's sockets and buffer memory is used by requests in flight.
 * forward/service_headroom.h keeps one Service from taking the rest. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_WORKER_HEADROOM_H
#define GW_NODE_PROXY_WORKER_HEADROOM_H

#include <stdbool.h>
#include <stdint.h>

struct worker;

struct headroom_usage {
    uint64_t sockets, bytes;
};

struct headroom {
    bool is_low; /* the node uses at least half of its sockets or of its memory */
    uint64_t sockets, bytes; /* this worker's part of the node's `busy_` counts */
};

/* Called once per turn of the loop, with the number of sockets open on the node. */
void headroom_update(struct worker *worker, uint64_t open_sockets);
/* Withdraws this worker's counts when it ends. */
void headroom_deinit(struct worker *worker);
/* The node's limits; 0: none. */
struct headroom_usage headroom_node_limits(const struct worker *worker);
/* What requests use on the node. Valid only while `is_low` is set. */
struct headroom_usage headroom_node_busy(const struct worker *worker);

#endif
