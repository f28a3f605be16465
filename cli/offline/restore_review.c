/* Collects the warnings about the resources of a restored snapshot. */
#include "cli/offline/restore_review.h"

#include "model/review/review.h"

static bool take_resource(void *owner, struct slice key, const struct record *record)
{
    struct error ignored = ERROR_NONE;
    struct resource *resource = resource_unpack(key, record->value, 0, 0, &ignored);

    /* Other records have no kind. */
    return resource == NULL || change_put(owner, resource, 0);
}

void restore_review(struct txn *txn, struct buffer *out)
{
    struct diagnostics diagnostics;
    struct catalog catalog;
    struct change change;

    diagnostics_init(&diagnostics);
    catalog_init(&catalog);
    change_init(&change);
    change.is_restore = true;
    if (record_walk(txn, SLICE(""), take_resource, &change) == GW_OK &&
        catalog_apply(&catalog, &change, NULL, NULL))
        review_change(&catalog, &change, &diagnostics);
    diagnostics_print(&diagnostics, out, NULL, NULL);
    change_deinit(&change);
    catalog_deinit(&catalog);
    diagnostics_deinit(&diagnostics);
}
