/* Each type of part only says where its pointers to other parts are. Freeing and copying
 * are the same for all types. */
#include "node/runtime_config/router/router_part.h"

#include "node/runtime_config/router/radix.h"

#include <stdlib.h>

/* The address of the part's pointer with that number, or NULL after the last. */
static void *child_slot(void *part, size_t number)
{
    struct router *router = part;
    struct host_page *page = part;
    struct radix_node *node = part;
    struct candidate_list *list = part;
    struct route_index *index = part;

    switch (((struct router_part *)part)->type) {
    case PART_ROUTER:
        if (number < 2)
            return number == 0 ? &router->exact : &router->wildcards;
        return number == 2 ? &router->any : NULL;
    case PART_HOST_PAGE:
        return number < HOST_PAGE_SLOTS ? &page->slots[number] : NULL;
    case PART_RADIX_NODE:
        if (number < node->child_count)
            return &radix_children(node)[number];
        number -= node->child_count;
        return !node->has_only && number < 2 ? &node->values[number] : NULL;
    case PART_LIST:
        return list->is_branch && number < list->count ? &list->items[number].child : NULL;
    default:
        if (number < INDEX_TREES)
            return &index->trees[number];
        number -= INDEX_TREES;
        return number == 0 ? &index->all : number == 1 ? &index->unkeyed : NULL;
    }
}

void *router_part_new(enum router_part_type type, size_t size_bytes)
{
    struct router_part *part = malloc(size_bytes);

    if (part == NULL)
        return NULL;
    memset(part + 1, 0, size_bytes - sizeof *part);
    atomic_init(&part->references, 1);
    part->type = type;
    part->size_bytes = (uint32_t)size_bytes;
    return part;
}

void *router_part_ref(const void *part)
{
    struct router_part *shared = (struct router_part *)(uintptr_t)part;

    if (shared != NULL)
        atomic_fetch_add_explicit(&shared->references, 1, memory_order_relaxed);
    return shared;
}

void router_part_unref(const void *part)
{
    struct router_part *shared = (struct router_part *)(uintptr_t)part;
    void **slot;

    if (shared == NULL || atomic_fetch_sub(&shared->references, 1) > 1)
        return;
    for (size_t i = 0; (slot = child_slot(shared, i)) != NULL; i++)
        if (*slot != NULL)
            router_part_unref(*slot);
    free(shared);
}

void router_part_ref_children(void *part)
{
    void **slot;

    for (size_t i = 0; (slot = child_slot(part, i)) != NULL; i++)
        router_part_ref(*slot);
}

void *router_part_unshare(void *part)
{
    struct router_part *old = part;

    if (atomic_load(&old->references) == 1)
        return part;
    struct router_part *copy = router_part_new(old->type, old->size_bytes);
    if (copy == NULL)
        return NULL;
    memcpy(copy + 1, old + 1, old->size_bytes - sizeof *old);
    router_part_ref_children(copy);
    router_part_unref(old);
    return copy;
}

void *router_part_copy_to(struct arena *arena, const void *part)
{
    const struct router_part *old = part;
    void *copy = arena_alloc(arena, old->size_bytes);
    void **slot;

    if (copy == NULL)
        return NULL;
    memcpy(copy, old, old->size_bytes);
    for (size_t i = 0; (slot = child_slot(copy, i)) != NULL; i++)
        if (*slot != NULL && (*slot = router_part_copy_to(arena, *slot)) == NULL)
            return NULL;
    return copy;
}
