/* How many calls of each caller are under way, for any number of limits.
 *
 * A table of fixed size: half a million callers in 4 MiB, of which the kernel gives what is
 * touched. A caller is known by a hash of 56 bits under the process's secret. Any thread,
 * without locks: a place is one number, who and how many, and whoever changes it sees that
 * another was faster. Where eight callers that are under way meet in one line, the next is
 * let through uncounted: that takes a hundred thousand at a time. */
#ifndef GW_NODE_POLICY_LIMITS_CROWD_H
#define GW_NODE_POLICY_LIMITS_CROWD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define CROWD_WAYS 8u
#define CROWD_SETS (1u << 16)
#define CROWD_MOST ((1u << 24) - 1) /* of one caller */

typedef _Atomic uint64_t crowd_place;

struct crowd {
    crowd_place *places; /* owned */
};

/* False: out of memory. */
bool crowd_init(struct crowd *crowd);
void crowd_deinit(struct crowd *crowd);
/* False: `most` are there. *ret_place is for crowd_leave; NULL: not counted. */
bool crowd_enter(struct crowd *crowd, uint64_t key, uint32_t most, crowd_place **ret_place);
/* How many requests of this key are in flight. */
uint32_t crowd_count(const struct crowd *crowd, uint64_t key);
/* The same for a place that the caller holds; 0 for NULL. */
uint32_t crowd_place_count(const crowd_place *place);
/* NULL is fine. */
void crowd_leave(crowd_place *place);

#endif
