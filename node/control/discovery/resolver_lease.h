/* Who asks the name servers: one node for each region, chosen by whoever leads.
 *
 * It keeps that while it is there and gets answers, so that a lease moves for a reason
 * only. Where nobody gets answers it stays where it is. Pure. */
#ifndef GW_NODE_CONTROL_DISCOVERY_RESOLVER_LEASE_H
#define GW_NODE_CONTROL_DISCOVERY_RESOLVER_LEASE_H

#include "base/slice.h"
#include "resilience/traffic/region.h"

struct resolver_candidate {
    uint64_t id;
    struct slice region;
    bool can;  /* it is there, serves, and knows what a lease is */
    bool ails; /* name servers have not answered it of late */
};

struct resolver_leases {
    uint32_t count;
    struct resolver_lease {
        char region[REGION_NAME_SIZE];
        uint64_t node;
    } items[REGIONS_MAX];
};

/* Returns whether any lease is another's now. */
bool resolver_leases_look(struct resolver_leases *leases,
                          const struct resolver_candidate *candidates, size_t count);
/* 0: nobody. */
uint64_t resolver_leases_of(const struct resolver_leases *leases, struct slice region);

#endif
