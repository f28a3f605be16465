/* The traffic that a drill measures: requests and failures of all nodes, in time slots.
 *
 * Every node keeps its own recent history, and the node that runs the drill fetches it. So
 * the traffic of a node that was cut off gets its true time once the node is reachable
 * again. Needs stored format 7. Control thread. */
#ifndef GW_NODE_CONTROL_DRILL_DRILL_TRAFFIC_H
#define GW_NODE_CONTROL_DRILL_DRILL_TRAFFIC_H

#include "node/policy/limits/failure_times.h"
#include "resilience/traffic/drill.h"

#define DRILL_TRAFFIC_FORMAT 7

struct control;
struct member_list;

/* The requests that this node completed, in the slots of `struct failure_times`. */
struct drill_history {
    uint64_t slot, completed; /* the newest slot; the node's total at that time */
    uint32_t requests[FAILURE_SLOTS];
};
/* Call at least once per slot. */
void drill_history_update(struct control *control, uint64_t now_ms);

struct drill_traffic; /* the histories of all nodes, for one drill */

/* NULL: out of memory. */
struct drill_traffic *drill_traffic_new(struct control *control);
/* Requests to other nodes may still be in flight; they are ignored. */
void drill_traffic_free(struct drill_traffic *traffic);
/* Asks the members for their history since `begun_ms`, at most once a second, and replaces
 * the timeline with the sum of what has arrived. */
void drill_traffic_collect(struct drill_traffic *traffic, const struct member_list *list,
                           uint64_t begun_ms, struct drill_timeline *timeline);
/* Whether the timeline holds every member's history up to `at_ms`. */
bool drill_traffic_is_complete(const struct drill_traffic *traffic,
                               const struct member_list *list, uint64_t at_ms);

#endif
