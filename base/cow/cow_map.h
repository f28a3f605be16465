/* A copy-on-write hash map of items by their keys, in no particular order.
 *
 * Sharing a map costs one increment. A change copies the shared nodes on one path, about
 * four among 100,000 items, and modifies unshared nodes in place. One thread modifies a
 * version; after that, any thread may read, share and release it. A zeroed map is empty. */
#ifndef GW_BASE_COW_COW_MAP_H
#define GW_BASE_COW_COW_MAP_H

#include "base/cow/cow_item.h"

struct cow_map_node;

struct cow_map {
    struct cow_map_node *root;
    size_t count;
};

void cow_map_share(const struct cow_map *map, struct cow_map *ret_copy);
/* Leaves the map empty. */
void cow_map_deinit(struct cow_map *map);

/* Returns the item, borrowed from the map, or NULL. */
struct cow_item *cow_map_get(const struct cow_map *map, struct slice key);
/* Adds a reference to the item, replacing any with the same key. Returns false, with the
 * contents unchanged, if out of memory. */
bool cow_map_put(struct cow_map *map, struct cow_item *item);
/* The key need not exist. Returns false, with the contents unchanged, if out of memory. */
bool cow_map_remove(struct cow_map *map, struct slice key);

/* Calls `visit` for every item until it returns false, and then returns false too. */
bool cow_map_each(const struct cow_map *map,
                  bool (*visit)(void *context, struct cow_item *item), void *context);
/* Reports the keys whose items are not the same object, and skips shared nodes. Returns
 * false if `report` did. */
bool cow_map_diff(const struct cow_map *before, const struct cow_map *after,
                  cow_diff_fn report, void *context);

#endif
