/* Regions: what this node sees of them while it leads, and what follows
 * (resilience/traffic/region.h has the rules, raft/fsm/regions.h the entries).
 *
 * Once a second the leader looks whether the rules would change anything by what it sees,
 * and only then proposes what it saw. Every node looks, too, and keeps a copy of what was
 * decided: for its workers, entry steering and people. Loop's thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_REGION_H
#define GW_NODE_CONTROL_TRAFFIC_REGION_H

#include "node/control/util/nodes.h"
#include "raft/fsm/regions.h"
#include "resilience/traffic/reachability.h"

struct control;
struct region_state {
    struct regions decided; /* as of what is visible */
    struct reachability reachability;
    uint64_t term;  /* that `presence` is of */
    bool is_leader; /* likewise */
    bool is_out;    /* a proposal is under way */
    uint64_t changes;
};

/* More is visible: perhaps another decision. */
void region_visible(struct control *control);
/* Of all regions there are, in order. Borrowed until the loop's next turn. */
uint32_t region_names(const struct control *control, struct slice names[REGIONS_MAX]);
/* It is another one than this node's, and on its way out or gone: no calls are sent there.
 */
bool region_is_avoided(const struct control *control, struct slice name);
/* Voters stand in exactly two regions. */
bool region_lacks_witness(const struct control *control, enum nodes_votes votes);
/* What an entry would say now. */
void region_act_of(struct control *control, struct region_act *ret_act);
/* The part of its entry traffic that a region gets now, in hundredths of a percent. */
uint32_t region_share_of(const struct control *control, struct slice name);

/* Returns the module's state. */
struct region_state *region_state(const struct control *control);

#endif
