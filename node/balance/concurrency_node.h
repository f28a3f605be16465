/* One adaptive concurrency limit (concurrency.h) for all workers of a node.
 *
 * Any thread. No worker waits: a sample that arrives while another worker is adding one is
 * dropped, which does not bias the mean. Zeroed memory is a valid initial state. */
#ifndef GW_NODE_BALANCE_CONCURRENCY_NODE_H
#define GW_NODE_BALANCE_CONCURRENCY_NODE_H

#include "node/balance/concurrency.h"

#include <stdatomic.h>

struct concurrency_node {
    _Atomic uint32_t limit;     /* the last result; 0: none yet */
    _Atomic uint32_t held_back; /* since the last sample */
    atomic_bool is_locked;
    /* Guarded by is_locked. */
    struct concurrency state;
    uint64_t sampled_us; /* keeps time from stepping back between workers */
};

/* The counterparts of the functions in concurrency.h. */
uint32_t concurrency_node_limit(const struct concurrency_node *node,
                                const struct concurrency_limits *limits);
uint32_t concurrency_node_limit_above(const struct concurrency_node *node,
                                      const struct concurrency_limits *limits,
                                      uint32_t lesser);
void concurrency_node_holds_back(struct concurrency_node *node);
void concurrency_node_sample(struct concurrency_node *node,
                             const struct concurrency_limits *limits, uint64_t took_us,
                             uint32_t in_flight, uint64_t now_us);

#endif
