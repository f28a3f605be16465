/* Computes the desired number of nodes in a region from their utilisation. Pure; time is an
 * argument.
 *
 * It scales up quickly and down slowly, because a spare node costs money but a missing one
 * loses requests. Scaling up needs 15 s of demand, and waits until the previously requested
 * nodes take their share. Scaling down must have been possible for all of `coolDown`, and
 * goes only to the peak need of that period. Between the two is a dead band. Nodes that an
 * operator adds count as desired until they have been spare for as long. */
#ifndef GW_RESILIENCE_TRAFFIC_AUTOSCALE_H
#define GW_RESILIENCE_TRAFFIC_AUTOSCALE_H

#include <stdbool.h>
#include <stdint.h>

#define AUTOSCALE_BUSY_ALL  10000u /* full utilisation without rejecting requests */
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
    uint32_t nodes;   /* members of the region, up or down; above 0 */
    uint32_t serving; /* that take traffic now */
    uint32_t busy;    /* the sum of their utilisation */
    bool may_shrink;  /* false while the region has only part of its traffic */
};

/* All 0 at first. `desired` may be set to what another leader wanted. */
struct autoscale {
    uint32_t desired;
    uint32_t nodes;            /* at the last evaluation */
    uint64_t changed_ms;       /* 0: not by this leader */
    uint64_t more_ms, less_ms; /* since when more, or fewer, are needed; 0: they are not */
    uint32_t most;             /* the peak need since less_ms */
};

/* Call about once a second, with `now_ms` above 0. Returns whether `desired` changed,
 * except when it only follows nodes that were added. */
bool autoscale_look(struct autoscale *autoscale, const struct autoscale_rules *rules,
                    const struct autoscale_observation *observation, uint64_t now_ms);

#endif
