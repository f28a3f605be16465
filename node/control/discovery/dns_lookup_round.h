/* One lookup of a `Service.dns` name: its addresses, or its SRV records and the addresses
 * of every target. Backup priorities are resolved too, so that failover needs no lookup.
 *
 * A target whose lookup fails keeps the addresses that it had. Loop's thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DNS_LOOKUP_ROUND_H
#define GW_NODE_CONTROL_DISCOVERY_DNS_LOOKUP_ROUND_H

#include "node/control/discovery/discover_set.h"

#include <uv.h>

enum discover_result {
    DISCOVER_OK,
    DISCOVER_NOT_FOUND,
    DISCOVER_TIMEOUT,
    DISCOVER_FAILED,
    DISCOVER_MALFORMED,
    DISCOVER_RESULTS
};

struct discover_finding {
    bool has_answer;             /* a lookup returned an address; kept ones do not count */
    bool is_withdrawn;           /* the only SRV target is ".": there is no such service */
    enum discover_result result; /* the worst result of any lookup */
    uint32_t ttl_s;              /* the smallest TTL */
    unsigned dropped;            /* addresses and targets over the capacity */
    struct discover_set set;
};

/* Runs once, perhaps before dns_lookup_round returns. */
typedef void (*discover_found_fn)(void *owner, const struct discover_finding *finding);

struct dns_lookup_round;

/* `before` is borrowed until `found` runs. *slot holds the round while it is under way, and
 * NULL afterwards. Returns false when out of memory. */
bool dns_lookup_round(uv_loop_t *loop, const char *name, bool is_srv,
                      const struct discover_set *before, discover_found_fn found,
                      void *owner, struct dns_lookup_round **slot);
/* `found` will not run. Accepts NULL. */
void dns_lookup_round_cancel(struct dns_lookup_round *round);

#endif
