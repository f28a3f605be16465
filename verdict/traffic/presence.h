/* Which regions the leader has a way to, itself or through another node, and for how long
 * it has been so: the evidence that regions are judged by.
 *
 * A region is present while any of its nodes is heard by any site whose word reaches the
 * leader: one hop, so that a cut between two regions is not taken for the loss of either.
 * Times are the leader's own and begin anew with each leadership. Pure. */
#ifndef GW_VERDICT_TRAFFIC_PRESENCE_H
#define GW_VERDICT_TRAFFIC_PRESENCE_H

#include "verdict/traffic/region.h"

#define PRESENCE_SITES_MAX 32

/* A node, the leader itself and witnesses included. */
struct presence_site {
    struct slice region;
    bool is_heard;  /* by the leader, lately; itself: always */
    uint32_t hears; /* bits of others, by place in the list, that it heard lately */
};

struct presence_region {
    struct slice name;
    bool is_failing; /* by its own nodes' votes */
    bool is_recovering;
    uint32_t out;  /* services that are out there, and not in all that take traffic */
    uint32_t open; /* the same, whatever they are elsewhere */
};

struct presence { /* all 0 at first */
    uint32_t count;
    struct presence_item {
        char name[REGION_NAME_SIZE];
        uint64_t absent_ms, failing_ms, clean_ms; /* since; 0: it is not so */
        uint32_t out,
            out_before;       /* services: now, and the least since its way back began */
        uint32_t open_before; /* likewise */
    } items[REGIONS_MAX];
};

/* This node leads since now. */
void presence_lead(struct presence *presence);
/* Once a second or so; `now_ms` is above 0, of the monotonic clock. Regions that are not
 * named are forgotten. */
void presence_look(struct presence *presence, const struct presence_site *sites,
                   uint32_t site_count, const struct presence_region *regions,
                   uint32_t region_count, uint64_t now_ms);
/* NULL: it was not looked at. */
const struct presence_item *presence_find(const struct presence *presence,
                                          struct slice name);
/* Fills the times and is_well of a sight that has its name. */
void presence_tell(const struct presence *presence, struct region_sight *sight,
                   uint64_t now_ms);

#endif
