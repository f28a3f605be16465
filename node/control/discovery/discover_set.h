/* Sorted sets of a name's addresses and SRV targets, independent of the order in the DNS
 * response. When a set is full, the last addresses of the worst tier are dropped, so a
 * server that rotates its records does not change the set. No I/O; any thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DISCOVER_SET_H
#define GW_NODE_CONTROL_DISCOVERY_DISCOVER_SET_H

#include "net/dns/dns_answer.h"
#include "node/runtime_config/discovered.h"

#include <stdbool.h>

#define DISCOVER_ADDRESSES_MAX 64               /* of a name */
#define DISCOVER_TARGETS_MAX   DISCOVERED_TIERS /* of its SRV records */
/* The stored format from which a record may hold no address. */
#define DISCOVER_EMPTY_FORMAT 7

struct discover_address {
    uint8_t bytes[16];
    bool is_ip6;
    uint16_t port;
    uint16_t weight; /* of the SRV record */
    uint8_t tier;    /* of its priority: 0 is the best one */
    uint64_t target; /* hash of the SRV target's name */
};

struct discover_set {
    struct discover_address items[DISCOVER_ADDRESSES_MAX];
    unsigned count;
    unsigned dropped; /* over the capacity */
};

struct discover_target {
    char name[DNS_NAME_SIZE];
    uint16_t priority, weight, port;
};

struct discover_targets {
    struct discover_target items[DISCOVER_TARGETS_MAX]; /* by priority, then name, port */
    unsigned count;
    unsigned dropped;
};

/* A duplicate address and port is kept once, with the better tier or, at the same tier, the
 * greater weight. */
void discover_set_add(struct discover_set *set, const struct discover_address *address);
/* Copies the addresses of this target and family from `before`, after a failed lookup. */
void discover_set_keep(struct discover_set *set, const struct discover_set *before,
                       uint64_t target, bool is_ip6);
/* Whether the address sorts after all those in the set. */
bool discover_set_follows(const struct discover_set *set,
                          const struct discover_address *address);
bool discover_set_equal(const struct discover_set *a, const struct discover_set *b);
/* Converts the set for a compile. `out` has DISCOVER_ADDRESSES_MAX elements. The addresses
 * of an SRV target share its weight, and weights are scaled into the range of an
 * endpoint's. */
void discover_set_write(const struct discover_set *set, struct discovered_address *out);

void discover_targets_add(struct discover_targets *targets,
                          const struct dns_record *record);
/* Returns the number of priorities that are better than this target's. */
uint8_t discover_targets_tier(const struct discover_targets *targets, unsigned number);

/* Returns the delay until the next lookup: `ttl_s` after a success, or exponential backoff
 * after failures. Both are clamped to `min_ms` and `max_ms`. */
uint64_t discover_wait_ms(uint64_t min_ms, uint64_t max_ms, uint32_t ttl_s,
                          unsigned failures);

#endif
