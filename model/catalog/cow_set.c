/* The set is a B+ tree. A change copies the shared nodes on the path to its leaf: four of
 * them among 100,000 items. An inner node has no keys; a search reads the last item below
 * each child that it compares.
 *
 * Leaves are filled almost completely when items arrive in order, as they do from the
 * store. Otherwise a full node is split in two, so a leaf has space only for the items that
 * it holds, rounded up to LEAF_STEP. An empty node is freed, but neighbours are not merged,
 * so many deletions leave partly empty nodes. That costs only memory. */
#include "model/catalog/cow_set.h"

#include "base/cow/cow_item.h"
#include "model/catalog/resource.h"

#include <stdlib.h>

#define NODE_ITEMS 32
#define LEAF_STEP  4 /* a leaf grows by this many items */

struct item {
    uint64_t order; /* unused in an inner node */
    union {         /* a reference */
        const struct resource *resource;
        struct cow_set_node *child;
    };
};

struct cow_set_node {
    atomic_uint references;
    uint16_t count;   /* at least 1 */
    uint8_t capacity; /* NODE_ITEMS in an inner node */
    uint8_t height;   /* 0: a leaf */
    struct item items[];
};

struct key {
    uint64_t order;
    enum kind kind;
    struct slice name;
};

uint64_t cow_set_name_order(struct slice name)
{
    uint64_t order = 0;

    for (size_t i = 0; i < 8; i++)
        order = order << 8 | (i < name.size ? (uint8_t)name.data[i] : 0);
    return order;
}

/* ---- references ---- */

/* Returns an empty node with space for at least `count` items. */
static struct cow_set_node *node_new(unsigned height, unsigned count)
{
    const unsigned capacity =
        height > 0 ? NODE_ITEMS : (count + LEAF_STEP - 1) / LEAF_STEP * LEAF_STEP;
    struct cow_set_node *node = malloc(sizeof *node + capacity * sizeof node->items[0]);

    if (node == NULL)
        return NULL;
    atomic_init(&node->references, 1);
    node->count = 0;
    node->capacity = (uint8_t)capacity;
    node->height = (uint8_t)height;
    return node;
}

static void node_unref(struct cow_set_node *node)
{
    if (node == NULL || !cow_release(&node->references))
        return;
    for (unsigned i = 0; i < node->count; i++)
        if (node->height == 0)
            resource_unref(node->items[i].resource);
        else
            node_unref(node->items[i].child);
    free(node);
}

/* Replaces a shared node by a copy. Returns NULL, with nothing changed, if out of memory.
 */
static struct cow_set_node *own(struct cow_set_node **place)
{
    struct cow_set_node *old = *place;

    if (!cow_is_shared(&old->references))
        return old;
    struct cow_set_node *node = node_new(old->height, old->capacity);
    if (node == NULL)
        return NULL;
    node->count = old->count;
    memcpy(node->items, old->items, old->count * sizeof old->items[0]);
    for (unsigned i = 0; i < old->count; i++)
        if (old->height == 0)
            resource_ref(old->items[i].resource);
        else
            cow_retain(&old->items[i].child->references);
    *place = node;
    node_unref(old);
    return node;
}

void cow_set_init(struct cow_set *cow_set)
{
    *cow_set = (struct cow_set){0};
}

void cow_set_deinit(struct cow_set *cow_set)
{
    node_unref(cow_set->body);
    cow_set_init(cow_set);
}

void cow_set_share(const struct cow_set *cow_set, struct cow_set *ret_copy)
{
    if (cow_set->body != NULL)
        cow_retain(&cow_set->body->references);
    *ret_copy = *cow_set;
}

size_t cow_set_count(const struct cow_set *cow_set)
{
    return cow_set->count;
}

/* ---- finding ---- */

static int compare(const struct item *item, const struct key *key)
{
    if (item->order != key->order)
        return item->order < key->order ? -1 : 1;
    if (item->resource->kind != key->kind)
        return item->resource->kind < key->kind ? -1 : 1;
    return slice_compare(item->resource->name, key->name);
}

/* Compares the last item at or below position `at`. */
static int compare_at(const struct cow_set_node *node, unsigned at, const struct key *key)
{
    while (node->height > 0) {
        node = node->items[at].child;
        at = node->count - 1u;
    }
    return compare(&node->items[at], key);
}

/* The first position that is not below `key`. If there is none, a leaf gives its end and an
 * inner node its last child. */
static unsigned find_in(const struct cow_set_node *node, const struct key *key)
{
    unsigned low = 0, high = node->count - (node->height > 0 ? 1u : 0u);

    while (low < high) {
        const unsigned middle = (low + high) / 2;
        if (compare_at(node, middle, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static const struct item *here(const struct cow_set_cursor *cursor)
{
    const struct cow_set_node *leaf = cursor->nodes[0];

    return leaf == NULL || cursor->at[0] == leaf->count ? NULL
                                                        : &leaf->items[cursor->at[0]];
}

/* Returns a cursor at the item with `key`, or where it would be inserted. */
static struct cow_set_cursor find(const struct cow_set *cow_set, const struct key *key)
{
    struct cow_set_cursor cursor = {0};

    for (const struct cow_set_node *node = cow_set->body; node != NULL;) {
        const unsigned at = find_in(node, key);
        cursor.nodes[node->height] = node;
        cursor.at[node->height] = (uint8_t)at;
        node = node->height == 0 ? NULL : node->items[at].child;
    }
    return cursor;
}

static bool is_at(const struct cow_set_cursor *cursor, const struct key *key)
{
    return here(cursor) != NULL && compare(here(cursor), key) == 0;
}

const struct resource *cow_set_get(const struct cow_set *cow_set, uint64_t order,
                                   enum kind kind, struct slice name)
{
    const struct key key = {order, kind, name};
    const struct cow_set_cursor cursor = find(cow_set, &key);

    return is_at(&cursor, &key) ? here(&cursor)->resource : NULL;
}

/* ---- changing ---- */

static void insert_item(struct cow_set_node *node, unsigned at, struct item item)
{
    memmove(&node->items[at + 1], &node->items[at], (node->count - at) * sizeof item);
    node->items[at] = item;
    node->count++;
}

/* Unshares the nodes on the cursor's path, and returns them by height. */
static bool own_path(struct cow_set *cow_set, const struct cow_set_cursor *cursor,
                     struct cow_set_node *ret_path[COW_SET_LEVELS])
{
    for (struct cow_set_node **place = &cow_set->body;;) {
        struct cow_set_node *node = own(place);
        if (node == NULL)
            return false;
        ret_path[node->height] = node;
        if (node->height == 0)
            return true;
        place = &node->items[cursor->at[node->height]].child;
    }
}

/* Moves the leaf of the unshared `path` to a node for `count` items. False: out of memory.
 */
static bool resize_leaf(struct cow_set *cow_set, const struct cow_set_cursor *cursor,
                        struct cow_set_node *path[COW_SET_LEVELS], unsigned count)
{
    struct cow_set_node *old = path[0], *leaf = node_new(0, count);

    if (leaf == NULL)
        return false;
    leaf->count = old->count;
    memcpy(leaf->items, old->items, old->count * sizeof old->items[0]);
    if (cow_set->body == old)
        cow_set->body = leaf;
    else
        path[1]->items[cursor->at[1]].child = leaf;
    path[0] = leaf;
    free(old);
    return true;
}

/* Splits the highest of the full nodes that end the unshared `path`. Its parent has space.
 */
static bool split(struct cow_set *cow_set, const struct cow_set_cursor *cursor,
                  struct cow_set_node *path[COW_SET_LEVELS])
{
    const unsigned top = cow_set->body->height;
    unsigned height = 0;

    while (height < top && path[height + 1]->count == NODE_ITEMS)
        height++;
    if (height + 1 == COW_SET_LEVELS)
        return false;
    const bool is_append = height == 0 && cursor->at[0] == NODE_ITEMS;
    const unsigned moved = is_append ? 1 : NODE_ITEMS / 2;
    struct cow_set_node *left = path[height], *right = node_new(height, moved);
    struct cow_set_node *parent =
        height == top ? node_new(height + 1, 2) : path[height + 1];
    if (right == NULL || parent == NULL) {
        free(right);
        if (height == top)
            free(parent);
        return false;
    }
    if (height == top) {
        insert_item(parent, 0, (struct item){.child = left});
        cow_set->body = parent;
    }
    right->count = (uint16_t)moved;
    left->count = (uint16_t)(NODE_ITEMS - right->count);
    memcpy(right->items, &left->items[left->count], right->count * sizeof right->items[0]);
    insert_item(parent, cursor->at[height + 1] + 1u, (struct item){.child = right});
    path[height + 1] = parent;
    return height > 0 || is_append || resize_leaf(cow_set, cursor, path, left->count);
}

bool cow_set_put(struct cow_set *cow_set, uint64_t order, const struct resource *resource)
{
    const struct key key = {order, resource->kind, resource->name};
    struct cow_set_node *path[COW_SET_LEVELS];

    if (cow_set->body == NULL && (cow_set->body = node_new(0, 1)) == NULL)
        return false;
    for (;;) {
        const struct cow_set_cursor cursor = find(cow_set, &key);
        const bool is_found = is_at(&cursor, &key);
        if (!own_path(cow_set, &cursor, path))
            return false;
        if (is_found) {
            const struct resource *old = path[0]->items[cursor.at[0]].resource;
            path[0]->items[cursor.at[0]].resource = resource_ref(resource);
            resource_unref(old);
            return true;
        }
        if (path[0]->count < NODE_ITEMS) {
            if (path[0]->count == path[0]->capacity &&
                !resize_leaf(cow_set, &cursor, path, path[0]->count + 1u))
                return false;
            insert_item(path[0], cursor.at[0],
                        (struct item){.order = order, .resource = resource_ref(resource)});
            cow_set->count++;
            return true;
        }
        if (!split(cow_set, &cursor, path))
            return false;
    }
}

bool cow_set_remove(struct cow_set *cow_set, uint64_t order, enum kind kind,
                    struct slice name, bool *ret_found)
{
    const struct key key = {order, kind, name};
    const struct cow_set_cursor cursor = find(cow_set, &key);
    struct cow_set_node *path[COW_SET_LEVELS];

    *ret_found = is_at(&cursor, &key);
    if (!*ret_found)
        return true;
    if (!own_path(cow_set, &cursor, path))
        return false;
    resource_unref(path[0]->items[cursor.at[0]].resource);
    cow_set->count--;
    const unsigned top = cow_set->body->height;
    for (unsigned height = 0; height <= top; height++) {
        struct cow_set_node *node = path[height];
        struct item *item = &node->items[cursor.at[height]];
        node->count--;
        memmove(item, item + 1, (size_t)(node->count - cursor.at[height]) * sizeof *item);
        if (node->count > 0)
            return true;
        free(node);
    }
    cow_set->body = NULL;
    return true;
}

/* ---- walking ---- */

/* Moves to the first item below the position at `height`. */
static void descend(struct cow_set_cursor *cursor, unsigned height)
{
    for (; height > 0; height--) {
        cursor->nodes[height - 1] = cursor->nodes[height]->items[cursor->at[height]].child;
        cursor->at[height - 1] = 0;
    }
}

/* Moves past everything in the cursor's node at `height`. */
static void leave_node(struct cow_set_cursor *cursor, unsigned height)
{
    while (++height < COW_SET_LEVELS && cursor->nodes[height] != NULL)
        if (++cursor->at[height] < cursor->nodes[height]->count) {
            descend(cursor, height);
            return;
        }
    cursor->nodes[0] = NULL;
}

struct cow_set_cursor cow_set_first(const struct cow_set *cow_set)
{
    struct cow_set_cursor cursor = {0};

    if (cow_set->body != NULL) {
        cursor.nodes[cow_set->body->height] = cow_set->body;
        descend(&cursor, cow_set->body->height);
    }
    return cursor;
}

struct cow_set_cursor cow_set_seek(const struct cow_set *cow_set, uint64_t order)
{
    return find(cow_set, &(struct key){order, (enum kind)0, {"", 0}});
}

static const struct resource *go_on(struct cow_set_cursor *cursor, const struct item *item)
{
    if (++cursor->at[0] == cursor->nodes[0]->count)
        leave_node(cursor, 0);
    return item->resource;
}

const struct resource *cow_set_next(struct cow_set_cursor *cursor)
{
    return cow_set_next_until(cursor, UINT64_MAX);
}

const struct resource *cow_set_next_of(struct cow_set_cursor *cursor, uint64_t order)
{
    const struct item *item = here(cursor);

    return item == NULL || item->order != order ? NULL : go_on(cursor, item);
}

const struct resource *cow_set_next_until(struct cow_set_cursor *cursor, uint64_t last)
{
    const struct item *item = here(cursor);

    return item == NULL || item->order > last ? NULL : go_on(cursor, item);
}

bool cow_set_peek(const struct cow_set_cursor *cursor, uint64_t *ret_order)
{
    const struct item *item = here(cursor);

    if (item != NULL)
        *ret_order = item->order;
    return item != NULL;
}

/* If both cursors are in the same place of a shared node, moves them past the largest such
 * node. */
static bool skip_shared(struct cow_set_cursor *a, struct cow_set_cursor *b)
{
    unsigned levels = 0;

    while (levels < COW_SET_LEVELS && a->nodes[levels] != NULL &&
           a->nodes[levels] == b->nodes[levels] && a->at[levels] == b->at[levels])
        levels++;
    if (levels == 0)
        return false;
    leave_node(a, levels - 1);
    leave_node(b, levels - 1);
    return true;
}

bool cow_set_diff(const struct cow_set *before, const struct cow_set *after,
                  cow_set_diff_fn report, void *context)
{
    struct cow_set_cursor old_at = cow_set_first(before), new_at = cow_set_first(after);

    for (;;) {
        if (skip_shared(&old_at, &new_at))
            continue;
        const struct item *old = here(&old_at), *new = here(&new_at);
        int order = old == NULL ? 1 : -1;
        if (old == NULL && new == NULL)
            return true;
        if (old != NULL && new != NULL)
            order = old->order == new->order && old->resource == new->resource
                        ? 0
                        : compare(old, &(struct key){new->order, new->resource->kind,
                                                     new->resource->name});
        const struct resource *removed = order <= 0 ? go_on(&old_at, old) : NULL;
        const struct resource *added = order >= 0 ? go_on(&new_at, new) : NULL;
        if (removed != added && !report(context, removed, added))
            return false;
    }
}
