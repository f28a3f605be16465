/* Whether a node takes one more call that another gateway relays to it: guests get a share
 * of the room that its own calls leave, and no more. Pure. */
#ifndef GW_NODE_BALANCE_SPARE_H
#define GW_NODE_BALANCE_SPARE_H

#include <stdbool.h>
#include <stdint.h>

#define SPARE_ALL 10000u /* shares are in 1/10,000 */

struct spare {
    uint32_t in_flight; /* calls under way, the guest that asks among them */
    uint32_t guests;    /* of those, it among them */
    uint32_t share;     /* of the room that is left: Cluster.relay.spare */
};

/* Where the room is not known as a number, how busy the calls make the node tells it:
 * `busy` of SPARE_ALL is all that it can bear. */
bool spare_admits_busy(const struct spare *spare, uint32_t busy);
/* Where no more than `limit` may be under way. One always may, while there is room. */
bool spare_admits_limit(const struct spare *spare, uint32_t limit);

#endif
