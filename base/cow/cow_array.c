/* A radix tree of four levels. Each node counts the items below it, which finds the n-th
 * item and the lowest free number without a scan. Empty nodes are kept, because their
 * numbers are the next to be reused. */
#include "base/cow/cow_array.h"

#include <stdlib.h>

#define LEVEL_BITS  6u
#define LEVEL_SLOTS (1u << LEVEL_BITS)
#define LEVELS      4u
#define TOP         (LEVELS - 1)

_Static_assert(COW_ARRAY_CAPACITY == UINT32_C(1) << LEVEL_BITS * LEVELS, "levels");

union slot {                     /* a reference, or NULL */
    struct cow_item *item;       /* at level 0 */
    struct cow_array_node *node; /* above it */
};

struct cow_array_node {
    atomic_uint references;
    uint32_t count;
    union slot slots[LEVEL_SLOTS];
};

static unsigned index_of(uint32_t number, unsigned level)
{
    return number >> (level * LEVEL_BITS) & (LEVEL_SLOTS - 1);
}

static union slot slot_of(const struct cow_array_node *node, unsigned index)
{
    return node == NULL ? (union slot){0} : node->slots[index];
}

static uint32_t count_in(union slot slot, unsigned level)
{
    if (level == 0)
        return slot.item != NULL;
    return slot.node == NULL ? 0 : slot.node->count;
}

static void node_unref(struct cow_array_node *node, unsigned level)
{
    if (node == NULL || !cow_release(&node->references))
        return;
    for (unsigned i = 0; i < LEVEL_SLOTS; i++) {
        if (level == 0)
            cow_item_unref(node->slots[i].item);
        else
            node_unref(node->slots[i].node, level - 1);
    }
    free(node);
}

void cow_array_share(const struct cow_array *array, struct cow_array *ret_copy)
{
    if (array->root != NULL)
        cow_retain(&array->root->references);
    *ret_copy = *array;
}

void cow_array_deinit(struct cow_array *array)
{
    node_unref(array->root, TOP);
    array->root = NULL;
}

uint32_t cow_array_count(const struct cow_array *array)
{
    return array->root == NULL ? 0 : array->root->count;
}

struct cow_item *cow_array_get(const struct cow_array *array, uint32_t number)
{
    const struct cow_array_node *node = number < COW_ARRAY_CAPACITY ? array->root : NULL;

    for (unsigned level = TOP; level > 0; level--)
        node = slot_of(node, index_of(number, level)).node;
    return slot_of(node, index_of(number, 0)).item;
}

struct cow_item *cow_array_nth(const struct cow_array *array, uint32_t position)
{
    union slot slot = {.node = array->root};

    if (position >= cow_array_count(array))
        return NULL;
    for (unsigned level = LEVELS; level-- > 0;) {
        const union slot *next = slot.node->slots;
        for (; position >= count_in(*next, level); next++)
            position -= count_in(*next, level);
        slot = *next;
    }
    return slot.item;
}

uint32_t cow_array_free_number(const struct cow_array *array)
{
    union slot slot = {.node = array->root};
    uint32_t number = 0;

    if (cow_array_count(array) == COW_ARRAY_CAPACITY)
        return COW_ARRAY_CAPACITY;
    for (unsigned level = LEVELS; level-- > 0 && slot.node != NULL;) {
        const uint32_t span = UINT32_C(1) << (level * LEVEL_BITS);
        const union slot *next = slot.node->slots;
        for (; count_in(*next, level) == span; next++)
            number += span;
        slot = *next;
    }
    return number;
}

/* Makes *place, which may be NULL, an unshared node with the same contents. */
static bool own(struct cow_array_node **place, unsigned level)
{
    struct cow_array_node *old = *place;

    if (old != NULL && !cow_is_shared(&old->references))
        return true;
    struct cow_array_node *node = malloc(sizeof *node);
    if (node == NULL)
        return false;
    atomic_init(&node->references, 1);
    node->count = old == NULL ? 0 : old->count;
    for (unsigned i = 0; i < LEVEL_SLOTS; i++) {
        node->slots[i] = slot_of(old, i);
        if (level == 0)
            cow_item_ref(node->slots[i].item);
        else if (node->slots[i].node != NULL)
            cow_retain(&node->slots[i].node->references);
    }
    node_unref(old, level);
    *place = node;
    return true;
}

static bool set(struct cow_array_node **place, unsigned level, uint32_t number,
                struct cow_item *item)
{
    if (!own(place, level))
        return false;
    union slot *slot = &(*place)->slots[index_of(number, level)];
    const uint32_t count_before = count_in(*slot, level);
    if (level == 0) {
        struct cow_item *old = slot->item;
        slot->item = cow_item_ref(item);
        cow_item_unref(old);
    } else if (!set(&slot->node, level - 1, number, item)) {
        return false;
    }
    (*place)->count = (*place)->count - count_before + count_in(*slot, level);
    return true;
}

bool cow_array_set(struct cow_array *array, uint32_t number, struct cow_item *item)
{
    return number < COW_ARRAY_CAPACITY &&
           (cow_array_get(array, number) == item || set(&array->root, TOP, number, item));
}

static bool diff(const struct cow_array_node *before, const struct cow_array_node *after,
                 unsigned level, cow_diff_fn report, void *context)
{
    for (unsigned i = 0; before != after && i < LEVEL_SLOTS; i++) {
        const union slot old = slot_of(before, i), new = slot_of(after, i);
        if (level > 0 ? !diff(old.node, new.node, level - 1, report, context)
                      : old.item != new.item && !report(context, old.item, new.item))
            return false;
    }
    return true;
}

bool cow_array_diff(const struct cow_array *before, const struct cow_array *after,
                    cow_diff_fn report, void *context)
{
    return diff(before->root, after->root, TOP, report, context);
}
