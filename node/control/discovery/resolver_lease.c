/* Rendezvous hashing spreads the work, and makes successive leaders choose the same node
 * from the same candidates. */
#include "node/control/discovery/resolver_lease.h"

#include "base/hash.h"

#include <stdio.h>
#include <string.h>

uint64_t resolver_leases_of(const struct resolver_leases *leases, struct slice region)
{
    for (uint32_t i = 0; i < leases->count; i++)
        if (slice_equal(slice_from_string(leases->items[i].region), region))
            return leases->items[i].node;
    return 0;
}

/* Prefers a node whose lookups succeed, then the current holder, then the hash order. */
static uint64_t choose(const struct resolver_candidate *candidates, size_t count,
                       struct slice region, uint64_t holder)
{
    const struct resolver_candidate *best = NULL;
    uint64_t best_rank = 0;

    for (size_t i = 0; i < count; i++) {
        const struct resolver_candidate *candidate = &candidates[i];
        if (!candidate->is_eligible || !slice_equal(candidate->region, region))
            continue;
        uint64_t rank = candidate->id == holder
                            ? UINT64_MAX
                            : hash_stable_seeded(region, candidate->id) >> 1;
        if (best == NULL || (best->is_failing && !candidate->is_failing) ||
            (best->is_failing == candidate->is_failing && rank > best_rank)) {
            best = candidate;
            best_rank = rank;
        }
    }
    return best == NULL ? 0 : best->id;
}

bool resolver_leases_update(struct resolver_leases *leases,
                            const struct resolver_candidate *candidates, size_t count)
{
    struct resolver_leases next = {.count = 0};
    bool is_changed = false;

    for (size_t i = 0; i < count; i++) {
        struct slice region = candidates[i].region;
        if (!candidates[i].is_eligible || region.size == 0 ||
            region.size >= REGION_NAME_SIZE || next.count == REGIONS_MAX ||
            resolver_leases_of(&next, region) != 0)
            continue;
        struct resolver_lease *lease = &next.items[next.count++];
        uint64_t holder = resolver_leases_of(leases, region);
        snprintf(lease->region, sizeof lease->region, "%.*s", SLICE_ARG(region));
        lease->node = choose(candidates, count, region, holder);
        is_changed |= lease->node != holder;
    }
    is_changed |= next.count != leases->count;
    *leases = next;
    return is_changed;
}
