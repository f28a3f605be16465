/* Region failover in the state machine: "_regions" holds struct regions
 * (resilience/traffic/region.h).
 *
 * An entry carries the leader's observation of each region and, optionally, an operator's
 * order. Every node derives the same decision from it. If nothing changes, nothing is
 * written and the result is still GW_OK. It does not advance the revision. Written from
 * stored format 3 on. Applied on the store thread. */
#ifndef GW_RAFT_FSM_REGIONS_H
#define GW_RAFT_FSM_REGIONS_H

#include "raft/fsm/command.h"
#include "resilience/traffic/region.h"

/* The stored format from which region_rules.keeps_orders applies. */
#define REGIONS_FORMAT_KEEPS_ORDERS 7

#define REGIONS_KEY SLICE("_regions")

bool region_act_encode(struct buffer *out, const struct command_header *header,
                       const struct region_act *act);
/* COMMAND_REGIONS of the state machine's table. */
enum result regions_apply(struct command_context *call);
/* Returns an empty list if no record is stored. */
enum result regions_get(struct txn *txn, struct regions *ret_regions);
/* Stores the regions within another command's entry. Changed regions get its index. */
enum result regions_put(struct command_context *call, struct regions *regions);

#endif
