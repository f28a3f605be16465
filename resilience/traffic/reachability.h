/* Which regions the leader has a way to, itself or through another node, and for how long
 * it has been so: the evidence that regions are judged by.
 *
 * A region is present while any of its nodes is heard by any site whose word reaches the
 * leader: one hop, so that a cut between two regions is not taken for the loss of either.
 * Times are the leader's own and begin anew with each leadership. Pure. */
#ifndef GW_RESILIENCE_TRAFFIC_REACHABILITY_H
#define GW_RESILIENCE_TRAFFIC_REACHABILITY_H

#include "resilience/traffic/region.h"

#define REACHABILITY_SITES_MAX 32

/* A node, the leader itself and witnesses included. */
struct reachability_site {
    struct slice region;
    bool is_heard;  /* by the leader, lately; itself: always */
    uint32_t hears; /* bits of others, by place in the list, that it heard lately */
};

struct reachability_region {
    struct slice name;
    bool is_failing; /* by its own nodes' votes */
    bool is_recovering;
    uint32_t out;  /* services that are out there, and not in all that take traffic */
    uint32_t open; /* the same, whatever they are elsewhere */
};

struct reachability { /* all 0 at first */
    uint32_t count;
    struct reachability_item {
        char name[REGION_NAME_SIZE];
        uint64_t absent_ms, failing_ms, clean_ms; /* since; 0: it is not so */
        uint32_t out,
            out_before;       /* services: now, and the least since its way back began */
        uint32_t open_before; /* likewise */
    } items[REGIONS_MAX];
};

/* This node leads since now. */
void reachability_lead(struct reachability *reachability);
/* Once a second or so; `now_ms` is above 0, of the monotonic clock. Regions that are not
 * named are forgotten. */
void reachability_look(struct reachability *reachability,
                       const struct reachability_site *sites, uint32_t site_count,
                       const struct reachability_region *regions, uint32_t region_count,
                       uint64_t now_ms);
/* NULL: it was not looked at. */
const struct reachability_item *reachability_find(const struct reachability *reachability,
                                                  struct slice name);
/* Fills the times and is_well of a sight that has its name. */
void reachability_tell(const struct reachability *reachability,
                       struct region_observation *observation, uint64_t now_ms);

#endif
