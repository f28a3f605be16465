/* How much of the past the Cluster resource wants kept. */
#ifndef GW_RAFT_FSM_RETENTION_H
#define GW_RAFT_FSM_RETENTION_H

#include "store/env.h"

#include <stdint.h>

#define RETENTION_EVENTS  10000u /* where nothing is said */
#define RETENTION_HISTORY 1000u

struct retention {
    uint64_t events;  /* raft/fsm/events.h */
    uint64_t history; /* store/history.h */
};

/* As the transaction has it. The store's thread. */
enum result retention_get(struct txn *txn, struct retention *ret_retention);

#endif
