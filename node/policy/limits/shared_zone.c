/* One lock guards all names. It is taken when a worker first uses a name, and to wake other
 * workers, which happens only if one is waiting. */
#include "node/policy/limits/shared_zone.h"

#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

/* One allocation holds the key, the entry and its memory, in that order. */
struct entry {
    struct chain_link link;
    uint32_t refs;
    uint32_t key_size;
    alignas(max_align_t) char memory[];
};

static size_t key_space(size_t key_size)
{
    return (key_size + alignof(struct entry) - 1) / alignof(struct entry) *
           alignof(struct entry);
}

static char *allocation_of(struct entry *entry)
{
    return (char *)entry - key_space(entry->key_size);
}

static struct slice key_of(struct chain_link *link)
{
    struct entry *entry = container_of(link, struct entry, link);

    return slice_of(allocation_of(entry), entry->key_size);
}

static void entry_free(struct chain_link *link)
{
    free(allocation_of(container_of(link, struct entry, link)));
}

void shared_zone_init(struct shared_zone *shared_zone)
{
    pthread_mutex_init(&shared_zone->lock, NULL);
    chain_table_init(&shared_zone->entries, key_of);
    list_init(&shared_zone->waiters);
}

void shared_zone_deinit(struct shared_zone *shared_zone)
{
    chain_table_each(&shared_zone->entries, entry_free);
    chain_table_deinit(&shared_zone->entries);
    pthread_mutex_destroy(&shared_zone->lock);
}

/* Under the lock. NULL: out of memory. */
static struct entry *find_or_add(struct shared_zone *shared_zone, struct slice key,
                                 size_t size)
{
    struct chain_link *found = chain_table_get(&shared_zone->entries, key);

    if (found != NULL)
        return container_of(found, struct entry, link);
    char *allocation = calloc(1, key_space(key.size) + sizeof(struct entry) + size);
    if (allocation == NULL)
        return NULL;
    memcpy(allocation, key.data, key.size);
    struct entry *entry = (struct entry *)(void *)(allocation + key_space(key.size));
    entry->key_size = (uint32_t)key.size;
    if (chain_table_add(&shared_zone->entries, &entry->link))
        return entry;
    free(allocation);
    return NULL;
}

void *shared_zone_ref(struct shared_zone *shared_zone, char kind, struct slice name,
                      size_t size)
{
    char *key = malloc(name.size + 1);

    if (key == NULL)
        return NULL;
    key[0] = kind;
    memcpy(key + 1, name.data, name.size);
    pthread_mutex_lock(&shared_zone->lock);
    struct entry *entry = find_or_add(shared_zone, slice_of(key, name.size + 1), size);
    if (entry != NULL)
        entry->refs++;
    pthread_mutex_unlock(&shared_zone->lock);
    free(key);
    return entry == NULL ? NULL : entry->memory;
}

void shared_zone_unref(struct shared_zone *shared_zone, void *memory)
{
    if (memory == NULL)
        return;
    struct entry *entry = container_of(memory, struct entry, memory);
    pthread_mutex_lock(&shared_zone->lock);
    if (--entry->refs == 0) {
        chain_table_remove(&shared_zone->entries, &entry->link);
        entry_free(&entry->link);
    }
    pthread_mutex_unlock(&shared_zone->lock);
}

void shared_zone_listen(struct shared_zone *shared_zone, struct zone_waiter *waiter)
{
    pthread_mutex_lock(&shared_zone->lock);
    list_append(&shared_zone->waiters, &waiter->link);
    pthread_mutex_unlock(&shared_zone->lock);
}

void shared_zone_ignore(struct shared_zone *shared_zone, struct zone_waiter *waiter)
{
    pthread_mutex_lock(&shared_zone->lock);
    list_remove(&waiter->link);
    pthread_mutex_unlock(&shared_zone->lock);
}

void shared_zone_wake(struct shared_zone *shared_zone, const struct zone_waiter *self)
{
    pthread_mutex_lock(&shared_zone->lock);
    list_each (&shared_zone->waiters, link) {
        struct zone_waiter *waiter = container_of(link, struct zone_waiter, link);
        if (waiter != self)
            waiter->called(waiter);
    }
    pthread_mutex_unlock(&shared_zone->lock);
}
