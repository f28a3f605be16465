/* One lock for all names: it is taken when a worker meets a name for the first time, and to
 * call others, which happens only where somebody waits. */
#include "node/policy/limits/commons.h"

#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    struct slice key; /* owned */
    unsigned refs;
    alignas(max_align_t) char memory[];
};

void commons_init(struct commons *commons)
{
    pthread_mutex_init(&commons->lock, NULL);
    table_init(&commons->entries);
    list_init(&commons->ears);
}

static void entry_free(struct entry *entry)
{
    if (entry == NULL)
        return;
    free((void *)(uintptr_t)entry->key.data);
    free(entry);
}

void commons_deinit(struct commons *commons)
{
    size_t position = 0;
    struct table_slot *slot;

    while ((slot = table_next(&commons->entries, &position)) != NULL)
        entry_free(slot->value);
    table_deinit(&commons->entries);
    pthread_mutex_destroy(&commons->lock);
}

static struct entry *entry_new(struct slice key, size_t size)
{
    struct entry *entry = calloc(1, sizeof *entry + size);

    if (entry != NULL)
        entry->key = key;
    return entry;
}

void *commons_ref(struct commons *commons, char kind, struct slice name, size_t size)
{
    char *text = malloc(name.size + 1);

    if (text == NULL)
        return NULL;
    text[0] = kind;
    memcpy(text + 1, name.data, name.size);
    struct slice key = slice_of(text, name.size + 1);
    pthread_mutex_lock(&commons->lock);
    struct entry *entry = table_get(&commons->entries, key);
    if (entry != NULL) {
        free(text);
    } else if ((entry = entry_new(key, size)) == NULL) {
        free(text);
    } else if (!table_put(&commons->entries, key, entry)) {
        entry_free(entry);
        entry = NULL;
    }
    if (entry != NULL)
        entry->refs++;
    pthread_mutex_unlock(&commons->lock);
    return entry == NULL ? NULL : entry->memory;
}

void commons_unref(struct commons *commons, void *memory)
{
    if (memory == NULL)
        return;
    struct entry *entry = container_of(memory, struct entry, memory);
    pthread_mutex_lock(&commons->lock);
    if (--entry->refs == 0) {
        table_remove(&commons->entries, entry->key);
        entry_free(entry);
    }
    pthread_mutex_unlock(&commons->lock);
}

void commons_listen(struct commons *commons, struct commons_ear *ear)
{
    pthread_mutex_lock(&commons->lock);
    list_append(&commons->ears, &ear->link);
    pthread_mutex_unlock(&commons->lock);
}

void commons_ignore(struct commons *commons, struct commons_ear *ear)
{
    pthread_mutex_lock(&commons->lock);
    list_remove(&ear->link);
    pthread_mutex_unlock(&commons->lock);
}

void commons_call(struct commons *commons, const struct commons_ear *self)
{
    pthread_mutex_lock(&commons->lock);
    list_each (&commons->ears, link) {
        struct commons_ear *ear = container_of(link, struct commons_ear, link);
        if (ear != self)
            ear->called(ear);
    }
    pthread_mutex_unlock(&commons->lock);
}
