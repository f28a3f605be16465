#include "node/balance/spill.h"

#include "node/balance/balance.h"

#define LOOK_EVERY_US 100000

static uint32_t healthy_share(const struct balance_set *set,
                              const struct balance_tier *tier)
{
    uint64_t healthy = 0;

    for (uint32_t i = tier->begin; i < tier->end; i++) {
        const struct balance_member *member = &set->members[i];
        if (member->health_state == NULL)
            healthy += (uint64_t)member->weight * HEALTH_STATE_ALL;
        else if (health_slot_state(member->health_state) == HEALTH_STATE_UP)
            healthy += (uint64_t)member->weight * health_slot_share(member->health_state);
    }
    return (uint32_t)(healthy / tier->weight);
}

uint32_t spill_stays(struct spill *spill, const struct balance_set *set, uint32_t tier,
                     uint32_t factor, uint64_t now_us)
{
    if (factor == 0 || tier >= SPILL_TIERS)
        return HEALTH_STATE_ALL;
    if (spill->set != set || now_us >= spill->due_us) {
        spill->set = set;
        spill->due_us = now_us + LOOK_EVERY_US;
        for (uint32_t i = 0; i < set->tier_count && i < SPILL_TIERS; i++) {
            uint64_t stays =
                (uint64_t)healthy_share(set, &set->tiers[i]) * factor / HEALTH_STATE_ALL;
            spill->stays[i] = stays > HEALTH_STATE_ALL ? HEALTH_STATE_ALL : (uint32_t)stays;
        }
    }
    return spill->stays[tier];
}
