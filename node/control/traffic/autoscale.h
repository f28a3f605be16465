/* The desired number of nodes per region. The leader computes it from the load that the
 * nodes report (resilience/traffic/autoscale.h has the rule) and sends it in its status
 * message. It is not stored in the log: a new leader continues from the last values that it
 * received. Control thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_AUTOSCALE_H
#define GW_NODE_CONTROL_TRAFFIC_AUTOSCALE_H

#include "base/buffer.h"
#include "resilience/traffic/autoscale.h"
#include "resilience/traffic/region.h"

struct control;
struct autoscale_state {
    uint64_t term; /* in which this node is the leader; 0: it is not */
    uint32_t count;
    struct autoscale_item {
        char name[REGION_NAME_SIZE];
        struct autoscale autoscale;
        uint32_t serving; /* nodes; known only on the leader, like `busy` */
        uint32_t busy;    /* their mean load, out of AUTOSCALE_BUSY_ALL */
    } items[REGIONS_MAX];
};

/* NULL: nothing is known about the region yet. */
const struct autoscale_item *autoscale_find(const struct control *control,
                                            struct slice region);

/* Returns the module's state. */
struct autoscale_state *autoscale_state(const struct control *control);

#endif
