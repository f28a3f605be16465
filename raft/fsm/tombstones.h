/* Tombstones of removed nodes, which distinguish a repeated removal from a mistyped name.
 * "_gone/ID" holds the name. Beyond TOMBSTONE_LIMIT the oldest id is dropped. Ids are log
 * indices, so they are never reused even then. */
#ifndef GW_RAFT_FSM_TOMBSTONES_H
#define GW_RAFT_FSM_TOMBSTONES_H

#include "raft/fsm/node_record.h"
#include "store/records.h"

#define TOMBSTONE_LIMIT  64
#define TOMBSTONE_PREFIX SLICE("_gone/")

/* Store thread, inside the write transaction that removes the node. */
enum result tombstone_remember(struct txn *txn, uint64_t index, uint64_t id,
                               struct slice name);
/* Any thread, in a read transaction: was there a node with this name, or this id in
 * decimal? */
bool tombstone_was(struct txn *txn, struct slice name_or_id);

#endif
