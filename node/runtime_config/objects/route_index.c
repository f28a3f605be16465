/* An entry holds its users, and a user holds the objects that it uses. No object holds an
 * entry, so references form no cycle. */
#include "node/runtime_config/objects/route_index.h"

#include "base/injected_bug.h"

#include <stdlib.h>

void route_index_share(const struct route_index *index, struct route_index *ret_copy)
{
    for (unsigned kind = 0; kind < INDEX_KIND_COUNT; kind++)
        cow_map_share(&index->entries[kind], &ret_copy->entries[kind]);
    ret_copy->generation = index->generation + !GW_INJECTED_BUG("index_changes_previous");
}

void route_index_deinit(struct route_index *index)
{
    for (unsigned kind = 0; kind < INDEX_KIND_COUNT; kind++)
        cow_map_deinit(&index->entries[kind]);
}

static struct route_index_entry *find_entry(const struct route_index *index, unsigned kind,
                                            struct slice key)
{
    return route_index_entry_of(cow_map_get(&index->entries[kind], key));
}

struct compiled *route_index_object(const struct route_index *index, unsigned kind,
                                    struct slice key)
{
    const struct route_index_entry *entry = find_entry(index, kind, key);

    return entry == NULL ? NULL : entry->object;
}

const struct cow_map *route_index_users(const struct route_index *index, unsigned kind,
                                        struct slice key)
{
    static const struct cow_map none;
    const struct route_index_entry *entry = find_entry(index, kind, key);

    return entry == NULL ? &none : &entry->users;
}

static void entry_free(struct cow_item *item)
{
    struct route_index_entry *entry = route_index_entry_of(item);

    cow_map_deinit(&entry->users);
    compiled_unref(entry->object);
    free(entry);
}

/* Returns an entry that only this index has. NULL: out of memory. */
static struct route_index_entry *own_entry(struct route_index *index, unsigned kind,
                                           struct slice key, struct compiled *object)
{
    struct route_index_entry *old = find_entry(index, kind, key);

    if (old != NULL && old->generation == index->generation)
        return old;
    struct route_index_entry *entry = calloc(1, sizeof *entry + key.size + 1);
    if (entry == NULL)
        return NULL;
    if (key.size > 0)
        memcpy(entry->key, key.data, key.size);
    cow_item_init(&entry->item, slice_of(entry->key, key.size), entry_free);
    entry->generation = index->generation;
    if (object != NULL)
        entry->object = compiled_of(cow_item_ref(&object->item));
    if (old != NULL) {
        cow_map_share(&old->users, &entry->users);
        entry->unlisted_count = old->unlisted_count;
    }
    if (!cow_map_put(&index->entries[kind], &entry->item)) {
        entry_free(&entry->item);
        return NULL;
    }
    cow_release(&entry->item.references); /* the map has the other one */
    return entry;
}

static bool remove_if_unused(struct route_index *index, unsigned kind, struct slice key,
                             const struct route_index_entry *entry)
{
    return entry->users.count + entry->unlisted_count > 0 ||
           cow_map_remove(&index->entries[kind], key);
}

static bool set_user(struct route_index *index, unsigned kind, struct slice key,
                     struct compiled *object, struct compiled *user, bool is_user)
{
    struct route_index_entry *entry = own_entry(index, kind, key, object);

    if (entry == NULL)
        return false;
    if (is_user)
        return cow_map_put(&entry->users, &user->item);
    return cow_map_remove(&entry->users, user->item.key) &&
           remove_if_unused(index, kind, key, entry);
}

bool route_index_set_user(struct route_index *index, unsigned kind, struct slice key,
                          struct compiled *user, bool is_user)
{
    return set_user(index, kind, key, NULL, user, is_user);
}

/* Only a file can make a shared object stale while its users' resources stay the same. */
static bool depends_on_file(const struct compiled *object)
{
    for (const struct attachment *at = object->attachments; at != NULL; at = at->next)
        if (at->type == ATTACHED_OBJECT && depends_on_file(at->object))
            return true;
    return object->type == COMPILED_FILE;
}

static bool count_user(struct route_index *index, struct compiled *shared, bool is_user)
{
    struct route_index_entry *entry =
        own_entry(index, INDEX_SHARED, shared->item.key, shared);

    if (entry == NULL)
        return false;
    if (is_user)
        entry->unlisted_count++;
    else
        entry->unlisted_count--;
    return remove_if_unused(index, INDEX_SHARED, shared->item.key, entry);
}

static bool link_shared(struct route_index *index, struct compiled *shared,
                        struct compiled *user, bool is_linked)
{
    const unsigned kind = shared->type == COMPILED_FILE ? INDEX_FILE : INDEX_SHARED;
    const bool was_used = find_entry(index, kind, shared->item.key) != NULL;

    if (!(depends_on_file(shared)
              ? set_user(index, kind, shared->item.key, shared, user, is_linked)
              : count_user(index, shared, is_linked)))
        return false;
    return was_used == (find_entry(index, kind, shared->item.key) != NULL) ||
           route_index_link(index, shared, is_linked);
}

static bool link_attachment(struct route_index *index, struct compiled *object,
                            const struct attachment *attachment, bool is_linked)
{
    switch (attachment->type) {
    case ATTACHED_OBJECT:
        return link_shared(index, attachment->object, object, is_linked);
    case ATTACHED_NOTE:
        if (!is_linked && GW_INJECTED_BUG("notes_stay"))
            return true;
        return route_index_set_user(index, INDEX_NOTES + attachment->note, attachment->text,
                                    object, is_linked);
    case ATTACHED_WARNING:
        return route_index_set_user(index, INDEX_WARNINGS, SLICE(""), object, is_linked);
    case ATTACHED_UNREADABLE:
        return route_index_set_user(index, INDEX_UNREADABLE, SLICE(""), object, is_linked);
    default:
        return true;
    }
}

bool route_index_link(struct route_index *index, struct compiled *object, bool is_linked)
{
    for (const struct attachment *at = object->attachments; at != NULL; at = at->next)
        if (!link_attachment(index, object, at, is_linked))
            return false;
    return true;
}
