/* Maps a client address to a region, by longest prefix match on the regions' `clients`.
 *
 * It is built once in an arena; any thread may then read it. A lookup is a binary search
 * and a walk up the enclosing prefixes, at most one for each address bit. */
#ifndef GW_NODE_STEER_GEO_MAP_H
#define GW_NODE_STEER_GEO_MAP_H

#include "base/arena.h"
#include "model/formats/types.h"

struct geo_map_item {
    struct cidr prefix;
    uint32_t region;
};

struct geo_map_prefix {
    uint8_t low[16];
    uint32_t region;
    uint32_t parent; /* the nearest enclosing prefix; UINT32_MAX: none */
    uint8_t bits;
};

struct geo_map {
    const struct geo_map_prefix *families[2]; /* IPv4, IPv6; by `low`, then `bits` */
    uint32_t counts[2];
};

/* Among equal prefixes the lowest region number wins. Sorts `items`. False: out of
 * memory. */
bool geo_map_build(struct arena *arena, struct geo_map_item *items, size_t count,
                   struct geo_map *ret_map);

#define GEO_MAP_NONE UINT32_MAX
/* Returns the region, or GEO_MAP_NONE. Only the first `bits` of `address` are known; the
 * rest must be 0. All addresses that share the first *ret_scope bits get the same result.
 * It exceeds `bits` if more bits could change the result. */
uint32_t geo_map_find(const struct geo_map *map, const uint8_t *address, bool is_v6,
                      unsigned bits, uint8_t *ret_scope);

#endif
