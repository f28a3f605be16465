/* A consistent hash ring. Each owner has points in proportion to its weight, and a key
 * belongs to the owner of the first point at or after its hash.
 *
 * The positions of an owner's points depend only on its ID. So a change moves mostly the
 * keys of owners that were added, removed or reweighted, and every node and worker has the
 * same ring. It is built once in an arena; any thread may then read it. */
#ifndef GW_NODE_BALANCE_HASH_RING_H
#define GW_NODE_BALANCE_HASH_RING_H

#include "base/arena.h"

/* Points of an owner of average weight. Shares vary by about 1/sqrt of this: 8%. */
#define RING_POINTS     160u
#define RING_POINTS_MAX 65536u /* in total: bounds memory, but shares vary more */

struct ring_point {
    uint32_t hash;
    uint32_t owner; /* index in the list that the ring was built from */
};

struct ring {
    const struct ring_point *points; /* by hash */
    uint32_t count;
};

struct hash_ring_owner {
    uint64_t id;
    uint32_t weight; /* above 0 */
};

/* False: out of memory. */
bool hash_ring_build(struct arena *arena, const struct hash_ring_owner *owners,
                     uint32_t count, struct ring *ret_ring);
/* The index of the point that a key belongs to. If that owner cannot take the key, try the
 * following points. The ring must not be empty. */
uint32_t hash_ring_find(const struct ring *ring, uint64_t key);
/* The rendezvous hashing score of a key and an owner. The highest wins. */
uint64_t ring_affinity(uint64_t key, uint64_t id);

#endif
