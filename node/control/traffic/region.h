/* Region failover: observes the regions and applies the decisions
 * (resilience/traffic/region.h has the rules, raft/fsm/regions.h the log entries). Once a
 * second the leader evaluates the rules, and proposes its observations only if they would
 * change a state. Every node also observes, and keeps a copy of the decisions for its
 * workers, entry steering and the admin API. Control thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_REGION_H
#define GW_NODE_CONTROL_TRAFFIC_REGION_H

#include "node/control/util/nodes.h"
#include "raft/fsm/regions.h"
#include "resilience/traffic/reachability.h"

struct control;
struct region_state {
    struct regions decided; /* from the visible state */
    struct reachability reachability;
    uint64_t term;  /* the term of `reachability` */
    bool is_leader; /* in that term */
    bool is_out;    /* a proposal is in flight */
    uint64_t changes;
};

/* Reloads the decisions. Call it when the visible state advances. */
void region_visible(struct control *control);
/* Returns the names of all regions, sorted. They are borrowed until the next loop
 * iteration. */
uint32_t region_names(const struct control *control, struct slice names[REGIONS_MAX]);
/* Whether it is another region that is draining or evacuated, and so gets no requests. */
bool region_is_avoided(const struct control *control, struct slice name);
/* Whether the voters are in exactly two regions. */
bool region_lacks_witness(const struct control *control, enum nodes_votes votes);
/* Fills the act with the current observations, as they would be proposed. */
void region_act_of(struct control *control, struct region_act *ret_act);
/* The part of its entry traffic that a region gets now, in hundredths of a percent. */
uint32_t region_share_of(const struct control *control, struct slice name);

/* Returns the module's state. */
struct region_state *region_state(const struct control *control);

#endif
