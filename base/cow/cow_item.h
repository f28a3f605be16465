/* The reference count of an immutable object that versions of a cow_map or a cow_array
 * share. The object embeds it. Any thread. */
#ifndef GW_BASE_COW_COW_ITEM_H
#define GW_BASE_COW_COW_ITEM_H

#include "base/slice.h"

#include <stdatomic.h>

struct cow_item {
    atomic_uint references;
    void (*free)(struct cow_item *item); /* runs on the thread of the last unref */
    struct slice key; /* for a cow_map; valid for as long as the item exists */
};

/* Reports one difference. `before` is NULL for an addition, and `after` for a removal.
 * Returning false ends the walk. */
typedef bool (*cow_diff_fn)(void *context, struct cow_item *before, struct cow_item *after);

/* The caller has the first reference. */
static inline void cow_item_init(struct cow_item *item, struct slice key,
                                 void (*free_item)(struct cow_item *item))
{
    atomic_init(&item->references, 1);
    item->free = free_item;
    item->key = key;
}

static inline void cow_retain(atomic_uint *references)
{
    atomic_fetch_add_explicit(references, 1, memory_order_relaxed);
}

/* Returns true if that was the last reference. */
static inline bool cow_release(atomic_uint *references)
{
    return atomic_fetch_sub_explicit(references, 1, memory_order_acq_rel) == 1;
}

static inline bool cow_is_shared(atomic_uint *references)
{
    return atomic_load_explicit(references, memory_order_acquire) != 1;
}

/* Both accept NULL. */
static inline struct cow_item *cow_item_ref(struct cow_item *item)
{
    if (item != NULL)
        cow_retain(&item->references);
    return item;
}

static inline void cow_item_unref(struct cow_item *item)
{
    if (item != NULL && cow_release(&item->references))
        item->free(item);
}

#endif
