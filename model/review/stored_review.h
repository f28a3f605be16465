/* Keeps track of which stored resources fail the review (review.h), for `gwctl doctor`.
 *
 * An update reviews the resources that changed and those that had problems before. It
 * misses a problem that a change causes in another resource, such as a Route that is now
 * shadowed; only a full update finds that. One thread at a time. */
#ifndef GW_MODEL_REVIEW_STORED_REVIEW_H
#define GW_MODEL_REVIEW_STORED_REVIEW_H

#include "model/catalog/catalog.h"

struct stored_review {      /* zeroed: nothing was reviewed yet */
    struct catalog catalog; /* as of the last update; indexed if the original was not */
    struct catalog failing; /* its resources with problems */
    size_t reviewed_count;  /* by the last update */
    bool has_catalog;
    bool is_complete; /* the last update reviewed every resource */
};

typedef void (*stored_review_fn)(void *context, const struct resource *resource,
                                 const struct problem *problem);

/* Calls `report` for all known problems of `catalog`, by kind and name. Returns false if
 * out of memory; the next update is then a full one. */
bool stored_review_update(struct stored_review *review, const struct catalog *catalog,
                          bool is_full, stored_review_fn report, void *context);
/* Whether the review keeps its own index although `catalog` has one. An update frees it. */
bool stored_review_duplicates_index(const struct stored_review *review,
                                    const struct catalog *catalog);
void stored_review_deinit(struct stored_review *review);

#endif
