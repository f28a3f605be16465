/* A Consumer's quota of requests per calendar day or month, compiled.
 *
 * The day and the month are both counted, whichever is limited, so that a change of `per`
 * finds the true usage of the new period. Read-only; any thread. */
#ifndef GW_NODE_POLICY_LIMITS_CALENDAR_QUOTA_H
#define GW_NODE_POLICY_LIMITS_CALENDAR_QUOTA_H

#include "base/table.h"
#include "model/catalog/resource.h"
#include "model/formats/time_zone.h"
#include "node/policy/limits/usage_table.h"

#define CALENDAR_PERIODS 2u /* enum quota_period */

struct calendar_quota {
    struct slice name; /* "Consumer/mobile" */
    uint64_t limit;
    enum quota_period period;
    const struct time_zone *zone;
    uint64_t keys[CALENDAR_PERIODS]; /* in the usage table */
};

/* Compiles the quota of a Consumer that has one, into `arena`. `zones` holds the zones that
 * are loaded, by name; the caller deinitialises it. If this node cannot read the zone, the
 * quota goes by UTC and `warning` says why. NULL: out of memory. */
const struct calendar_quota *calendar_quota_compile(struct arena *arena,
                                                    struct table *zones,
                                                    const struct resource *consumer,
                                                    struct error *warning);
/* The same with a zone that is already loaded, which the quota borrows. */
const struct calendar_quota *calendar_quota_in_zone(struct arena *arena,
                                                    const struct resource *consumer,
                                                    const struct time_zone *zone);
/* The rule for the day or month that contains `wall_ms`. `rate.interval_ns` is its end. */
struct usage_rule calendar_quota_rule(const struct calendar_quota *quota,
                                      enum quota_period period, uint64_t wall_ms);

#endif
