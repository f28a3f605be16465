/* Only the leader's catalog has an index. On other nodes the review maintains its own, by
 * applying the differences to its previous catalog. */
#include "model/review/stored_review.h"

#include "model/review/review.h"

struct update {
    struct catalog *indexed; /* gets the differences too; may be NULL */
    struct catalog *due;
};

static bool take_difference(void *context, const struct resource *before,
                            const struct resource *after)
{
    const struct update *update = context;

    if (after != NULL)
        return (update->indexed == NULL || catalog_put(update->indexed, after)) &&
               catalog_put(update->due, after);
    return (update->indexed == NULL ||
            catalog_delete(update->indexed, before->kind, before->name)) &&
           (catalog_get(update->due, before->kind, before->name) == NULL ||
            catalog_delete(update->due, before->kind, before->name));
}

/* Moves `review->catalog` to `catalog`, and adds the changed resources to `due`. */
static bool follow(struct stored_review *review, const struct catalog *catalog,
                   struct catalog *due)
{
    const bool is_first = !review->catalog.is_indexed;
    struct catalog next;
    struct update update = {catalog->is_indexed || is_first ? NULL : &next, due};
    bool is_ok = true;

    catalog_clone(update.indexed == NULL ? catalog : &review->catalog, &next);
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        is_ok =
            is_ok && (is_first || catalog_diff(&review->catalog, catalog, (enum kind)kind,
                                               take_difference, &update));
        /* The sets are equal now. Sharing them keeps the next diff short. */
        cow_set_deinit(&next.by_kind[kind]);
        cow_set_share(&catalog->by_kind[kind], &next.by_kind[kind]);
    }
    catalog_deinit(&review->catalog);
    review->catalog = next;
    return is_ok && catalog_index(&review->catalog);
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

    review->is_complete = is_full || !review->catalog.is_indexed;
    review->reviewed_count = 0;
    catalog_init(&review->failing);
    bool is_ok = follow(review, catalog, &due);
    for (int kind = 0; is_ok && kind < KIND_COUNT; kind++)
        catalog_each(review->is_complete ? catalog : &due, kind, resource)
        {
            is_ok &= review_one(review, resource, report, context);
        }
    catalog_deinit(&due);
    if (!is_ok)
        stored_review_deinit(review);
    return is_ok;
}

void stored_review_deinit(struct stored_review *review)
{
    if (review == NULL)
        return;
    catalog_deinit(&review->catalog);
    catalog_deinit(&review->failing);
}
