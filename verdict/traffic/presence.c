/* Whoever is neither absent nor failing is clean, so of the three times just one runs; none
 * for a region without a gateway. */
#include "verdict/traffic/presence.h"

#include <string.h>

void presence_lead(struct presence *presence)
{
    memset(presence, 0, sizeof *presence);
}

static bool is_present(const struct presence_site *sites, uint32_t count,
                       struct slice region)
{
    uint32_t heard = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (sites[i].is_heard)
            heard |= sites[i].hears | 1u << i;
    }
    for (uint32_t i = 0; i < count; i++) {
        if ((heard & 1u << i) != 0 && slice_equal(sites[i].region, region))
            return true;
    }
    return false;
}

static bool has_gateway(const struct presence_site *sites, uint32_t count,
                        struct slice region)
{
    for (uint32_t i = 0; i < count; i++) {
        if (slice_equal(sites[i].region, region))
            return true;
    }
    return false;
}

const struct presence_item *presence_find(const struct presence *presence,
                                          struct slice name)
{
    for (uint32_t i = 0; i < presence->count; i++) {
        if (slice_equal(slice_from_string(presence->items[i].name), name))
            return &presence->items[i];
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

void presence_look(struct presence *presence, const struct presence_site *sites,
                   uint32_t site_count, const struct presence_region *regions,
                   uint32_t region_count, uint64_t now_ms)
{
    struct presence next = {.count = 0};

    if (site_count > PRESENCE_SITES_MAX)
        site_count = PRESENCE_SITES_MAX;
    for (uint32_t i = 0; i < region_count && next.count < REGIONS_MAX; i++) {
        const struct presence_item *known = presence_find(presence, regions[i].name);
        struct presence_item *item = &next.items[next.count];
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
    *presence = next;
}

/* At least 1 for what is so just now. */
static uint64_t age(uint64_t since_ms, uint64_t now_ms)
{
    return since_ms == 0 ? 0 : now_ms > since_ms ? now_ms - since_ms : 1;
}

void presence_tell(const struct presence *presence, struct region_sight *sight,
                   uint64_t now_ms)
{
    const struct presence_item *item = presence_find(presence, sight->name);

    sight->absent_ms = item == NULL ? 0 : age(item->absent_ms, now_ms);
    sight->failing_ms = item == NULL ? 0 : age(item->failing_ms, now_ms);
    sight->clean_ms = item == NULL ? 0 : age(item->clean_ms, now_ms);
    sight->is_well = sight->clean_ms > 0;
}
