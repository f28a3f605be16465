/* Applies COMMAND_TRANSACTION (raft/fsm/command.h), a configuration change. Store thread
 * only. */
#ifndef GW_RAFT_FSM_TRANSACTION_H
#define GW_RAFT_FSM_TRANSACTION_H

#include "raft/fsm/fsm.h"

enum result transaction_apply(struct command_context *call);

#endif
