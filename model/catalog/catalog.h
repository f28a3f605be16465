/* The catalog: the decoded resources of one configuration revision.
 *
 * Each kind has a copy-on-write set, sorted by name, which clones share. An optional
 * index lets the validation of a change find referrers and competing routes without a
 * scan. One thread modifies a catalog; after that, any thread may read it. */
#ifndef GW_MODEL_CATALOG_CATALOG_H
#define GW_MODEL_CATALOG_CATALOG_H

#include "model/catalog/cow_set.h"
#include "model/catalog/resource.h"

struct catalog {
    uint64_t revision;
    struct cow_set by_kind[KIND_COUNT]; /* by name */
    bool is_indexed;
    struct cow_set referrers; /* referring resources, by the hash of their target */
    struct cow_set matches;   /* routes, by the hashes of what they match */
    struct cow_set subtrees;  /* routes, by host and leading path segments */
};

struct change;

void catalog_init(struct catalog *catalog);
void catalog_deinit(struct catalog *catalog);
/* The copy shares all data with the original, so this cannot fail. */
void catalog_clone(const struct catalog *catalog, struct catalog *ret_copy);
/* Builds the index, in about a microsecond per resource. Later puts and deletes maintain
 * it. Returns false, leaving no index, if out of memory. */
bool catalog_index(struct catalog *catalog);
/* Like catalog_index(), but if `before` has an index, it derives the new one from that. The
 * cost is then in proportion to the differences between the catalogs. After a large change
 * it builds a new index. */
bool catalog_index_from(struct catalog *catalog, const struct catalog *before);
void catalog_drop_index(struct catalog *catalog);

/* Adds a reference to the resource, replacing any with the same key. Returns false if
 * out of memory or if the resource is broken. */
bool catalog_put(struct catalog *catalog, const struct resource *resource);
/* Returns false if there was no such resource, or if out of memory. */
bool catalog_delete(struct catalog *catalog, enum kind kind, struct slice name);
/* catalog_apply() performs the puts and deletes of a change. It returns false if out of
 * memory, possibly after some of them. If `undo` is not NULL, it is filled from `arena`,
 * and can revert the change for as long as the change exists. */
struct catalog_undo {
    const struct resource **olds; /* the previous version of each item, or NULL; owned */
    size_t count;
};
bool catalog_apply(struct catalog *catalog, const struct change *change,
                   struct arena *arena, struct catalog_undo *undo);
/* Reverts catalog_apply(). Returns false if out of memory; the catalog is then unusable. */
bool catalog_undo(struct catalog *catalog, const struct change *change,
                  struct catalog_undo *undo);
/* Releases `undo` without reverting. */
void catalog_undo_forget(struct catalog_undo *undo);

/* For catalog_check(): copies `after`, without its index, and adds the broken resources
 * of `change`, so that they cause no follow-on errors. Returns false, with an empty
 * *ret_copy, if out of memory. */
bool catalog_with_broken(const struct catalog *after, const struct change *change,
                         struct catalog *ret_copy);

/* Returns the resource, borrowed from the catalog, or NULL. */
const struct resource *catalog_get(const struct catalog *catalog, enum kind kind,
                                   struct slice name);
/* Iterates over the resources of a kind in name order. */
#define catalog_each(catalog, kind, resource)                                            \
    for (struct cow_set_cursor resource##_at = cow_set_first(&(catalog)->by_kind[kind]); \
         ((resource) = cow_set_next(&resource##_at)) != NULL;)
static inline size_t catalog_count(const struct catalog *catalog, enum kind kind)
{
    return cow_set_count(&catalog->by_kind[kind]);
}
/* Reports the resources of a kind that differ, in name order: see cow_set_diff(). `before`
 * may be NULL, which makes every resource an addition. */
static inline bool catalog_diff(const struct catalog *before, const struct catalog *after,
                                enum kind kind, cow_set_diff_fn report, void *context)
{
    const struct cow_set none = {0};

    return cow_set_diff(before == NULL ? &none : &before->by_kind[kind],
                        &after->by_kind[kind], report, context);
}
/* Returns the first resource of a kind, borrowed, or NULL. */
const struct resource *catalog_any(const struct catalog *catalog, enum kind kind);
/* The one Cluster object's spec, or NULL. */
const struct cluster_spec *catalog_cluster(const struct catalog *catalog);
/* Like catalog_cluster(), but returns the defaults instead of NULL. `catalog` may be
 * NULL. */
const struct cluster_spec *catalog_settings(const struct catalog *catalog);

struct member_region {
    struct slice node, region;
    bool is_voter;
};
/* Whether the voters are in exactly two regions. Neither region can then distinguish the
 * loss of the other from a network partition. */
bool catalog_lacks_witness(const struct member_region *members, size_t count);

/* Index maintenance and keys (catalog_index.c), for catalog.c and model/review. */
bool catalog_index_put(struct catalog *catalog, const struct resource *resource);
bool catalog_index_remove(struct catalog *catalog, const struct resource *resource);
uint64_t catalog_reference_order(enum kind kind, struct slice name);
/* Under this order, `referrers` lists the Routes and Policies that have a rate limit per
 * consumer. No Consumer can have this name. */
#define CATALOG_ORDER_CONSUMER_LIMITS catalog_reference_order(KIND_CONSUMER, SLICE("*"))
/* Under this order, it lists the Routes and Policies that send a secret request header. */
#define CATALOG_ORDER_SECRET_HEADERS catalog_reference_order(KIND_POLICY, SLICE("*"))
bool catalog_sends_secret(const struct policy_spec *policy);

#endif
