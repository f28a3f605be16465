/* A proportional-integral controller. The proportional part sheds at once, but at most two
 * tiers, because a brief CPU stall is not an overload. The integral part finds the level
 * that meets the target load within seconds, and holds it without oscillating. */
#include "node/balance/shedding.h"

#define LOAD_FINE  100
#define PUSH       0.1 /* steps for each percent above the target */
#define PUSH_MAX   20.0
#define SETTLE     0.005 /* the same, every SHEDDING_UPDATE_MS */
#define SETTLE_MAX 2.0
#define REMEMBERED 1024u /* requests over which the mix of tiers is measured */

static double within(double value, double least, double most)
{
    return value < least ? least : value > most ? most : value;
}

void shedding_update(struct shedding *shedding, uint32_t load, unsigned tiers,
                     uint64_t now_ms)
{
    uint64_t passed_ms = now_ms - shedding->updated_ms;
    double excess = (double)load - LOAD_FINE, most = tiers * SHEDDING_STEPS;

    if (passed_ms < SHEDDING_UPDATE_MS)
        return;
    shedding->updated_ms = now_ms;
    /* This is not called while the node is idle, so the level falls for the whole elapsed
     * time. */
    double times = excess < 0 ? (double)passed_ms / SHEDDING_UPDATE_MS : 1;
    shedding->settled =
        within(shedding->settled + times * within(excess * SETTLE, -SETTLE_MAX, SETTLE_MAX),
               0, most);
    shedding->level = (uint32_t)within(
        shedding->settled + within(excess * PUSH, -PUSH_MAX, PUSH_MAX), 0, most);
}

bool shedding_admits(const struct shedding *shedding, unsigned tier, struct rng *rng)
{
    uint32_t begin = tier * SHEDDING_STEPS;

    if (shedding->level <= begin)
        return true;
    if (shedding->level >= begin + SHEDDING_STEPS)
        return false;
    return rng_below(rng, SHEDDING_STEPS) >= shedding->level - begin;
}

bool shedding_ration_admits(struct shedding_ration *ration, unsigned tier, struct rng *rng)
{
    uint64_t all = 0, below = 0, own = ++ration->came[tier];

    for (unsigned i = 0; i < SHEDDING_TIERS; i++) {
        all += ration->came[i];
        below += i < tier ? ration->came[i] : 0;
    }
    for (unsigned i = 0; i < SHEDDING_TIERS && all >= REMEMBERED; i++)
        ration->came[i] /= 2;
    /* Requests are ranked by priority. This one gets a random rank within its tier. */
    return tier + 1 == SHEDDING_TIERS ||
           below * 10000 + rng_below(rng, own * 10000) >= all * ration->excess;
}
