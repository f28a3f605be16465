/* A hash table in an arena. Its key is the record type followed by the name. */
#include "node/runtime_config/discovered.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_SIZE 264

static struct slice key_of(char *out, struct slice name, bool is_srv)
{
    int size = snprintf(out, KEY_SIZE, "%s %.*s", is_srv ? "srv" : "a", SLICE_ARG(name));

    return slice_of(out, size >= KEY_SIZE ? KEY_SIZE - 1 : (size_t)size);
}

struct discovered *discovered_new(void)
{
    struct discovered *discovered = calloc(1, sizeof *discovered);

    if (discovered == NULL)
        return NULL;
    atomic_init(&discovered->references, 1);
    arena_init(&discovered->arena, 0, 0);
    table_init(&discovered->names);
    return discovered;
}

void discovered_unref(struct discovered *discovered)
{
    if (discovered == NULL ||
        atomic_fetch_sub_explicit(&discovered->references, 1, memory_order_acq_rel) != 1)
        return;
    table_deinit(&discovered->names);
    arena_deinit(&discovered->arena);
    free(discovered);
}

bool discovered_put(struct discovered *discovered, struct slice name, bool is_srv,
                    const struct discovered_address *addresses, size_t count)
{
    char text[KEY_SIZE];
    struct slice key = arena_copy(&discovered->arena, key_of(text, name, is_srv));
    struct discovered_name *entry = arena_alloc(&discovered->arena, sizeof *entry);
    struct discovered_address *copy =
        arena_alloc(&discovered->arena, (count + 1) * sizeof *copy);

    if (key.data == NULL || entry == NULL || copy == NULL)
        return false;
    if (count > 0)
        memcpy(copy, addresses, count * sizeof *copy);
    *entry = (struct discovered_name){copy, count};
    return table_put(&discovered->names, key, entry);
}

const struct discovered_name *discovered_get(const struct discovered *discovered,
                                             struct slice name, bool is_srv)
{
    char text[KEY_SIZE];

    return discovered == NULL ? NULL
                              : table_get(&discovered->names, key_of(text, name, is_srv));
}

struct slice discovered_text(struct arena *arena, const struct discovered_address *address,
                             uint16_t port)
{
    bool is_ip6 = strchr(address->host, ':') != NULL;

    return arena_printf(arena, is_ip6 ? "[%s]:%u" : "%s:%u", address->host, (unsigned)port);
}
