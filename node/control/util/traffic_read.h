/* What the metrics have counted of each route and service since this node started. */
#ifndef GW_NODE_CONTROL_UTIL_TRAFFIC_READ_H
#define GW_NODE_CONTROL_UTIL_TRAFFIC_READ_H

#include "node/observe/metrics.h"

enum traffic_sort { TRAFFIC_ROUTES, TRAFFIC_SERVICES, TRAFFIC_SORTS };
/* Of a route: by 4xx and 5xx; of a service: attempts, refused ones are none of them. */
enum traffic_class { TRAFFIC_GOOD, TRAFFIC_REFUSED, TRAFFIC_FAILED, TRAFFIC_CANCELLED };

struct traffic_item {
    enum traffic_sort sort;
    struct slice name;
    enum traffic_class class;
    uint64_t count;          /* 0: it is only about times */
    const uint64_t *buckets; /* METRIC_BUCKETS: how long they took; NULL: not said here */
};

/* Several items for each name, in the order in which they were first counted; all borrowed.
 * With ten thousand routes that takes milliseconds. Any thread; `see` is called under the
 * lock of the metrics. */
void traffic_read(struct metrics *metrics,
                  void (*see)(void *owner, const struct traffic_item *item), void *owner);

#endif
