/* Spillover: the share of a Service's traffic that stays in a tier while some of its
 * endpoints are down. It is min(100%, factor × healthy share) [Envoy, overprovisioning
 * factor]. So the remaining endpoints are not overloaded, and losing a few moves no
 * traffic.
 *
 * It is recomputed ten times a second. In between, an endpoint that goes down costs at most
 * a second draw. The worker's thread only. */
#ifndef GW_NODE_BALANCE_SPILL_H
#define GW_NODE_BALANCE_SPILL_H

#include <stdint.h>

#define SPILL_TIERS 8u /* further tiers never spill */

struct balance_set;

struct spill {
    const struct balance_set *set; /* that `stays` was computed for */
    uint64_t due_us;
    uint32_t stays[SPILL_TIERS]; /* in 1/10,000 */
};

/* The share of a tier's traffic that stays there. `factor` is in 1/10,000; 0: everything
 * stays while any member is up. */
uint32_t spill_stays(struct spill *spill, const struct balance_set *set, uint32_t tier,
                     uint32_t factor, uint64_t now_us);

#endif
