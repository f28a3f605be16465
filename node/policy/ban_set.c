/* The thread that drops the last reference frees the set, a few hundred kilobytes at
 * most. */
#include "node/policy/ban_set.h"

#include <stdlib.h>

struct ban_set *ban_set_new(const struct ban_set *more, const struct cidr *clients,
                            size_t count)
{
    struct ban_set *banned = calloc(1, sizeof *banned);
    const size_t before = more == NULL ? 0 : more->count;

    if (banned == NULL)
        return NULL;
    atomic_init(&banned->references, 1);
    arena_init(&banned->arena, 0, 0);
    struct cidr *all = arena_alloc(&banned->arena, (before + count + 1) * sizeof *all);
    if (all != NULL && before > 0)
        memcpy(all, more->clients, before * sizeof *all);
    if (all != NULL && count > 0)
        memcpy(all + before, clients, count * sizeof *all);
    if (more != NULL && more->throttled != NULL)
        banned->throttled = ban_set_ref(more->throttled);
    banned->clients = all;
    banned->count = before + count;
    if (all != NULL)
        banned->set = cidr_set_build(&banned->arena, all, banned->count);
    if (banned->set != NULL)
        return banned;
    ban_set_unref(banned);
    return NULL;
}

struct ban_set *ban_set_ref(struct ban_set *banned)
{
    atomic_fetch_add_explicit(&banned->references, 1, memory_order_relaxed);
    return banned;
}

void ban_set_unref(struct ban_set *banned)
{
    if (banned == NULL ||
        atomic_fetch_sub_explicit(&banned->references, 1, memory_order_acq_rel) > 1)
        return;
    ban_set_unref(banned->throttled);
    arena_deinit(&banned->arena);
    free(banned);
}
