/* Load shedding: chooses the requests to reject while a node is overloaded, lowest priority
 * first.
 *
 * A shedding level follows the load until that meets its target. Each tier spans ten steps
 * of the level, so only the necessary part of a tier is shed. Time and randomness are
 * arguments. Not thread-safe. */
#ifndef GW_NODE_BALANCE_SHEDDING_H
#define GW_NODE_BALANCE_SHEDDING_H

#include "base/rng.h"

#define SHEDDING_STEPS     10u /* of a tier */
#define SHEDDING_UPDATE_MS 100u

struct shedding {
    uint32_t level; /* 0: nothing is shed; each tier adds its steps */
    double settled; /* the part of `level` that remains at the target load */
    uint64_t updated_ms;
};

/* `load` is the peak since the last update, in percent of the target. Acts at most once
 * every SHEDDING_UPDATE_MS. `tiers` is the number of tiers. */
void shedding_update(struct shedding *shedding, uint32_t load, unsigned tiers,
                     uint64_t now_ms);
/* Whether a request of this tier, 0 being the least important, is served. */
bool shedding_admits(const struct shedding *shedding, unsigned tier, struct rng *rng);

/* Shedding by a fixed share: the excess is known, and only the requests must be chosen. */
#define SHEDDING_TIERS 6u
struct shedding_ration {
    uint32_t excess;               /* share of all requests, in 1/10,000; 0: none */
    uint32_t came[SHEDDING_TIERS]; /* recent requests */
};
/* Counts the request and returns whether it is served. The highest tier always is. */
bool shedding_ration_admits(struct shedding_ration *ration, unsigned tier, struct rng *rng);

#endif
