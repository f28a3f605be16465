/* How many nodes each region wants: decided by the leader from what its nodes say of their
 * load (resilience/traffic/autoscale.h has the rule), told to the others in its status.
 *
 * Nothing of it stands in the log: a new leader goes on from what the last one told. Loop's
 * thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_AUTOSCALE_H
#define GW_NODE_CONTROL_TRAFFIC_AUTOSCALE_H

#include "base/buffer.h"
#include "resilience/traffic/autoscale.h"
#include "resilience/traffic/region.h"

struct control;
struct autoscale_state {
    uint64_t term; /* that this node leads in; 0: it does not */
    uint32_t count;
    struct autoscale_item {
        char name[REGION_NAME_SIZE];
        struct autoscale autoscale;
        uint32_t serving; /* nodes; at the leader alone, as the next */
        uint32_t busy;    /* of those in the mean, of AUTOSCALE_BUSY_ALL */
    } items[REGIONS_MAX];
};

/* NULL: nothing is known of it, yet. */
const struct autoscale_item *autoscale_find(const struct control *control,
                                            struct slice region);

/* Returns the module's state. */
struct autoscale_state *autoscale_state(const struct control *control);

#endif
