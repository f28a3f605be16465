/* Whether a node takes one more call that another gateway relays to it: guests get a share
 * of the room that its own calls leave, and no more. Pure. */
#ifndef GW_NODE_BALANCE_RELAY_CAPACITY_H
#define GW_NODE_BALANCE_RELAY_CAPACITY_H

#include <stdbool.h>
#include <stdint.h>

#define RELAY_CAPACITY_ALL 10000u /* shares are in 1/10,000 */

struct relay_capacity {
    uint32_t in_flight; /* calls under way, the guest that asks among them */
    uint32_t guests;    /* of those, it among them */
    uint32_t share;     /* of the room that is left: Cluster.relay.spare */
};

/* Where the room is not known as a number, how busy the calls make the node tells it:
 * `busy` of RELAY_CAPACITY_ALL is all that it can bear. */
bool relay_capacity_admits_busy(const struct relay_capacity *spare, uint32_t busy);
/* Where no more than `limit` may be under way. One always may, while there is room. */
bool relay_capacity_admits_limit(const struct relay_capacity *spare, uint32_t limit);

#endif
