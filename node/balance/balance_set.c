/* Builds a Service's set of endpoints when a runtime config is compiled: its tiers, its
 * hash rings and its index by ID. balance.c picks from the set. */
#include "node/balance/balance.h"

#include <stdlib.h>

static int compare_ids(const void *a, const void *b)
{
    const struct balance_id *left = a, *right = b;
    return left->id < right->id ? -1 : left->id > right->id;
}

static bool build_ids(struct arena *arena, struct balance_set *set)
{
    struct balance_id *ids = arena_alloc(arena, set->member_count * sizeof *ids);

    if (ids == NULL)
        return false;
    for (uint32_t i = 0; i < set->member_count; i++)
        ids[i] = (struct balance_id){set->members[i].id, i};
    if (set->member_count > 1)
        qsort(ids, set->member_count, sizeof *ids, compare_ids);
    set->ids = ids;
    return true;
}

static bool build_ring(struct arena *arena, const struct balance_member *members,
                       struct balance_tier *tier)
{
    uint32_t count = tier->end - tier->begin;
    struct hash_ring_owner *owners = arena_alloc(arena, count * sizeof *owners);

    if (owners == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++)
        owners[i] = (struct hash_ring_owner){members[tier->begin + i].id,
                                             members[tier->begin + i].weight};
    return hash_ring_build(arena, owners, count, &tier->ring);
}

/* Returns the lowest rank of an endpoint with weight that is at least `least`, or
 * UINT32_MAX. There are few ranks, so one pass for each costs less than sorting. */
static uint32_t next_rank(const struct balance_input *inputs, uint32_t count,
                          uint32_t least)
{
    uint32_t next = UINT32_MAX;

    for (uint32_t i = 0; i < count; i++)
        if (inputs[i].weight > 0 && inputs[i].rank >= least && inputs[i].rank < next)
            next = inputs[i].rank;
    return next;
}

static uint32_t count_tiers(const struct balance_input *inputs, uint32_t count)
{
    uint32_t tier_count = 0;

    for (uint32_t rank = next_rank(inputs, count, 0); rank != UINT32_MAX;
         rank = next_rank(inputs, count, rank + 1))
        tier_count++;
    return tier_count;
}

bool balance_set_build(struct arena *arena, const struct balance_input *inputs,
                       uint32_t count, bool with_rings, struct balance_set *ret_set)
{
    struct balance_member *members = arena_alloc(arena, count * sizeof *members);
    struct balance_tier *tiers =
        arena_alloc(arena, count_tiers(inputs, count) * sizeof *tiers);
    uint32_t member_count = 0, tier_count = 0;
    uint64_t regions = 0;

    if (members == NULL || tiers == NULL)
        return false;
    for (uint32_t rank = next_rank(inputs, count, 0); rank != UINT32_MAX;
         rank = next_rank(inputs, count, rank + 1)) {
        struct balance_tier tier = {.begin = member_count,
                                    .same_weights = true,
                                    .is_remote = rank >= BALANCE_REMOTE};
        for (uint32_t i = 0; i < count; i++) {
            if (inputs[i].weight == 0 || inputs[i].rank != rank)
                continue;
            tier.weight += inputs[i].weight;
            members[member_count] = (struct balance_member){
                inputs[i].health_state, i, inputs[i].weight, tier.weight, inputs[i].id,
                inputs[i].region};
            regions |= inputs[i].region;
            if (members[member_count].weight != members[tier.begin].weight)
                tier.same_weights = false;
            member_count++;
        }
        tier.end = member_count;
        if (with_rings && !build_ring(arena, members, &tier))
            return false;
        tiers[tier_count++] = tier;
    }
    *ret_set = (struct balance_set){.members = members,
                                    .tiers = tiers,
                                    .member_count = member_count,
                                    .tier_count = tier_count,
                                    .regions = regions};
    return build_ids(arena, ret_set);
}

uint32_t balance_set_find(const struct balance_set *set, uint64_t id)
{
    uint32_t low = 0, high = set->member_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (set->ids[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < set->member_count && set->ids[low].id == id ? set->ids[low].member
                                                             : BALANCE_NONE;
}
