/* How many nodes each region wants: decided by the leader from what its nodes say of their
 * load (verdict/traffic/fleet.h has the rule), told to the others in its status.
 *
 * Nothing of it stands in the log: a new leader goes on from what the last one told. Loop's
 * thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_FLEET_H
#define GW_NODE_CONTROL_TRAFFIC_FLEET_H

#include "base/buffer.h"
#include "verdict/traffic/fleet.h"
#include "verdict/traffic/region.h"

struct control;

struct fleet_desk {
    uint64_t term; /* that this node leads in; 0: it does not */
    uint32_t count;
    struct fleet_item {
        char name[REGION_NAME_SIZE];
        struct fleet fleet;
        uint32_t serving; /* nodes; at the leader alone, as the next */
        uint32_t busy;    /* of those in the mean, of FLEET_BUSY_ALL */
    } items[REGIONS_MAX];
};

/* Once a second. */
void fleet_tick(struct control *control);
/* NULL: nothing is known of it, yet. */
const struct fleet_item *fleet_find(const struct control *control, struct slice region);
/* Writes a key and its value into this node's status. */
void fleet_pack(const struct control *control, struct buffer *status);

#endif
