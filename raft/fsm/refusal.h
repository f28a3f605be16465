/* Rejecting a command. These functions return GW_OK, because the entry was applied, and put
 * the error into `call->answer`. Store thread only.
 *
 * The text is stored in the client's session, and event texts are stored in records. Both
 * are replicated state, and nodes of different versions must write the same bytes. Do not
 * reword such a text without a new stored format. */
#ifndef GW_RAFT_FSM_REFUSAL_H
#define GW_RAFT_FSM_REFUSAL_H

#include "raft/fsm/fsm.h"

enum result command_refuse(struct command_context *call, enum result why,
                           const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Like command_refuse, with the keys in `detail`. Sets the text of `detail`. */
enum result command_refuse_keys(struct command_context *call, enum result why,
                                const char *text, struct command_detail *detail);
enum result command_malformed(struct command_context *call);

#endif
