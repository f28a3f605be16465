/* Prefixes are nested or disjoint. So the match for an address is the last prefix that
 * begins at or before it, or one of that prefix's ancestors, or none. */
#include "node/steer/geo_map.h"

#include <stdlib.h>

static int compare(const void *left, const void *right)
{
    const struct geo_map_item *a = left, *b = right;

    if (a->prefix.is_v6 != b->prefix.is_v6)
        return a->prefix.is_v6 ? 1 : -1;
    int order = memcmp(a->prefix.address, b->prefix.address, 16);
    if (order == 0)
        order = (int)a->prefix.bits - (int)b->prefix.bits;
    return order != 0 ? order : (a->region > b->region) - (a->region < b->region);
}

/* How many leading bits they share. */
static unsigned common(const uint8_t *a, const uint8_t *b)
{
    unsigned bits = 0;

    while (bits < 128 && a[bits / 8] == b[bits / 8])
        bits += 8;
    if (bits < 128)
        bits += (unsigned)__builtin_clz((unsigned)(a[bits / 8] ^ b[bits / 8])) - 24;
    return bits;
}

static bool holds(const struct geo_map_prefix *prefix, const uint8_t *address)
{
    return common(prefix->low, address) >= prefix->bits;
}

bool geo_map_build(struct arena *arena, struct geo_map_item *items, size_t count,
                   struct geo_map *ret_map)
{
    struct geo_map map = {.counts = {0}};
    struct geo_map_prefix *out = arena_alloc(arena, (count + 1) * sizeof *out);

    if (out == NULL || count >= UINT32_MAX)
        return false;
    if (count > 0)
        qsort(items, count, sizeof *items, compare);
    for (size_t i = 0; i < count; i++) {
        const struct cidr *cidr = &items[i].prefix;
        uint32_t *used = &map.counts[cidr->is_v6 != 0];
        if (map.families[cidr->is_v6 != 0] == NULL)
            map.families[cidr->is_v6 != 0] = out;
        if (*used > 0 && out[-1].bits == cidr->bits &&
            memcmp(out[-1].low, cidr->address, 16) == 0)
            continue;
        *out = (struct geo_map_prefix){
            .region = items[i].region, .bits = cidr->bits, .parent = UINT32_MAX};
        memcpy(out->low, cidr->address, 16);
        uint32_t above = *used > 0 ? *used - 1 : UINT32_MAX;
        const struct geo_map_prefix *first = map.families[cidr->is_v6 != 0];
        while (above != UINT32_MAX && !holds(&first[above], out->low))
            above = first[above].parent;
        out->parent = above;
        out++;
        ++*used;
    }
    *ret_map = map;
    return true;
}

uint32_t geo_map_find(const struct geo_map *map, const uint8_t *address, bool is_v6,
                      unsigned bits, uint8_t *ret_scope)
{
    const struct geo_map_prefix *prefixes = map->families[is_v6];
    uint32_t low = 0, high = map->counts[is_v6];
    uint8_t key[16] = {0};
    unsigned scope = 0;

    memcpy(key, address, is_v6 ? 16 : 4);
    while (low < high) { /* finds the first prefix that begins after the address */
        uint32_t middle = low + (high - low) / 2;
        if (memcmp(prefixes[middle].low, key, 16) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    /* A neighbouring prefix that does not contain the address gives another result, so the
     * scope must exclude it. */
    if (low < map->counts[is_v6])
        scope = common(prefixes[low].low, key) + 1;
    uint32_t at = low > 0 ? low - 1 : UINT32_MAX;
    if (at != UINT32_MAX && !holds(&prefixes[at], key)) {
        unsigned until = common(prefixes[at].low, key) + 1;
        scope = until > scope ? until : scope;
    }
    while (at != UINT32_MAX && !holds(&prefixes[at], key))
        at = prefixes[at].parent;
    if (at != UINT32_MAX && prefixes[at].bits > scope)
        scope = prefixes[at].bits;
    while (at != UINT32_MAX && prefixes[at].bits > bits)
        at = prefixes[at].parent;
    *ret_scope = (uint8_t)scope;
    return at == UINT32_MAX ? GEO_MAP_NONE : prefixes[at].region;
}
