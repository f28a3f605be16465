/* Between control and the health thread, which do not know each other. Main thread. */
#ifndef GW_NODE_HEALTH_BRIDGE_H
#define GW_NODE_HEALTH_BRIDGE_H

#include "node/control/core/control.h"

struct health;

struct health_bridge {    /* all zero before the first control */
    uint64_t node;        /* this one's id */
    const char *data_dir; /* borrowed */
    struct metrics *metrics;
    struct shared_counters *shared_counters; /* of the workers */
    struct health *health;
};

/* For control_health_set; `vitals` outlives the control. */
struct control_health health_bridge_hooks(struct health_bridge *health_bridge);

#endif
