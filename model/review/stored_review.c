/* Only the leader's catalog has an index, and the review borrows it for each update. On
 * other nodes the review keeps its own, and derives each version from the previous one. */
#include "model/review/stored_review.h"

#include "model/review/review.h"

static bool take_difference(void *due, const struct resource *before,
                            const struct resource *after)
{
    if (after != NULL)
        return catalog_put(due, after);
    return catalog_get(due, before->kind, before->name) == NULL ||
           catalog_delete(due, before->kind, before->name);
}

/* Moves `review->catalog` to `catalog`, and adds the changed resources to `due`. */
static bool follow(struct stored_review *review, const struct catalog *catalog,
                   struct catalog *due)
{
    struct catalog next;

    catalog_clone(catalog, &next);
    bool is_ok = catalog_index_from(&next, &review->catalog);
    for (int kind = 0; is_ok && review->has_catalog && kind < KIND_COUNT; kind++)
        is_ok =
            catalog_diff(&review->catalog, catalog, (enum kind)kind, take_difference, due);
    catalog_deinit(&review->catalog);
    review->catalog = next;
    review->has_catalog = true;
    return is_ok;
}

static bool review_one(struct stored_review *review, const struct resource *resource,
                       stored_review_fn report, void *context)
{
    struct diagnostics diagnostics;

    diagnostics_init(&diagnostics);
    review_stored(&review->catalog, resource, &diagnostics);
    review->reviewed_count++;
    for (size_t i = 0; i < diagnostics.count; i++)
        report(context, resource, &diagnostics.items[i]);
    const bool is_ok = diagnostics.count == 0 || catalog_put(&review->failing, resource);
    diagnostics_deinit(&diagnostics);
    return is_ok;
}

bool stored_review_update(struct stored_review *review, const struct catalog *catalog,
                          bool is_full, stored_review_fn report, void *context)
{
    struct catalog due = review->failing;
    const struct resource *resource;

    review->is_complete = is_full || !review->has_catalog;
    review->reviewed_count = 0;
    catalog_init(&review->failing);
    bool is_ok = follow(review, catalog, &due);
    for (int kind = 0; is_ok && kind < KIND_COUNT; kind++)
        catalog_each(review->is_complete ? catalog : &due, kind, resource)
        {
            is_ok &= review_one(review, resource, report, context);
        }
    catalog_deinit(&due);
    /* Until the next update, a borrowed index could become a second, outdated copy. */
    if (catalog->is_indexed)
        catalog_drop_index(&review->catalog);
    if (!is_ok)
        stored_review_deinit(review);
    return is_ok;
}

bool stored_review_duplicates_index(const struct stored_review *review,
                                    const struct catalog *catalog)
{
    return review->catalog.is_indexed && catalog->is_indexed;
}

void stored_review_deinit(struct stored_review *review)
{
    if (review == NULL)
        return;
    catalog_deinit(&review->catalog);
    catalog_deinit(&review->failing);
    review->has_catalog = false;
}
