/* Counts recent failures by client for all ban sections, and reports the clients that reach
 * a section's threshold.
 *
 * The table has a fixed size: 2^17 clients in 2 MiB, of which only touched pages use
 * memory. A client is identified by a 64-bit keyed hash. Failures are counted in thirds of
 * the section's window. So none older than the window counts, and `after` failures within
 * two thirds of it always reach the threshold. When a set of four slots is full, the client
 * with the fewest recent failures is evicted and counted. A million addresses that fail
 * once each do not evict a client that keeps failing.
 *
 * A client that reaches the threshold goes to a queue (`tray`) that the control thread
 * reads. If the queue is full, the loss is counted, and the client's next failures queue it
 * again.
 *
 * Any thread, without locks. Two threads that add new clients to the same set at once may
 * lose a failure. */
#ifndef GW_NODE_POLICY_LIMITS_FAILURE_TABLE_H
#define GW_NODE_POLICY_LIMITS_FAILURE_TABLE_H

#include "resilience/traffic/ban.h"

#include <stdatomic.h>

#define FAILURE_TABLE_WAYS 4u
#define FAILURE_TABLE_SETS (1u << 15)
#define FAILURE_TABLE_TRAY 256u

/* One ban section, compiled. */
struct ban_plan {
    struct slice name; /* "Policy/partners" */
    uint64_t id;       /* of the name */
    struct ban_rules rules;
    uint8_t ipv6_prefix;
    uint64_t status_bits[10]; /* what counts as a failure */
};

static inline bool ban_plan_has(const struct ban_plan *plan, unsigned status)
{
    return status < 640 && (plan->status_bits[status / 64] >> status % 64 & 1) != 0;
}

struct ban_candidate {
    struct cidr client;
    char why[BAN_WHY_SIZE]; /* the section's name */
    struct ban_rules rules;
    uint64_t count;
};

struct failure_table {
    struct failure_table_set *sets;  /* owned */
    struct failure_table_slot *tray; /* owned */
    _Atomic uint32_t next;
    _Atomic uint32_t waiting;
    _Atomic uint64_t forgotten; /* evicted clients */
    _Atomic uint64_t lost;      /* reports dropped because the queue was full */
};

/* False: out of memory. */
bool failure_table_init(struct failure_table *table);
void failure_table_deinit(struct failure_table *table);
/* The network that counts as one client: an IPv4 address, also if it is IPv4-mapped, or an
 * IPv6 prefix. */
void failure_table_client_of(const uint8_t *ip, bool is_ip6, unsigned ipv6_prefix,
                             struct cidr *ret_client);
/* A failure of the client at this address (4 or 16 bytes in network order). */
void failure_table_add(struct failure_table *table, const struct ban_plan *plan,
                       const uint8_t *ip, bool is_ip6, uint64_t now_ms);
/* One thread. Takes the next client that reached its threshold. False: there are no
 * more. */
bool failure_table_take(struct failure_table *table, struct ban_candidate *ret_candidate);

#endif
