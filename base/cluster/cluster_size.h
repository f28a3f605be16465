/* The number of members that a cluster can have. Every table with one entry per member is
 * sized by it. See docs/internals/large-clusters.md. */
#ifndef GW_BASE_CLUSTER_CLUSTER_SIZE_H
#define GW_BASE_CLUSTER_CLUSTER_SIZE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLUSTER_MEMBERS_MAX 250
/* A cluster with more members than this is "large": its standbys keep links only to the
 * voters. Programs that read stored formats below CLUSTER_LARGE_FORMAT cannot hold more. */
#define CLUSTER_SMALL_MAX    32
#define CLUSTER_LARGE_FORMAT 7
/* With more members than this, standbys get fewer heartbeats, and a node processes its
 * peers' statuses in batches. Neither changes a message, so both work with every stored
 * format. */
#define CLUSTER_BATCHING_ABOVE 16

/* A set of members, by their index in a list. All zero is empty. */
struct member_set {
    uint64_t words[(CLUSTER_MEMBERS_MAX + 63) / 64];
};

static inline void member_set_add(struct member_set *set, size_t index)
{
    set->words[index / 64] |= UINT64_C(1) << index % 64;
}

static inline bool member_set_has(const struct member_set *set, size_t index)
{
    return (set->words[index / 64] >> index % 64 & 1) != 0;
}

static inline void member_set_merge(struct member_set *set, const struct member_set *other)
{
    for (size_t i = 0; i < sizeof set->words / sizeof set->words[0]; i++)
        set->words[i] |= other->words[i];
}

#endif
