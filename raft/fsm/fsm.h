/* The replicated state machine: applies a committed entry inside the store's write
 * transaction.
 *
 * It is deterministic: the result depends only on the entry and the previous state, never
 * on a clock, on randomness or on the node. Store thread only, through fsm_apply, which is
 * a store_apply_fn.
 *
 *   struct fsm fsm = {.types = cluster_commands, .type_count = cluster_command_count};
 *   store_open(&(struct store_options){.apply = fsm_apply, .owner = …}) */
#ifndef GW_RAFT_FSM_FSM_H
#define GW_RAFT_FSM_FSM_H

#include "raft/fsm/command.h"

#define SESSION_LIMIT       10000
#define SESSION_LIFETIME_MS 600000 /* of log time */

struct fsm {
    const struct command_type *types; /* borrowed, const */
    size_t type_count;
};

/* `owner` is a struct fsm. See store_apply_fn. */
enum result fsm_apply(void *owner, struct txn *txn, uint64_t index, struct slice entry,
                      struct store_apply_result *answer);

/* The table of all commands (enum command_number). */
extern const struct command_type cluster_commands[];
extern const size_t cluster_command_count;

#endif
