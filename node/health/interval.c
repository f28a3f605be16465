/* There is always a pause between two checks. Otherwise a slow endpoint would be checked
 * continuously when the timeout is longer than the interval. */
#include "node/health/interval.h"

#define ALONE_TIMES 3
#define REST_PART   10

uint64_t interval_next_ms(struct rng *rng, uint64_t interval_ms, uint64_t took_ms,
                          bool is_alone)
{
    uint64_t next_ms =
        is_alone ? rng_between(rng, 1, 2 * ALONE_TIMES * interval_ms)
                 : interval_ms - interval_ms / 10 + rng_below(rng, interval_ms / 5 + 1);
    uint64_t rest_ms = interval_ms / REST_PART + 1;

    return next_ms > took_ms + rest_ms ? next_ms - took_ms : rest_ms;
}

/* After an older proof, the pause between checks would extend the interval. */
bool interval_is_proved(uint64_t interval_ms, uint64_t proof_ms, uint64_t now_ms)
{
    return proof_ms != 0 && now_ms + 2 * (interval_ms / REST_PART) < proof_ms + interval_ms;
}

void interval_streak_add(struct interval_streak *streak, bool is_well, uint32_t fall,
                         uint32_t rise)
{
    streak->passed = is_well ? streak->passed + 1 : 0;
    streak->failed = is_well ? 0 : streak->failed + 1;
    if (streak->has_fallen && streak->passed >= rise)
        streak->has_fallen = false;
    else if (!streak->has_fallen && streak->failed >= fall)
        streak->has_fallen = true;
}
