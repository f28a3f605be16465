/* The number of buckets doubles when there are as many items, and never shrinks. */
#include "node/policy/limits/chain_table.h"

#include "base/hash.h"
#include "base/memory_failure.h"

#include <stdlib.h>

#define BUCKETS_FIRST 16u

void chain_table_init(struct chain_table *table, chain_key_fn key_of)
{
    *table = (struct chain_table){.key_of = key_of};
}

void chain_table_deinit(struct chain_table *table)
{
    free(table->buckets);
    chain_table_init(table, table->key_of);
}

static struct chain_link **bucket_of(const struct chain_table *table, struct slice key)
{
    return &table->buckets[hash_keyed(key) & (table->bucket_count - 1)];
}

struct chain_link *chain_table_get(const struct chain_table *table, struct slice key)
{
    struct chain_link *link = table->count == 0 ? NULL : *bucket_of(table, key);

    while (link != NULL && !slice_equal(table->key_of(link), key))
        link = link->next;
    return link;
}

static void insert(struct chain_table *table, struct chain_link *link)
{
    struct chain_link **bucket = bucket_of(table, table->key_of(link));

    link->next = *bucket;
    *bucket = link;
    table->count++;
}

static bool grow(struct chain_table *table)
{
    const size_t count = table->bucket_count == 0 ? BUCKETS_FIRST : 2 * table->bucket_count;
    struct chain_table grown = {.buckets = calloc(count, sizeof(struct chain_link *)),
                                .bucket_count = count,
                                .key_of = table->key_of};

    if (grown.buckets == NULL) {
        memory_failure_report();
        return false;
    }
    for (size_t i = 0; i < table->bucket_count; i++) {
        for (struct chain_link *link = table->buckets[i], *next; link != NULL;
             link = next) {
            next = link->next;
            insert(&grown, link);
        }
    }
    free(table->buckets);
    *table = grown;
    return true;
}

bool chain_table_add(struct chain_table *table, struct chain_link *link)
{
    if (table->count == table->bucket_count && !grow(table))
        return false;
    insert(table, link);
    return true;
}

void chain_table_remove(struct chain_table *table, struct chain_link *link)
{
    struct chain_link **place = bucket_of(table, table->key_of(link));

    while (*place != link)
        place = &(*place)->next;
    *place = link->next;
    table->count--;
}

void chain_table_each(const struct chain_table *table,
                      void (*visit)(struct chain_link *link))
{
    for (size_t i = 0; i < table->bucket_count; i++) {
        for (struct chain_link *link = table->buckets[i], *next; link != NULL;
             link = next) {
            next = link->next;
            visit(link);
        }
    }
}
