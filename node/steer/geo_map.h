/* Which region's `clients` an address belongs to: the longest prefix wins.
 *
 * Compiled once, then only read, by any thread. Lives in the arena it was built in. A
 * lookup is a binary search and a walk up the prefixes that hold the one found, at most
 * one for each bit of an address. */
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
    uint32_t parent; /* the next longer one that holds it; UINT32_MAX: none */
    uint8_t bits;
};

struct geo_map {
    const struct geo_map_prefix *families[2]; /* IPv4, IPv6; by `low`, then `bits` */
    uint32_t counts[2];
};

/* Of equal prefixes the first item counts. Sorts `items`. False: out of memory. */
bool geo_map_build(struct arena *arena, struct geo_map_item *items, size_t count,
                   struct geo_map *ret_nearest);

#define GEO_MAP_NONE UINT32_MAX
/* The region, or GEO_MAP_NONE. Of `address` only the first `bits` are known, the others 0.
 * *ret_scope: everybody who shares so many bits with it gets the same answer; more than
 * `bits` where the answer is but the best for what is known. */
uint32_t geo_map_find(const struct geo_map *nearest, const uint8_t *address, bool is_v6,
                      unsigned bits, uint8_t *ret_scope);

#endif
