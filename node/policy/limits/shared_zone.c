/* One lock guards all names. It is taken when a worker first uses a name, and to wake other
 * workers, which happens only if one is waiting. */
#include "node/policy/limits/shared_zone.h"

#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    struct slice key; /* owned */
    unsigned refs;
    alignas(max_align_t) char memory[];
};

void shared_zone_init(struct shared_zone *shared_zone)
{
    pthread_mutex_init(&shared_zone->lock, NULL);
    table_init(&shared_zone->entries);
    list_init(&shared_zone->waiters);
}

static void entry_free(struct entry *entry)
{
    if (entry == NULL)
        return;
    free((void *)(uintptr_t)entry->key.data);
    free(entry);
}

void shared_zone_deinit(struct shared_zone *shared_zone)
{
    size_t position = 0;
    struct table_slot *slot;

    while ((slot = table_next(&shared_zone->entries, &position)) != NULL)
        entry_free(slot->value);
    table_deinit(&shared_zone->entries);
    pthread_mutex_destroy(&shared_zone->lock);
}

static struct entry *entry_new(struct slice key, size_t size)
{
    struct entry *entry = calloc(1, sizeof *entry + size);

    if (entry != NULL)
        entry->key = key;
    return entry;
}

void *shared_zone_ref(struct shared_zone *shared_zone, char kind, struct slice name,
                      size_t size)
{
    char *text = malloc(name.size + 1);

    if (text == NULL)
        return NULL;
    text[0] = kind;
    memcpy(text + 1, name.data, name.size);
    struct slice key = slice_of(text, name.size + 1);
    pthread_mutex_lock(&shared_zone->lock);
    struct entry *entry = table_get(&shared_zone->entries, key);
    if (entry != NULL) {
        free(text);
    } else if ((entry = entry_new(key, size)) == NULL) {
        free(text);
    } else if (!table_put(&shared_zone->entries, key, entry)) {
        entry_free(entry);
        entry = NULL;
    }
    if (entry != NULL)
        entry->refs++;
    pthread_mutex_unlock(&shared_zone->lock);
    return entry == NULL ? NULL : entry->memory;
}

void shared_zone_unref(struct shared_zone *shared_zone, void *memory)
{
    if (memory == NULL)
        return;
    struct entry *entry = container_of(memory, struct entry, memory);
    pthread_mutex_lock(&shared_zone->lock);
    if (--entry->refs == 0) {
        table_remove(&shared_zone->entries, entry->key);
        entry_free(entry);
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
