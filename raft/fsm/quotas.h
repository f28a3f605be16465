/* Ownership of shared rate limits in the state machine: "_quotas" holds struct quota_record
 * (resilience/quota/quota.h).
 *
 * An entry carries the whole record. It is rejected unless its version directly follows the
 * stored one. It does not advance the revision. Written from stored format 5 on. Applied on
 * the store thread. */
#ifndef GW_RAFT_FSM_QUOTAS_H
#define GW_RAFT_FSM_QUOTAS_H

#include "raft/fsm/command.h"
#include "resilience/quota/quota.h"

#define QUOTAS_KEY    SLICE("_quotas")
#define QUOTAS_FORMAT 5

bool quotas_encode(struct buffer *out, const struct command_header *header,
                   const struct quota_record *record);
/* COMMAND_QUOTA of the state machine's table. */
enum result quotas_apply(struct command_context *call);
/* Returns a record with version 0 if none is stored. */
enum result quotas_get(struct txn *txn, struct quota_record *ret_record);

#endif
