/* How much of the past the Cluster resource wants kept. */
#ifndef GW_RAFT_FSM_KEEPING_H
#define GW_RAFT_FSM_KEEPING_H

#include "store/env.h"

#include <stdint.h>

#define KEEPING_EVENTS  10000u /* where nothing is said */
#define KEEPING_HISTORY 1000u

struct keeping {
    uint64_t events;  /* raft/fsm/events.h */
    uint64_t history; /* store/history.h */
};

/* As the transaction has it. The store's thread. */
enum result keeping_get(struct txn *txn, struct keeping *ret_keeping);

#endif
