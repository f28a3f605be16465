/* Connects the control plane to the health thread, so that neither depends on the other.
 * Main thread. */
#ifndef GW_NODE_HEALTH_BRIDGE_H
#define GW_NODE_HEALTH_BRIDGE_H

#include "node/control/core/control.h"

struct health;

struct health_bridge {    /* all zero until the control plane first opens */
    uint64_t node;        /* this node's ID */
    const char *data_dir; /* borrowed */
    struct metrics *metrics;
    struct shared_counters *shared_counters; /* of the workers */
    struct health *health;
};

/* The hooks for control_health_set. `health_bridge` must outlive the control plane. */
struct control_health health_bridge_hooks(struct health_bridge *health_bridge);

#endif
