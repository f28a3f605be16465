/* A sorted set of resources whose copies share what they have in common.
 *
 * Pages of items below one list of pages, both counted: a copy costs one count,
 * and a change of a copy makes anew the list and the page it touches. What only
 * one shelf holds is changed in place. One thread changes a shelf; once no
 * longer changed, any may read it and copy it. */
#ifndef GW_MODEL_CATALOG_COW_SET_H
#define GW_MODEL_CATALOG_COW_SET_H

#include "model/schema/kind.h"

struct resource;
struct cow_set_body;

struct cow_set {
    struct cow_set_body *body; /* NULL: empty */
};

/* Items stand by `order`, then kind, then name: what is sought by name has the order
 * of cow_set_name_order, an index some hash. An item is there once per order. */
uint64_t cow_set_name_order(struct slice name);

void cow_set_init(struct cow_set *cow_set);
void cow_set_deinit(struct cow_set *cow_set);
void cow_set_share(const struct cow_set *cow_set, struct cow_set *ret_copy);
size_t cow_set_count(const struct cow_set *cow_set);

/* Shares the resource, which replaces one of its order and key. False: out of memory. */
bool cow_set_put(struct cow_set *cow_set, uint64_t order, const struct resource *resource);
/* False: out of memory. *ret_found: whether it was there. */
bool cow_set_remove(struct cow_set *cow_set, uint64_t order, enum kind kind,
                    struct slice name, bool *ret_found);
/* Borrowed: valid while the shelf holds it. NULL: not there. */
const struct resource *cow_set_get(const struct cow_set *cow_set, uint64_t order,
                                   enum kind kind, struct slice name);

struct cow_set_cursor {
    const struct cow_set_body *body;
    size_t page;
    unsigned at;
};
struct cow_set_cursor cow_set_first(const struct cow_set *cow_set);
/* Before the first item of this order, or where it would stand. */
struct cow_set_cursor cow_set_seek(const struct cow_set *cow_set, uint64_t order);
/* The item there, borrowed, and goes on; NULL at the end. */
const struct resource *cow_set_next(struct cow_set_cursor *cursor);
/* The same, as long as they have this order. */
const struct resource *cow_set_next_of(struct cow_set_cursor *cursor, uint64_t order);

#endif
