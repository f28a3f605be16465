/* The catalog's sets of resources. Every put and delete also updates the index. */
#include "model/catalog/catalog.h"

#include "model/catalog/change.h"
#include "model/formats/units.h"

#include <stdlib.h>

/* A large change affects this many resources, plus this fraction of all. The minimum is
 * above what a node reads on its control thread (catalog_version_read_few()). */
#define LARGE_CHANGE_MIN     500
#define LARGE_CHANGE_DIVISOR 16

void catalog_init(struct catalog *catalog)
{
    *catalog = (struct catalog){.revision = 0};
}

void catalog_drop_index(struct catalog *catalog)
{
    catalog->is_indexed = false;
    cow_set_deinit(&catalog->referrers);
    cow_set_deinit(&catalog->matches);
    cow_set_deinit(&catalog->subtrees);
}

void catalog_deinit(struct catalog *catalog)
{
    if (catalog == NULL)
        return;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        cow_set_deinit(&catalog->by_kind[kind]);
    catalog_drop_index(catalog);
    catalog_init(catalog);
}

static void share_index(const struct catalog *from, struct catalog *to)
{
    to->is_indexed = from->is_indexed;
    cow_set_share(&from->referrers, &to->referrers);
    cow_set_share(&from->matches, &to->matches);
    cow_set_share(&from->subtrees, &to->subtrees);
}

void catalog_clone(const struct catalog *catalog, struct catalog *ret_copy)
{
    catalog_init(ret_copy);
    ret_copy->revision = catalog->revision;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        cow_set_share(&catalog->by_kind[kind], &ret_copy->by_kind[kind]);
    share_index(catalog, ret_copy);
}

bool catalog_index(struct catalog *catalog)
{
    const struct resource *resource;

    if (catalog->is_indexed)
        return true;
    catalog->is_indexed = true;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        catalog_each(catalog, kind, resource)
        {
            if (catalog_index_put(catalog, resource))
                continue;
            catalog_drop_index(catalog);
            return false;
        }
    return true;
}

static bool index_difference(void *catalog, const struct resource *before,
                             const struct resource *after)
{
    return (before == NULL || catalog_index_remove(catalog, before)) &&
           (after == NULL || catalog_index_put(catalog, after));
}

static bool count_down(void *context, const struct resource *before,
                       const struct resource *after)
{
    size_t *left = context;

    (void)before;
    (void)after;
    return --*left > 0;
}

/* Such a change would copy most nodes of the index. The others would be scattered over the
 * memory of the old version, and keep its pages resident. */
static bool is_large_change(const struct catalog *before, const struct catalog *after)
{
    size_t left = LARGE_CHANGE_MIN;

    for (int kind = 0; kind < KIND_COUNT; kind++)
        left += catalog_count(after, (enum kind)kind) / LARGE_CHANGE_DIVISOR;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        if (!catalog_diff(before, after, (enum kind)kind, count_down, &left))
            return true;
    return false;
}

bool catalog_index_from(struct catalog *catalog, const struct catalog *before)
{
    if (catalog->is_indexed || !before->is_indexed || is_large_change(before, catalog))
        return catalog_index(catalog);
    share_index(before, catalog);
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        if (catalog_diff(before, catalog, (enum kind)kind, index_difference, catalog))
            continue;
        catalog_drop_index(catalog);
        return false;
    }
    return true;
}

static bool put(struct catalog *catalog, const struct resource *resource)
{
    struct cow_set *cow_set = &catalog->by_kind[resource->kind];
    uint64_t order = cow_set_name_order(resource->name);

    if (!catalog->is_indexed)
        return cow_set_put(cow_set, order, resource);
    const struct resource *old =
        cow_set_get(cow_set, order, resource->kind, resource->name);
    return (old == NULL || catalog_index_remove(catalog, old)) &&
           cow_set_put(cow_set, order, resource) && catalog_index_put(catalog, resource);
}

bool catalog_put(struct catalog *catalog, const struct resource *resource)
{
    return !resource->is_broken && put(catalog, resource);
}

bool catalog_with_broken(const struct catalog *after, const struct change *change,
                         struct catalog *ret_copy)
{
    catalog_clone(after, ret_copy);
    catalog_drop_index(ret_copy);
    for (size_t i = 0; i < change->broken_count; i++) {
        const struct resource *resource = change->broken[i].resource;
        if (name_is_valid(resource->name) && !put(ret_copy, resource)) {
            catalog_deinit(ret_copy);
            return false;
        }
    }
    return true;
}

/* False: out of memory. */
static bool remove_named(struct catalog *catalog, enum kind kind, struct slice name,
                         bool *ret_found)
{
    struct cow_set *cow_set = &catalog->by_kind[kind];
    uint64_t order = cow_set_name_order(name);
    const struct resource *old = cow_set_get(cow_set, order, kind, name);

    *ret_found = old != NULL;
    if (old == NULL)
        return true;
    return (!catalog->is_indexed || catalog_index_remove(catalog, old)) &&
           cow_set_remove(cow_set, order, kind, name, ret_found);
}

bool catalog_delete(struct catalog *catalog, enum kind kind, struct slice name)
{
    bool found = false;

    return kind < KIND_COUNT && remove_named(catalog, kind, name, &found) && found;
}

bool catalog_apply(struct catalog *catalog, const struct change *change,
                   struct arena *arena, struct catalog_undo *undo)
{
    bool found;

    if (undo != NULL) {
        undo->count = 0;
        undo->olds =
            arena_zalloc(arena, (change->count + 1) * sizeof(const struct resource *));
        if (undo->olds == NULL)
            return false;
    }
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (undo != NULL) {
            const struct resource *old = catalog_get(catalog, item->kind, item->name);
            undo->olds[undo->count++] = old == NULL ? NULL : resource_ref(old);
        }
        if (item->resource != NULL ? !put(catalog, item->resource)
                                   : !remove_named(catalog, item->kind, item->name, &found))
            return false;
    }
    return true;
}

bool catalog_undo(struct catalog *catalog, const struct change *change,
                  struct catalog_undo *undo)
{
    bool ok = true, found;

    for (size_t i = undo->count; i-- > 0;) {
        const struct change_item *item = &change->items[i];
        ok &= undo->olds[i] != NULL ? put(catalog, undo->olds[i])
                                    : remove_named(catalog, item->kind, item->name, &found);
    }
    catalog_undo_forget(undo);
    return ok;
}

void catalog_undo_forget(struct catalog_undo *undo)
{
    for (size_t i = 0; i < undo->count; i++)
        resource_unref(undo->olds[i]);
    undo->count = 0;
}

const struct resource *catalog_get(const struct catalog *catalog, enum kind kind,
                                   struct slice name)
{
    if (kind >= KIND_COUNT)
        return NULL;
    return cow_set_get(&catalog->by_kind[kind], cow_set_name_order(name), kind, name);
}

const struct resource *catalog_any(const struct catalog *catalog, enum kind kind)
{
    struct cow_set_cursor cursor = cow_set_first(&catalog->by_kind[kind]);

    return cow_set_next(&cursor);
}

const struct cluster_spec *catalog_cluster(const struct catalog *catalog)
{
    const struct resource *resource = catalog_any(catalog, KIND_CLUSTER);

    return resource != NULL ? resource->cluster : NULL;
}

const struct cluster_spec *catalog_settings(const struct catalog *catalog)
{
    const struct cluster_spec *cluster = catalog == NULL ? NULL : catalog_cluster(catalog);

    return cluster != NULL ? cluster : schema_usual(&cluster_schema);
}

bool catalog_lacks_witness(const struct member_region *members, size_t count)
{
    size_t regions = 0;

    for (size_t i = 0; i < count; i++) {
        bool is_new = members[i].is_voter && members[i].region.size > 0;
        for (size_t k = 0; k < i && is_new; k++)
            is_new =
                !members[k].is_voter || !slice_equal(members[k].region, members[i].region);
        regions += is_new;
    }
    return regions == 2;
}
