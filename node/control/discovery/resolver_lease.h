/* Resolver leases: the leader chooses one node per region to query the name servers. The
 * node keeps the lease while it is available and its lookups succeed. If lookups fail on
 * all nodes, the lease does not move. No I/O; any thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_RESOLVER_LEASE_H
#define GW_NODE_CONTROL_DISCOVERY_RESOLVER_LEASE_H

#include "base/slice.h"
#include "resilience/traffic/region.h"

struct resolver_candidate {
    uint64_t id;
    struct slice region;
    bool is_eligible; /* it is reachable, serves, and supports leases */
    bool is_failing;  /* its lookups have failed recently */
};

struct resolver_leases {
    uint32_t count;
    struct resolver_lease {
        char region[REGION_NAME_SIZE];
        uint64_t node;
    } items[REGIONS_MAX];
};

/* Updates the leases. Returns whether any of them moved. */
bool resolver_leases_update(struct resolver_leases *leases,
                            const struct resolver_candidate *candidates, size_t count);
/* Returns the id of the lease holder, or 0 if there is none. */
uint64_t resolver_leases_of(const struct resolver_leases *leases, struct slice region);

#endif
