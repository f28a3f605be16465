/* Client sessions, for exactly-once commands: the result of each client's last command
 * (Raft thesis §6.3).
 *
 * A client id is 16 bytes, and its commands are numbered from 1. At most SESSION_LIMIT
 * sessions are kept, each for SESSION_LIFETIME_MS of log time; later entries remove expired
 * ones. Store thread, inside the write transaction. */
#ifndef GW_RAFT_FSM_SESSION_H
#define GW_RAFT_FSM_SESSION_H

#include "raft/fsm/fsm.h"

enum session_verdict {
    SESSION_RUN,     /* not seen: apply it, then session_record */
    SESSION_REPEAT,  /* a duplicate: the stored result was filled in */
    SESSION_EXPIRED, /* possibly a duplicate, but its result is no longer stored */
};

/* Drops expired and excess sessions. The work per entry is bounded. */
enum result session_expire(struct txn *txn, uint64_t now_ms);
/* `answer->detail` is malloc'd. */
enum result session_check(struct txn *txn, struct slice client, uint64_t sequence,
                          uint64_t now_ms, enum session_verdict *ret_verdict,
                          struct store_apply_result *answer);
/* Whether the client has a session. Read-only; any thread. */
enum result session_is_known(struct txn *txn, struct slice client, bool *ret_is_known);
enum result session_record(struct txn *txn, struct slice client, uint64_t sequence,
                           uint64_t now_ms, const struct store_apply_result *answer);

#endif
