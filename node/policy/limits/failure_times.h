/* Failed requests of a node, counted by the time at which they arrived. A request that
 * hangs fails long after the fault that caused it, so a drill cannot use the time of the
 * failure.
 *
 * A ring of time slots. Any thread; no locks. Zeroed memory is a valid initial state. Times
 * are of the monotonic clock. */
#ifndef GW_NODE_POLICY_LIMITS_FAILURE_TIMES_H
#define GW_NODE_POLICY_LIMITS_FAILURE_TIMES_H

#include <stdatomic.h>
#include <stdint.h>

#define FAILURE_SLOT_MS 200u
#define FAILURE_SLOTS   4096u /* 13 minutes: the longest drill and its report */

struct failure_times {
    _Atomic uint64_t slots[FAILURE_SLOTS]; /* the slot's number, then its count */
};

/* Ignored if the slot of `arrived_ms` has been reused for a later time. */
void failure_times_add(struct failure_times *times, uint64_t arrived_ms);
/* `slot` is a time divided by FAILURE_SLOT_MS. 0 for a slot that has been reused. */
uint32_t failure_times_count(const struct failure_times *times, uint64_t slot);

#endif
