/* A sorted copy-on-write set of resources.
 *
 * Items are stored in a tree of reference-counted nodes. Copying a set increments one
 * count. Modifying a shared set copies the path to the affected item; unshared nodes are
 * modified in place. One thread modifies a set; after that, any thread may read and copy
 * it. */
#ifndef GW_MODEL_CATALOG_COW_SET_H
#define GW_MODEL_CATALOG_COW_SET_H

#include "model/schema/kind.h"

struct resource;
struct cow_set_node;

struct cow_set {
    struct cow_set_node *body; /* the root; NULL: empty */
    size_t count;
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

#define COW_SET_LEVELS 8

struct cow_set_cursor { /* the path to an item, from its leaf up */
    const struct cow_set_node *nodes[COW_SET_LEVELS];
    uint8_t at[COW_SET_LEVELS];
};
struct cow_set_cursor cow_set_first(const struct cow_set *cow_set);
/* Returns a cursor before the first item whose order is at least `order`. */
struct cow_set_cursor cow_set_seek(const struct cow_set *cow_set, uint64_t order);
/* Returns the next item, borrowed, and advances. Returns NULL at the end. */
const struct resource *cow_set_next(struct cow_set_cursor *cursor);
/* Like cow_set_next(), but returns NULL at an item of another order. */
const struct resource *cow_set_next_of(struct cow_set_cursor *cursor, uint64_t order);
/* Like cow_set_next(), but returns NULL at an item whose order is above `last`. */
const struct resource *cow_set_next_until(struct cow_set_cursor *cursor, uint64_t last);
/* Reads the order of the next item without advancing. Returns false at the end. */
bool cow_set_peek(const struct cow_set_cursor *cursor, uint64_t *ret_order);

/* Reports one difference. `before` is NULL for an addition, and `after` for a removal.
 * Returning false ends the walk. */
typedef bool (*cow_set_diff_fn)(void *context, const struct resource *before,
                                const struct resource *after);
/* Reports, in order, the items that are not the same object in both sets, and skips shared
 * nodes. Returns false if `report` did. */
bool cow_set_diff(const struct cow_set *before, const struct cow_set *after,
                  cow_set_diff_fn report, void *context);

#endif
