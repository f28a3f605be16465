/* A region is absent, failing or clean, so exactly one of the three timers runs. None runs
 * for a region without a gateway. */
#include "resilience/traffic/reachability.h"

#include <string.h>

void reachability_lead(struct reachability *reachability)
{
    memset(reachability, 0, sizeof *reachability);
}

static bool is_present(const struct reachability_site *sites, uint32_t count,
                       struct slice region)
{
    struct member_set heard = {0};

    for (uint32_t i = 0; i < count; i++) {
        if (!sites[i].is_heard)
            continue;
        member_set_add(&heard, i);
        member_set_merge(&heard, &sites[i].hears);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (member_set_has(&heard, i) && slice_equal(sites[i].region, region))
            return true;
    }
    return false;
}

static bool has_gateway(const struct reachability_site *sites, uint32_t count,
                        struct slice region)
{
    for (uint32_t i = 0; i < count; i++) {
        if (slice_equal(sites[i].region, region))
            return true;
    }
    return false;
}

const struct reachability_item *reachability_find(const struct reachability *reachability,
                                                  struct slice name)
{
    for (uint32_t i = 0; i < reachability->count; i++) {
        if (slice_equal(slice_from_string(reachability->items[i].name), name))
            return &reachability->items[i];
    }
    return NULL;
}

static void keep(uint64_t *since_ms, bool is_so, uint64_t now_ms)
{
    if (!is_so)
        *since_ms = 0;
    else if (*since_ms == 0)
        *since_ms = now_ms;
}

void reachability_look(struct reachability *reachability,
                       const struct reachability_site *sites, uint32_t site_count,
                       const struct reachability_region *regions, uint32_t region_count,
                       uint64_t now_ms)
{
    struct reachability next = {.count = 0};

    if (site_count > REACHABILITY_SITES_MAX)
        site_count = REACHABILITY_SITES_MAX;
    for (uint32_t i = 0; i < region_count && next.count < REGIONS_MAX; i++) {
        const struct reachability_item *known =
            reachability_find(reachability, regions[i].name);
        struct reachability_item *item = &next.items[next.count];
        if (regions[i].name.size == 0 || regions[i].name.size >= REGION_NAME_SIZE)
            continue;
        next.count++;
        if (known != NULL)
            *item = *known;
        else
            memcpy(item->name, regions[i].name.data, regions[i].name.size);
        item->out = regions[i].out;
        if (known == NULL || !regions[i].is_recovering || item->out < item->out_before)
            item->out_before = item->out;
        if (known == NULL || !regions[i].is_recovering ||
            regions[i].open < item->open_before)
            item->open_before = regions[i].open;
        /* `out` alone also rises where a service comes back elsewhere first. */
        bool is_failing = regions[i].is_failing || (item->out > item->out_before &&
                                                    regions[i].open > item->open_before);
        bool is_here = is_present(sites, site_count, regions[i].name);
        /* A Region is defined before its first node may join. */
        keep(&item->absent_ms, !is_here && has_gateway(sites, site_count, regions[i].name),
             now_ms);
        keep(&item->failing_ms, is_here && is_failing, now_ms);
        keep(&item->clean_ms, is_here && !is_failing, now_ms);
    }
    *reachability = next;
}

/* At least 1 for a condition that has just begun. */
static uint64_t age(uint64_t since_ms, uint64_t now_ms)
{
    return since_ms == 0 ? 0 : now_ms > since_ms ? now_ms - since_ms : 1;
}

void reachability_fill(const struct reachability *reachability,
                       struct region_observation *observation, uint64_t now_ms)
{
    const struct reachability_item *item =
        reachability_find(reachability, observation->name);

    observation->absent_ms = item == NULL ? 0 : age(item->absent_ms, now_ms);
    observation->failing_ms = item == NULL ? 0 : age(item->failing_ms, now_ms);
    observation->clean_ms = item == NULL ? 0 : age(item->clean_ms, now_ms);
    observation->is_well = observation->clean_ms > 0;
}
