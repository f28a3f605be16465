/* A hash array mapped trie (Bagwell, "Ideal Hash Trees", 2001). Each level uses five bits
 * of the key's hash, and a node stores only the slots that are in use. The map takes about
 * 16 bytes per item.
 *
 * The first twelve levels use a fast hash, for which colliding keys can be constructed. The
 * next twelve use a keyed hash, which separates such keys. */
#include "base/cow/cow_map.h"

#include "base/hash.h"

#include <stdlib.h>

#define LEVEL_BITS      5u
#define LEVEL_SLOTS     (1u << LEVEL_BITS)
#define LEVELS_PER_HASH 12u
#define LEVELS_MAX      (2 * LEVELS_PER_HASH)

struct cow_map_node {
    atomic_uint references;
    uint32_t used;     /* a bit for each slot that is in use */
    uint32_t branches; /* those of them that hold a node instead of an item */
    void *slots[];     /* references, in the order of the bits */
};

/* What a slot holds. At most one of the two is set. */
struct content {
    struct cow_item *item;
    struct cow_map_node *node;
};

/* A key on its way down. */
struct descent {
    struct slice key;
    uint64_t hash;
    unsigned level;
};

static struct descent descent_at(struct slice key, unsigned level)
{
    return (struct descent){
        key, level < LEVELS_PER_HASH ? hash_stable(key) : hash_keyed(key), level};
}

static struct descent descend(struct descent at)
{
    return ++at.level == LEVELS_PER_HASH ? descent_at(at.key, at.level) : at;
}

static uint32_t bit_of(struct descent at)
{
    return 1u << (at.hash >> (at.level % LEVELS_PER_HASH * LEVEL_BITS) & (LEVEL_SLOTS - 1));
}

static unsigned slot_count(const struct cow_map_node *node)
{
    return node == NULL ? 0 : (unsigned)__builtin_popcount(node->used);
}

static unsigned index_of(const struct cow_map_node *node, uint32_t bit)
{
    return (unsigned)__builtin_popcount(node->used & (bit - 1));
}

static struct content content_of(const struct cow_map_node *node, uint32_t bit)
{
    if (node == NULL || (node->used & bit) == 0)
        return (struct content){0};
    void *slot = node->slots[index_of(node, bit)];
    return (node->branches & bit) != 0 ? (struct content){.node = slot}
                                       : (struct content){.item = slot};
}

static uint32_t lowest_bit(uint32_t bits)
{
    return bits & (~bits + 1);
}

static void node_unref(struct cow_map_node *node)
{
    if (node == NULL || !cow_release(&node->references))
        return;
    for (uint32_t rest = node->used; rest != 0; rest &= rest - 1) {
        const struct content content = content_of(node, lowest_bit(rest));
        cow_item_unref(content.item);
        node_unref(content.node);
    }
    free(node);
}

void cow_map_share(const struct cow_map *map, struct cow_map *ret_copy)
{
    if (map->root != NULL)
        cow_retain(&map->root->references);
    *ret_copy = *map;
}

void cow_map_deinit(struct cow_map *map)
{
    node_unref(map->root);
    *map = (struct cow_map){0};
}

struct cow_item *cow_map_get(const struct cow_map *map, struct slice key)
{
    struct content content = {.node = map->root};

    for (struct descent at = descent_at(key, 0); content.node != NULL; at = descend(at))
        content = content_of(content.node, bit_of(at));
    return content.item != NULL && slice_equal(content.item->key, key) ? content.item
                                                                       : NULL;
}

/* ---- changing ---- */

/* Returns an unshared node with the contents of `old`, which may be NULL, and with space
 * for `extra` more slots. It takes the reference of `old`, unless it returns NULL. */
static struct cow_map_node *own(struct cow_map_node *old, unsigned extra)
{
    const size_t size = sizeof *old + (slot_count(old) + extra) * sizeof(void *);

    if (old != NULL && !cow_is_shared(&old->references))
        return extra == 0 ? old : realloc(old, size);
    struct cow_map_node *node = malloc(size);
    if (node == NULL)
        return NULL;
    atomic_init(&node->references, 1);
    node->used = old == NULL ? 0 : old->used;
    node->branches = old == NULL ? 0 : old->branches;
    unsigned index = 0;
    for (uint32_t rest = node->used; rest != 0; rest &= rest - 1, index++) {
        const struct content content = content_of(old, lowest_bit(rest));
        if (content.node != NULL)
            cow_retain(&content.node->references);
        cow_item_ref(content.item);
        node->slots[index] = old->slots[index];
    }
    node_unref(old);
    return node;
}

/* Moves the item in a slot into a new node of the next level. */
static bool push_down(struct cow_map_node *node, uint32_t bit, unsigned level)
{
    void **slot = &node->slots[index_of(node, bit)];
    struct cow_item *item = *slot;
    struct cow_map_node *child = level + 1 < LEVELS_MAX ? own(NULL, 1) : NULL;

    if (child == NULL)
        return false;
    child->used = bit_of(descent_at(item->key, level + 1));
    child->slots[0] = item;
    *slot = child;
    node->branches |= bit;
    return true;
}

static bool put(struct cow_map_node **place, struct descent at, struct cow_item *item,
                size_t *count)
{
    const uint32_t bit = bit_of(at);
    const struct content old = content_of(*place, bit);
    const bool is_free = old.item == NULL && old.node == NULL;
    struct cow_map_node *node = own(*place, is_free);

    if (node == NULL)
        return false;
    *place = node;
    const unsigned index = index_of(node, bit);
    if (is_free) {
        memmove(&node->slots[index + 1], &node->slots[index],
                (slot_count(node) - index) * sizeof(void *));
        node->used |= bit;
        ++*count;
    }
    if (is_free || (old.item != NULL && slice_equal(old.item->key, at.key))) {
        node->slots[index] = cow_item_ref(item);
        cow_item_unref(old.item);
        return true;
    }
    if (old.item != NULL && !push_down(node, bit, at.level))
        return false;
    struct cow_map_node *child = node->slots[index];
    const bool is_put = put(&child, descend(at), item, count);
    node->slots[index] = child;
    return is_put;
}

bool cow_map_put(struct cow_map *map, struct cow_item *item)
{
    return put(&map->root, descent_at(item->key, 0), item, &map->count);
}

/* The key exists. Passes the reference of its item to the caller. */
static struct cow_item *take(struct cow_map_node **place, struct descent at)
{
    struct cow_map_node *node = own(*place, 0);

    if (node == NULL)
        return NULL;
    *place = node;
    const uint32_t bit = bit_of(at);
    const unsigned index = index_of(node, bit);
    struct content content = content_of(node, bit);
    if (content.node != NULL) {
        content.item = take(&content.node, descend(at));
        node->slots[index] = content.node;
        if (slot_count(content.node) > 0)
            return content.item;
        node_unref(content.node);
    }
    node->used &= ~bit;
    node->branches &= ~bit;
    memmove(&node->slots[index], &node->slots[index + 1],
            (slot_count(node) - index) * sizeof(void *));
    return content.item;
}

bool cow_map_remove(struct cow_map *map, struct slice key)
{
    if (cow_map_get(map, key) == NULL)
        return true;
    struct cow_item *item = take(&map->root, descent_at(key, 0));
    if (item == NULL)
        return false;
    map->count--;
    cow_item_unref(item);
    return true;
}

/* ---- walking ---- */

static bool each(const struct cow_map_node *node,
                 bool (*visit)(void *context, struct cow_item *item), void *context)
{
    for (uint32_t rest = node == NULL ? 0 : node->used; rest != 0; rest &= rest - 1) {
        const struct content content = content_of(node, lowest_bit(rest));
        if (!(content.item != NULL ? visit(context, content.item)
                                   : each(content.node, visit, context)))
            return false;
    }
    return true;
}

bool cow_map_each(const struct cow_map *map,
                  bool (*visit)(void *context, struct cow_item *item), void *context)
{
    return each(map->root, visit, context);
}

/* Treats an item as a node that holds only this item, to compare it with a node. */
static uint32_t bits_below(struct content content, unsigned level)
{
    if (content.item != NULL)
        return bit_of(descent_at(content.item->key, level));
    return content.node == NULL ? 0 : content.node->used;
}

static struct content content_below(struct content content, uint32_t bits, uint32_t bit)
{
    return content.item != NULL && bits == bit ? content : content_of(content.node, bit);
}

static bool diff(struct content before, struct content after, unsigned level,
                 cow_diff_fn report, void *context)
{
    if (before.node == after.node && before.item == after.item)
        return true;
    if (before.node == NULL && after.node == NULL) {
        if (before.item != NULL && after.item != NULL &&
            !slice_equal(before.item->key, after.item->key))
            return report(context, before.item, NULL) && report(context, NULL, after.item);
        return report(context, before.item, after.item);
    }
    const uint32_t before_bits = bits_below(before, level);
    const uint32_t after_bits = bits_below(after, level);
    for (uint32_t rest = before_bits | after_bits; rest != 0; rest &= rest - 1) {
        const uint32_t bit = lowest_bit(rest);
        if (!diff(content_below(before, before_bits, bit),
                  content_below(after, after_bits, bit), level + 1, report, context))
            return false;
    }
    return true;
}

bool cow_map_diff(const struct cow_map *before, const struct cow_map *after,
                  cow_diff_fn report, void *context)
{
    return diff((struct content){.node = before->root},
                (struct content){.node = after->root}, 0, report, context);
}
