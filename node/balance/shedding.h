/* Which requests are given up while a node has too much to do: the least important first.
 *
 * A level follows the load, so that it settles at what is fine; each tier has ten steps of
 * it, so that of a tier as many are shed as must be. Pure: time and chance are arguments.
 */
#ifndef GW_NODE_BALANCE_SHEDDING_H
#define GW_NODE_BALANCE_SHEDDING_H

#include "base/rng.h"

#define SHEDDING_STEPS     10u /* of a tier */
#define SHEDDING_UPDATE_MS 100u

struct shedding {
    uint32_t level; /* 0: nobody is shed; a tier's steps, then the next one's */
    double settled; /* of it, what stays while the load is just fine */
    uint64_t updated_ms;
};

/* `load` in percent of what is fine; the most since the last time. Does nothing more often
 * than every SHEDDING_UPDATE_MS. `tiers`: how many there are. */
void shedding_update(struct shedding *shedding, uint32_t load, unsigned tiers,
                     uint64_t now_ms);
/* Whether a request of this tier, 0 being the least important, is served. */
bool shedding_admits(const struct shedding *shedding, unsigned tier, struct rng *rng);

/* The other way to shed: how much is too much is known, and only who goes is not. */
#define SHEDDING_TIERS 6u
struct shedding_ration {
    uint32_t excess;               /* share of all requests, in 1/10,000; 0: none */
    uint32_t came[SHEDDING_TIERS]; /* lately */
};
/* Counts the request, and says whether it is served. The highest tier always is. */
bool shedding_ration_admits(struct shedding_ration *ration, unsigned tier, struct rng *rng);

#endif
