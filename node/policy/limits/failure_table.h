/* Who failed how often lately, for all ban sections, and who has failed too often.
 *
 * A table of fixed size: 2^17 clients in 2 MiB, of which the kernel gives what is touched.
 * A client is known by a hash of 64 bits under the process's secret. What counts is kept in
 * thirds of the section's window, so nothing older than the window counts, and `after`
 * failures within two thirds of it always do. Where four clients of a line are not enough,
 * the one with least to say gives way, and is counted: a million addresses that fail once
 * each push nobody out who fails again and again.
 *
 * Who has failed too often goes into a tray, from which control takes it; one that finds it
 * full is counted, and comes again with his next failures.
 *
 * Any thread, without locks. Two that meet new clients of the same line at the same moment
 * may forget a failure. */
#ifndef GW_NODE_POLICY_LIMITS_FAILURE_TABLE_H
#define GW_NODE_POLICY_LIMITS_FAILURE_TABLE_H

#include "resilience/traffic/ban.h"

#include <stdatomic.h>

#define FAILURE_TABLE_WAYS      4u
#define FAILURE_TABLE_SETS      (1u << 15)
#define FAILURE_TABLE_TRAY      256u
#define FAILURE_TABLE_AFTER_MAX 10000u /* failures, that the schema allows */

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

struct strike {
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
    _Atomic uint64_t forgotten; /* clients that gave way */
    _Atomic uint64_t lost;      /* that found the tray full */
};

/* False: out of memory. */
bool failure_table_init(struct failure_table *strikes);
void failure_table_deinit(struct failure_table *strikes);
/* An IPv4 address, also where it came mapped; of IPv6 the network that is one client. */
void failure_table_client_of(const uint8_t *ip, bool is_ip6, unsigned ipv6_prefix,
                             struct cidr *ret_client);
/* A failure of the client at this address (4 or 16 bytes in network order). */
void failure_table_add(struct failure_table *strikes, const struct ban_plan *plan,
                       const uint8_t *ip, bool is_ip6, uint64_t now_ms);
/* One thread: takes out who has failed too often; false: nobody more. */
bool failure_table_take(struct failure_table *strikes, struct strike *ret_strike);

#endif
