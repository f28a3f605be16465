/* The retention settings of the Cluster resource: how many events and revisions to keep. */
#ifndef GW_RAFT_FSM_RETENTION_H
#define GW_RAFT_FSM_RETENTION_H

#include "store/env.h"

#include <stdint.h>

#define RETENTION_EVENTS  10000u /* the default */
#define RETENTION_HISTORY 1000u

struct retention {
    uint64_t events;  /* raft/fsm/events.h */
    uint64_t history; /* store/history.h */
};

/* Reads the settings from the transaction. Store thread only. */
enum result retention_get(struct txn *txn, struct retention *ret_retention);

#endif
