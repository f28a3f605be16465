/* A sorted copy-on-write set of resources.
 *
 * Items are stored in pages under one page list, and both are reference-counted. Copying
 * a set increments one count. Modifying a shared set copies the list and the affected
 * page; unshared parts are modified in place. One thread modifies a set; after that, any
 * thread may read and copy it. */
#ifndef GW_MODEL_CATALOG_COW_SET_H
#define GW_MODEL_CATALOG_COW_SET_H

#include "model/schema/kind.h"

struct resource;
struct cow_set_body;

struct cow_set {
    struct cow_set_body *body; /* NULL: empty */
};

/* Items are sorted by `order`, then kind, then name. A set that is searched by name uses
 * this function for the order, and an index uses a hash. A resource appears at most once
 * per order. */
uint64_t cow_set_name_order(struct slice name);

void cow_set_init(struct cow_set *cow_set);
void cow_set_deinit(struct cow_set *cow_set);
void cow_set_share(const struct cow_set *cow_set, struct cow_set *ret_copy);
size_t cow_set_count(const struct cow_set *cow_set);

/* Adds a reference to the resource, replacing any with the same order and key. Returns
 * false if out of memory. */
bool cow_set_put(struct cow_set *cow_set, uint64_t order, const struct resource *resource);
/* Returns false if out of memory. *ret_found says whether the item existed. */
bool cow_set_remove(struct cow_set *cow_set, uint64_t order, enum kind kind,
                    struct slice name, bool *ret_found);
/* Returns the resource, borrowed from the set, or NULL. */
const struct resource *cow_set_get(const struct cow_set *cow_set, uint64_t order,
                                   enum kind kind, struct slice name);

struct cow_set_cursor {
    const struct cow_set_body *body;
    size_t page;
    unsigned at;
};
struct cow_set_cursor cow_set_first(const struct cow_set *cow_set);
/* Returns a cursor before the first item whose order is at least `order`. */
struct cow_set_cursor cow_set_seek(const struct cow_set *cow_set, uint64_t order);
/* Returns the next item, borrowed, and advances. Returns NULL at the end. */
const struct resource *cow_set_next(struct cow_set_cursor *cursor);
/* Like cow_set_next(), but returns NULL at an item of another order. */
const struct resource *cow_set_next_of(struct cow_set_cursor *cursor, uint64_t order);

/* Reports one difference. `before` is NULL for an addition, and `after` for a removal.
 * Returning false ends the walk. */
typedef bool (*cow_set_diff_fn)(void *context, const struct resource *before,
                                const struct resource *after);
/* Reports, in order, the items that are not the same object in both sets, and skips shared
 * pages. Returns false if `report` did. */
bool cow_set_diff(const struct cow_set *before, const struct cow_set *after,
                  cow_set_diff_fn report, void *context);

#endif
