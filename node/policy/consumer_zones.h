/* Reloads the time zones that the consumer index (consumers.c) has read for quotas. The
 * zone files belong to the machine, so a reload concerns every index. Any thread. */
#ifndef GW_NODE_POLICY_CONSUMER_ZONES_H
#define GW_NODE_POLICY_CONSUMER_ZONES_H

#include <stdbool.h>

struct consumers;

/* Marks the zones of all existing indexes as outdated. */
void consumer_zones_invalidate(void);
/* Whether the next index must be built with `rereads_zones`. */
bool consumer_zones_are_outdated(const struct consumers *consumers);

#endif
