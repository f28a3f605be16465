/* Health check timing, and the rise and fall counts of an endpoint. Pure; any thread. */
#ifndef GW_NODE_HEALTH_INTERVAL_H
#define GW_NODE_HEALTH_INTERVAL_H

#include "base/rng.h"

/* The delay from the end of a check that took `took_ms` to the next check. The interval
 * runs from start to start, with 10% jitter. So a check that times out does not delay the
 * next one, and a silent endpoint is detected as early as one that refuses connections.
 * With `is_alone` every node checks, so the interval is random and up to six times as
 * long. */
uint64_t interval_next_ms(struct rng *rng, uint64_t interval_ms, uint64_t took_ms,
                          bool is_alone);

/* Whether traffic that did the same as a check at `proof_ms` (0: never) replaces the check
 * that is due now. The next interval then runs from `proof_ms`, so a failure is found as
 * soon as without traffic. */
bool interval_is_proved(uint64_t interval_ms, uint64_t proof_ms, uint64_t now_ms);

struct interval_streak {
    uint32_t passed, failed; /* in a row */
    bool has_fallen;
};

void interval_streak_add(struct interval_streak *streak, bool is_well, uint32_t fall,
                         uint32_t rise);

#endif
