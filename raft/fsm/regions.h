/* Regions in the state machine: "_regions" holds struct regions
 * (resilience/traffic/region.h).
 *
 * An entry says what the leader saw of each region, and perhaps what an operator wants;
 * what follows is decided here, on every node alike. Where nothing follows, nothing is
 * written: the answer is GW_OK all the same. Does not move the revision. Written from
 * stored format 3 on. */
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
enum result regions_apply(struct command_call *call);
/* GW_OK, with none where there is no record. */
enum result regions_get(struct txn *txn, struct regions *ret_regions);
/* For other commands, in their entry. Those that changed get its index. */
enum result regions_put(struct command_call *call, struct regions *regions);

#endif
