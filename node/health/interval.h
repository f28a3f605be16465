/* When an endpoint is checked again, and what its checks add up to. Pure. */
#ifndef GW_NODE_HEALTH_INTERVAL_H
#define GW_NODE_HEALTH_INTERVAL_H

#include "base/rng.h"

/* From the end of a check that took so long. The interval is from beginning to beginning, a
 * tenth more or less: a check that waits for its timeout does not put off the next one, or
 * a silent endpoint would be found out later than one that refuses. Alone everybody checks,
 * so it is anything up to six times as long. */
uint64_t interval_next_ms(struct rng *rng, uint64_t interval_ms, uint64_t took_ms,
                          bool is_alone);

struct interval_streak {
    uint32_t passed, failed; /* in a row */
    bool has_fallen;
};

void interval_streak_add(struct interval_streak *streak, bool is_well, uint32_t fall,
                         uint32_t rise);

#endif
