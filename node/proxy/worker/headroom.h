/* Keeps one Service from using up the node's sockets or buffer memory.
 *
 * A Service without a configured limit may hold eight times what requests leave free. So a
 * hung Service stops at eight ninths, two stop at 8/17 each, and the rest serves the
 * others.
 * Idle connections count as free, because they are closed when room is needed.
 *
 * Below half of both limits a request costs one test of a flag. The worker's thread only.
 */
#ifndef GW_NODE_PROXY_WORKER_HEADROOM_H
#define GW_NODE_PROXY_WORKER_HEADROOM_H

#include <stdbool.h>
#include <stdint.h>

struct exchange;
struct worker;

struct headroom {
    bool is_low; /* the node uses at least half of its sockets or of its memory */
    uint64_t sockets, bytes; /* this worker's part of the ledger's `busy_` counts */
};

/* Called once per turn of the loop, with the number of sockets open on the node. */
void headroom_update(struct worker *worker, uint64_t open_sockets);
/* Withdraws this worker's counts when it ends. */
void headroom_deinit(struct worker *worker);
/* Fails the exchange and returns true if its Service holds too much. Call it only while
 * `is_low` is set. */
bool headroom_refuses(struct exchange *exchange);

#endif
