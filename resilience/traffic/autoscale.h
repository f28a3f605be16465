/* How many nodes a region should have, from how busy those are that it has.
 *
 * More are wanted soon, fewer late: a spare node costs money, a missing one calls. Growth
 * must have been needed for 15 s, and waits for the nodes that were wanted last to take
 * their share. Shrinking must have been possible for all of `coolDown`, and goes only to
 * the most that was needed meanwhile. Between the two lies a band in which nothing changes.
 * Whoever adds nodes unasked is taken at his word, until they were spare for as long. Pure;
 * time is an argument. */
#ifndef GW_RESILIENCE_TRAFFIC_AUTOSCALE_H
#define GW_RESILIENCE_TRAFFIC_AUTOSCALE_H

#include <stdbool.h>
#include <stdint.h>

#define AUTOSCALE_BUSY_ALL  10000u /* as busy as a node can be without refusing anything */
#define AUTOSCALE_HOLD_MS   15000
#define AUTOSCALE_SETTLE_MS 60000 /* slow start, and clients that follow a TTL later */

/* Region.nodes. */
struct autoscale_rules {
    uint32_t min, max; /* max 0: no bound */
    uint32_t target;   /* how busy each should be, of AUTOSCALE_BUSY_ALL; above 0 */
    uint64_t cool_down_ms;
};

struct region_spec;
/* NULL: the defaults. */
struct autoscale_rules autoscale_rules_of(const struct region_spec *region);

struct autoscale_observation {
    uint32_t nodes;   /* that belong to the region, there or not; above 0 */
    uint32_t serving; /* that take traffic now */
    uint32_t busy;    /* each as it is, in sum */
    bool may_shrink;  /* no: it has not all of its traffic, and shall be fit for that */
};

/* All 0 at first. `desired` may be set to what another leader wanted. */
struct autoscale {
    uint32_t desired;
    uint32_t nodes;            /* when it looked last */
    uint64_t changed_ms;       /* 0: not by this leader */
    uint64_t more_ms, less_ms; /* since when it is so; 0: it is not */
    uint32_t most;             /* needed since less_ms */
};

/* Once a second or so; `now_ms` is above 0. Whether `desired` is another than there was:
 * where it follows the nodes that came, it is no news. */
bool autoscale_look(struct autoscale *autoscale, const struct autoscale_rules *rules,
                    const struct autoscale_observation *observation, uint64_t now_ms);

#endif
