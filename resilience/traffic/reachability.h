/* Tracks which regions the leader can reach, directly or through another node, and for how
 * long. This is the evidence for region failover. Pure; the leader owns the state.
 *
 * A region is present while the leader, or a node that the leader hears, hears any of its
 * nodes. The extra hop keeps a partition between two regions from looking like the loss of
 * either. Times are on the leader's clock and restart with each leadership. */
#ifndef GW_RESILIENCE_TRAFFIC_REACHABILITY_H
#define GW_RESILIENCE_TRAFFIC_REACHABILITY_H

#include "base/cluster/cluster_size.h"
#include "resilience/traffic/region.h"

#define REACHABILITY_SITES_MAX CLUSTER_MEMBERS_MAX

/* A node, the leader itself and witnesses included. */
struct reachability_site {
    struct slice region;
    bool is_heard;           /* by the leader, lately; itself: always */
    struct member_set hears; /* the nodes that it heard recently */
};

struct reachability_region {
    struct slice name;
    bool is_failing; /* by its own nodes' votes */
    bool is_recovering;
    uint32_t out;  /* Services that are out there, but not in all serving regions */
    uint32_t open; /* the same, whatever they are elsewhere */
};

struct reachability { /* all 0 at first */
    uint32_t count;
    struct reachability_item {
        char name[REGION_NAME_SIZE];
        uint64_t absent_ms, failing_ms, clean_ms; /* start times; 0: not in that state */
        uint32_t out,
            out_before; /* Services out: now, and the minimum since its recovery began */
        uint32_t open_before; /* likewise */
    } items[REGIONS_MAX];
};

/* Call when this node becomes the leader. */
void reachability_lead(struct reachability *reachability);
/* Call it about once a second. `now_ms` is monotonic and above 0. Regions that are not
 * named are forgotten. */
void reachability_look(struct reachability *reachability,
                       const struct reachability_site *sites, uint32_t site_count,
                       const struct reachability_region *regions, uint32_t region_count,
                       uint64_t now_ms);
/* Returns NULL for a region that is not tracked. */
const struct reachability_item *reachability_find(const struct reachability *reachability,
                                                  struct slice name);
/* Fills the times and is_well of an observation whose name is set. */
void reachability_fill(const struct reachability *reachability,
                       struct region_observation *observation, uint64_t now_ms);

#endif
