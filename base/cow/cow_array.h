/* A sparse copy-on-write array of items, for objects that keep one number over many
 * versions.
 *
 * Sharing an array costs one increment. A change copies at most four nodes. One thread
 * modifies a version; after that, any thread may read, share and release it. A zeroed array
 * is empty. */
#ifndef GW_BASE_COW_COW_ARRAY_H
#define GW_BASE_COW_COW_ARRAY_H

#include "base/cow/cow_item.h"

/* Numbers are below this. */
#define COW_ARRAY_CAPACITY (UINT32_C(1) << 24)

struct cow_array_node;

struct cow_array {
    struct cow_array_node *root;
};

void cow_array_share(const struct cow_array *array, struct cow_array *ret_copy);
/* Leaves the array empty. */
void cow_array_deinit(struct cow_array *array);

uint32_t cow_array_count(const struct cow_array *array);
/* Returns the item, borrowed from the array, or NULL. */
struct cow_item *cow_array_get(const struct cow_array *array, uint32_t number);
/* Returns the item that has `position` items before it, or NULL after the last one. */
struct cow_item *cow_array_nth(const struct cow_array *array, uint32_t position);
/* Returns the lowest number without an item; COW_ARRAY_CAPACITY if there is none. */
uint32_t cow_array_free_number(const struct cow_array *array);

/* Adds a reference to the item, replacing any with that number. NULL removes. Returns
 * false, with the contents unchanged, if out of memory or if the number is too large. */
bool cow_array_set(struct cow_array *array, uint32_t number, struct cow_item *item);

/* Reports, in ascending order, the numbers whose items are not the same object, and skips
 * shared nodes. A reused number appears as a replacement. Returns false if `report` did. */
bool cow_array_diff(const struct cow_array *before, const struct cow_array *after,
                    cow_diff_fn report, void *context);

#endif
