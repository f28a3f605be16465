/* Admission check for a joining node: its token, and the limit on the cluster's size.
 *
 * The state machine checks before it adds a node. The leader also checks before it
 * proposes, because any host that reaches the peer port can send a join request. A rejected
 * request must not cost a log entry or evict another client's session. */
#ifndef GW_RAFT_FSM_JOINING_H
#define GW_RAFT_FSM_JOINING_H

#include "raft/fsm/node_record.h"
#include "store/env.h"

/* The refusal below CLUSTER_LARGE_FORMAT. Older programs store the same text. */
#define JOINING_SMALL_CLUSTER_FULL \
    "the cluster has 32 nodes, the most there can be; run gwctl cluster remove"

struct joining_request {
    struct slice token, hash; /* TOKEN_HASH_SIZE */
    uint64_t wall_ms;
    bool replaces; /* it replaces an existing node */
};

/* Any thread, within a transaction. If it returns GW_OK, *ret_code is either GW_OK and
 * `token` is filled, or the reason for the rejection with a constant message in *ret_why.
 * `token` borrows from the transaction. */
enum result joining_check(struct txn *txn, const struct joining_request *wish,
                          struct token_record *ret_token, enum result *ret_code,
                          const char **ret_why);

#endif
