/* Each name is one allocation: the item, its addresses and its key. */
#include "node/runtime_config/discovered.h"

#include "base/list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    struct cow_item item;
    struct discovered_name name;
    struct discovered_address addresses[];
};

static struct entry *entry_of(struct cow_item *item)
{
    return container_of(item, struct entry, item);
}

static void entry_free(struct cow_item *item)
{
    free(entry_of(item));
}

struct slice discovered_key(char out[DISCOVERED_KEY_SIZE], struct slice name, bool is_srv)
{
    int size = snprintf(out, DISCOVERED_KEY_SIZE, "%s %.*s", is_srv ? "srv" : "a",
                        SLICE_ARG(name));

    return slice_of(out,
                    size >= DISCOVERED_KEY_SIZE ? DISCOVERED_KEY_SIZE - 1 : (size_t)size);
}

struct discovered *discovered_new(void)
{
    struct discovered *discovered = calloc(1, sizeof *discovered);

    if (discovered != NULL)
        atomic_init(&discovered->references, 1);
    return discovered;
}

struct discovered *discovered_clone(const struct discovered *discovered)
{
    struct discovered *copy = discovered_new();

    if (copy != NULL)
        cow_map_share(&discovered->names, &copy->names);
    return copy;
}

void discovered_unref(struct discovered *discovered)
{
    if (discovered == NULL || !cow_release(&discovered->references))
        return;
    cow_map_deinit(&discovered->names);
    free(discovered);
}

bool discovered_put(struct discovered *discovered, struct slice name, bool is_srv,
                    const struct discovered_address *addresses, size_t count)
{
    char text[DISCOVERED_KEY_SIZE];
    const struct slice key = discovered_key(text, name, is_srv);

    if (count == 0)
        return cow_map_remove(&discovered->names, key);
    struct entry *entry = malloc(sizeof *entry + count * sizeof *addresses + key.size);
    if (entry == NULL)
        return false;
    memcpy(entry->addresses, addresses, count * sizeof *addresses);
    entry->name = (struct discovered_name){entry->addresses, count};
    const char *key_copy = memcpy(entry->addresses + count, key.data, key.size);
    cow_item_init(&entry->item, slice_of(key_copy, key.size), entry_free);
    const bool is_stored = cow_map_put(&discovered->names, &entry->item);
    cow_item_unref(&entry->item);
    return is_stored;
}

const struct discovered_name *discovered_get(const struct discovered *discovered,
                                             struct slice name, bool is_srv)
{
    char text[DISCOVERED_KEY_SIZE];
    struct cow_item *item =
        discovered == NULL
            ? NULL
            : cow_map_get(&discovered->names, discovered_key(text, name, is_srv));

    return item == NULL ? NULL : &entry_of(item)->name;
}

bool discovered_items_equal(struct cow_item *a, struct cow_item *b)
{
    if (a == NULL || b == NULL || entry_of(a)->name.count != entry_of(b)->name.count)
        return false;
    for (size_t i = 0; i < entry_of(a)->name.count; i++) {
        const struct discovered_address *left = &entry_of(a)->addresses[i];
        const struct discovered_address *right = &entry_of(b)->addresses[i];
        if (strcmp(left->host, right->host) != 0 || left->port != right->port ||
            left->weight != right->weight || left->tier != right->tier)
            return false;
    }
    return true;
}

struct slice discovered_text(struct arena *arena, const struct discovered_address *address,
                             uint16_t port)
{
    bool is_ip6 = strchr(address->host, ':') != NULL;

    return arena_printf(arena, is_ip6 ? "[%s]:%u" : "%s:%u", address->host, (unsigned)port);
}
