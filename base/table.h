/* A hash table from byte strings to pointers, with open addressing. Keys that an attacker
 * may choose are hashed with SipHash-1-3 and a random per-process key. The table borrows
 * keys and values, which must not move. Not thread-safe. */
#ifndef GW_BASE_TABLE_H
#define GW_BASE_TABLE_H

#include "base/slice.h"

struct table_slot {
    struct slice key; /* data NULL: free; value NULL with data: deleted */
    void *value;
    uint64_t hash;
};

struct table {
    struct table_slot *slots; /* owned */
    size_t capacity;          /* power of two, or 0 */
    size_t count;
    size_t used; /* live and deleted entries */
};

void table_init(struct table *table);
void table_deinit(struct table *table);
void *table_get(const struct table *table, struct slice key);
/* Puts or replaces. `value` is not NULL. False when out of memory. */
bool table_put(struct table *table, struct slice key, void *value);
/* Removes the key and returns its value, or NULL. */
void *table_remove(struct table *table, struct slice key);
/* Iterates in no particular order. Start with *position 0; returns NULL at the end. During
 * the iteration the current entry may be removed, but none may be added. */
struct table_slot *table_next(const struct table *table, size_t *position);

#endif
