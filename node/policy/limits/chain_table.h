/* A hash table with separate chaining, whose items embed their link and hold their own key.
 * It costs 16 to 24 bytes for each item, where base/table.h costs 43 to 128, but a lookup
 * touches more cache lines. Use it for many items that are seldom looked up.
 *
 * The table borrows its items. Keys are hashed as in base/table.h. Not thread-safe. */
#ifndef GW_NODE_POLICY_LIMITS_CHAIN_TABLE_H
#define GW_NODE_POLICY_LIMITS_CHAIN_TABLE_H

#include "base/slice.h"

struct chain_link {
    struct chain_link *next;
};

/* Returns an item's key, which must not change while the item is in a table. */
typedef struct slice (*chain_key_fn)(struct chain_link *link);

struct chain_table {
    struct chain_link **buckets; /* owned */
    size_t bucket_count;         /* a power of two, or 0 */
    size_t count;
    chain_key_fn key_of;
};

void chain_table_init(struct chain_table *table, chain_key_fn key_of);
void chain_table_deinit(struct chain_table *table);
/* NULL: no item has the key. */
struct chain_link *chain_table_get(const struct chain_table *table, struct slice key);
/* The item's key must not be in the table. False: out of memory. */
bool chain_table_add(struct chain_table *table, struct chain_link *link);
/* The item must be in the table. */
void chain_table_remove(struct chain_table *table, struct chain_link *link);
/* Visits all items in no particular order. `visit` may remove and free the item that it is
 * given, but must make no other change to the table. */
void chain_table_each(const struct chain_table *table,
                      void (*visit)(struct chain_link *link));

#endif
