/* The maintenance state set by `gwctl drain`. The node reports that it is not ready, so
 * DNS, load balancers and other gateways send it no clients, and it keeps no connection
 * alive. It still serves the requests that arrive, and still votes. Unlike the drain on
 * SIGTERM (drain.c), this can be undone. Control thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_CORDON_H
#define GW_NODE_CONTROL_TRAFFIC_CORDON_H

#include "base/buffer.h"

struct control;
struct cordon {
    bool is_on;
    uint64_t since_ms;
    uint64_t begun, in_flight; /* requests of all workers, at the last tick */
    uint64_t called_ms;        /* when `begun` last changed */
};

/* Whether the node is drained: this node, or a peer according to its last status. */
bool cordon_is_on(const struct control *control, uint64_t id);

/* Returns the module's state. */
struct cordon *cordon_state(const struct control *control);

#endif
