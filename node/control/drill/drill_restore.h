/* The restore drill: saves this node's state, restores it into a temporary store, and
 * compares the two. Call it on the control thread; the work runs on the thread pool. */
#ifndef GW_NODE_CONTROL_DRILL_DRILL_RESTORE_H
#define GW_NODE_CONTROL_DRILL_DRILL_RESTORE_H

#include <stdbool.h>
#include <stdint.h>

struct control;
struct restore_trial;

/* NULL: out of memory. */
struct restore_trial *restore_trial_start(struct control *control);
/* True: the trial has finished, and *trial was freed. */
bool restore_trial_take(struct restore_trial **trial, uint64_t *ret_ms, bool *ret_is_same);
/* Abandons the trial. Accepts NULL. */
void restore_trial_leave(struct restore_trial *trial);

#endif
