/* COMMAND_HISTORY_TRIM: drops the oldest revisions of the history.
 *
 * The leader proposes it when the database nears store.mapSize. That setting is local to a
 * node, so the size to keep travels in the log entry and all members drop the same. */
#ifndef GW_RAFT_FSM_HISTORY_TRIM_H
#define GW_RAFT_FSM_HISTORY_TRIM_H

#include "raft/fsm/command.h"

#define HISTORY_TRIM_FORMAT 7

bool history_trim_encode(struct buffer *out, const struct command_header *header,
                         uint64_t keep_bytes);
enum result history_trim_apply(struct command_context *call);
/* Whether the history is larger than `bytes` and has an entry that may be dropped. */
bool history_trim_is_useful(struct env *env, uint64_t bytes);

#endif
