/* The addresses that a name stands for, and the targets of SRV records, in an order
 * that does not depend on the answer's.
 *
 * Bounded: of more than there is room for, those of the last tier fall out, and of them
 * the last in order, so that a server that gives its records in turns does not change the
 * set by that. Pure. */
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
    uint64_t target; /* whose address it is: hash of the name */
};

struct discover_set {
    struct discover_address items[DISCOVER_ADDRESSES_MAX];
    unsigned count;
    unsigned dropped; /* for want of room */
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

/* Twice the same address and port: once, in the better tier, with the greater weight. */
void discover_set_add(struct discover_set *set, const struct discover_address *address);
/* Takes over what `before` has of this target and family: for who failed to answer. */
void discover_set_keep(struct discover_set *set, const struct discover_set *before,
                       uint64_t target, bool is_ip6);
/* It would stand at the end of them. */
bool discover_set_follows(const struct discover_set *set,
                          const struct discover_address *address);
bool discover_set_equal(const struct discover_set *a, const struct discover_set *b);
/* For a compile: `out` has DISCOVER_ADDRESSES_MAX places. The addresses of an SRV target
 * share its weight, and weights are scaled into the range of an endpoint's. */
void discover_set_write(const struct discover_set *set, struct discovered_address *out);

void discover_targets_add(struct discover_targets *targets,
                          const struct dns_record *record);
/* How many better priorities there are than that of this one. */
uint8_t discover_targets_tier(const struct discover_targets *targets, unsigned number);

/* When to ask again: after `ttl_s` from an answer, or doubling after failures. */
uint64_t discover_wait_ms(uint64_t min_ms, uint64_t max_ms, uint32_t ttl_s,
                          unsigned failures);

#endif
