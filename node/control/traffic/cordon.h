/* A node on leave: what `gwctl drain` orders. It is not ready, so DNS, load balancers and
 * other gateways send it nobody, and it keeps no connection; what comes all the same is
 * served, and it votes as before. Unlike the drain of TERM (drain.c) this can be taken
 * back. Control thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_CORDON_H
#define GW_NODE_CONTROL_TRAFFIC_CORDON_H

#include "base/buffer.h"

struct control;
struct cordon {
    bool is_on;
    uint64_t since_ms;
    uint64_t begun, in_flight; /* calls of all workers, at the last look */
    uint64_t called_ms;        /* when `begun` last changed */
};

/* Of this node, or of another as it said last. */
bool cordon_is_on(const struct control *control, uint64_t id);

/* Returns the module's state. */
struct cordon *cordon_state(const struct control *control);

#endif
