/* Admission of requests that another gateway relays to this node. They get at most a share
 * of the capacity that the node's own requests leave. Pure; any thread. */
#ifndef GW_NODE_BALANCE_RELAY_CAPACITY_H
#define GW_NODE_BALANCE_RELAY_CAPACITY_H

#include <stdbool.h>
#include <stdint.h>

#define RELAY_CAPACITY_ALL 10000u /* shares are in 1/10,000 */

struct relay_capacity {
    uint32_t in_flight;        /* all requests, including the one to admit */
    uint32_t relayed_in_count; /* relayed requests, including the one to admit */
    uint32_t share;            /* of the spare capacity: Cluster.relay.spare */
};

/* For a capacity that is known only from utilisation. A `busy` of RELAY_CAPACITY_ALL is
 * full load. */
bool relay_capacity_admits_busy(const struct relay_capacity *spare, uint32_t busy);
/* For a capacity of `limit` requests in flight. One relayed request is always admitted
 * while a slot is free. */
bool relay_capacity_admits_limit(const struct relay_capacity *spare, uint32_t limit);

#endif
