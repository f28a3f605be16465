/* Reads the request counts and latencies of each route and service from the metrics.
 * They cover the time since this node started. */
#ifndef GW_NODE_CONTROL_UTIL_TRAFFIC_READ_H
#define GW_NODE_CONTROL_UTIL_TRAFFIC_READ_H

#include "node/observe/metrics.h"

enum traffic_kind { TRAFFIC_ROUTES, TRAFFIC_SERVICES, TRAFFIC_SORTS };
/* A route's requests are refused (4xx) or failed (5xx). For a service, the classes
 * count attempts, which exclude refused requests. */
enum traffic_class { TRAFFIC_GOOD, TRAFFIC_REFUSED, TRAFFIC_FAILED, TRAFFIC_CANCELLED };

struct traffic_item {
    enum traffic_kind sort;
    struct slice name;
    enum traffic_class class;
    uint64_t count;          /* 0: the item has only latencies */
    const uint64_t *buckets; /* METRIC_BUCKETS latency buckets; may be NULL */
};

/* Calls `see` with several borrowed items for each name, in the order in which they
 * were first counted. It takes milliseconds with 10,000 routes. Any thread; `see` runs
 * under the metrics' lock. */
void traffic_read(struct metrics *metrics,
                  void (*see)(void *owner, const struct traffic_item *item), void *owner);

#endif
