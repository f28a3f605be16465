/* Counts the requests in flight for each client, for any number of limits.
 *
 * The table has a fixed size: half a million clients in 4 MiB, of which only touched pages
 * use memory. A client is identified by 56 bits of a keyed hash. Any thread, without locks:
 * a slot is one word with the client and its count, changed by compare-and-swap. If eight
 * active clients fill a set, the next one is admitted uncounted. That takes about 100,000
 * clients at a time. */
#ifndef GW_NODE_POLICY_LIMITS_IN_FLIGHT_TABLE_H
#define GW_NODE_POLICY_LIMITS_IN_FLIGHT_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define IN_FLIGHT_TABLE_WAYS 8u
#define IN_FLIGHT_TABLE_SETS (1u << 16)
#define IN_FLIGHT_TABLE_MOST ((1u << 24) - 1) /* for one client */

typedef _Atomic uint64_t in_flight_table_place;

struct in_flight_table {
    in_flight_table_place *places; /* owned */
};

/* False: out of memory. */
bool in_flight_table_init(struct in_flight_table *table);
void in_flight_table_deinit(struct in_flight_table *table);
/* False: `most` are already in flight. Pass *ret_place to in_flight_table_leave; it is NULL
 * if the request is not counted. */
bool in_flight_table_enter(struct in_flight_table *table, uint64_t key, uint32_t most,
                           in_flight_table_place **ret_place);
/* How many requests of this key are in flight. */
uint32_t in_flight_table_count(const struct in_flight_table *table, uint64_t key);
/* The same for a slot that the caller holds; 0 for NULL. */
uint32_t in_flight_table_place_count(const in_flight_table_place *place);
/* Accepts NULL. */
void in_flight_table_leave(in_flight_table_place *place);

#endif
