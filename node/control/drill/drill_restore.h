/* Whether this node's state could be restored: saved, put into a store of its own beside
 * the node's, and compared. On the pool; asked for on the control thread. */
#ifndef GW_NODE_CONTROL_DRILL_DRILL_RESTORE_H
#define GW_NODE_CONTROL_DRILL_DRILL_RESTORE_H

#include <stdbool.h>
#include <stdint.h>

struct control;
struct restore_trial;

/* NULL: out of memory. */
struct restore_trial *restore_trial_start(struct control *control);
/* True: it is over, and *trial freed. */
bool restore_trial_take(struct restore_trial **trial, uint64_t *ret_ms, bool *ret_is_same);
/* Nobody waits for it any more. NULL is fine. */
void restore_trial_leave(struct restore_trial *trial);

#endif
