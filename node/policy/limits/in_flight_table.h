/* How many calls of each caller are under way, for any number of limits.
 *
 * A table of fixed size: half a million callers in 4 MiB, of which the kernel gives what is
 * touched. A caller is known by a hash of 56 bits under the process's secret. Any thread,
 * without locks: a place is one number, who and how many, and whoever changes it sees that
 * another was faster. Where eight callers that are under way meet in one line, the next is
 * let through uncounted: that takes a hundred thousand at a time. */
#ifndef GW_NODE_POLICY_LIMITS_IN_FLIGHT_TABLE_H
#define GW_NODE_POLICY_LIMITS_IN_FLIGHT_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define IN_FLIGHT_TABLE_WAYS 8u
#define IN_FLIGHT_TABLE_SETS (1u << 16)
#define IN_FLIGHT_TABLE_MOST ((1u << 24) - 1) /* of one caller */

typedef _Atomic uint64_t in_flight_table_place;

struct in_flight_table {
    in_flight_table_place *places; /* owned */
};

/* False: out of memory. */
bool in_flight_table_init(struct in_flight_table *crowd);
void in_flight_table_deinit(struct in_flight_table *crowd);
/* False: `most` are there. *ret_place is for in_flight_table_leave; NULL: not counted. */
bool in_flight_table_enter(struct in_flight_table *crowd, uint64_t key, uint32_t most,
                           in_flight_table_place **ret_place);
/* How many requests of this key are in flight. */
uint32_t in_flight_table_count(const struct in_flight_table *crowd, uint64_t key);
/* The same for a place that the caller holds; 0 for NULL. */
uint32_t in_flight_table_place_count(const in_flight_table_place *place);
/* NULL is fine. */
void in_flight_table_leave(in_flight_table_place *place);

#endif
