/* A node is one allocation with its label and the pointers to its children, so a node that
 * gains or loses a child is replaced. A change costs at most one node of 256 children for
 * each byte of the key. */
#include "node/runtime_config/router/radix.h"

#include <stdlib.h>

/* A node with the values of `source` (NULL: none), which it takes. The caller fills in the
 * label and the children. */
static struct radix_node *node_new(const struct radix_node *source, size_t label_size,
                                   size_t child_count)
{
    struct radix_node *node = router_part_new(
        PART_RADIX_NODE, sizeof *node + radix_children_offset(label_size, child_count) +
                             child_count * sizeof(void *));

    if (node == NULL)
        return NULL;
    node->label_size = (uint32_t)label_size;
    node->child_count = (uint16_t)child_count;
    if (source != NULL) {
        node->has_only = source->has_only;
        memcpy(&node->only, &source->only, sizeof node->only);
    }
    return node;
}

static void copy_children(struct radix_node *to, size_t to_at,
                          const struct radix_node *from, size_t from_at, size_t count)
{
    memcpy(to->text + to->label_size + to_at, from->text + from->label_size + from_at,
           count);
    memcpy(radix_children(to) + to_at, radix_children(from) + from_at,
           count * sizeof(void *));
}

/* The functions below get an unshared node, and move its references to its replacement. */

static bool split_label(struct radix_node **slot, size_t size)
{
    struct radix_node *old = *slot;
    struct radix_node *upper = node_new(NULL, size, 1);
    struct radix_node *lower = node_new(old, old->label_size - size - 1, old->child_count);

    if (upper == NULL || lower == NULL) {
        free(upper);
        free(lower);
        return false;
    }
    memcpy(upper->text, old->text, size + 1);
    radix_children(upper)[0] = lower;
    memcpy(lower->text, old->text + size + 1, lower->label_size);
    copy_children(lower, 0, old, 0, old->child_count);
    free(old);
    *slot = upper;
    return true;
}

static struct radix_node *leaf_new(struct slice label)
{
    struct radix_node *leaf = node_new(NULL, label.size, 0);

    if (leaf != NULL && label.size > 0)
        memcpy(leaf->text, label.data, label.size);
    return leaf;
}

static struct radix_node *add_leaf(struct radix_node **slot, struct slice rest)
{
    struct radix_node *old = *slot;
    struct radix_node *node = node_new(old, old->label_size, old->child_count + 1u);
    struct radix_node *leaf = leaf_new(slice_from(rest, 1));
    size_t at = 0;

    if (node == NULL || leaf == NULL) {
        free(node);
        free(leaf);
        return NULL;
    }
    while (at < old->child_count &&
           (unsigned char)old->text[old->label_size + at] < (unsigned char)rest.data[0])
        at++;
    memcpy(node->text, old->text, old->label_size);
    copy_children(node, 0, old, 0, at);
    copy_children(node, at + 1, old, at, old->child_count - at);
    node->text[node->label_size + at] = rest.data[0];
    radix_children(node)[at] = leaf;
    free(old);
    *slot = node;
    return leaf;
}

struct radix_node *radix_edit(struct radix_node **root, struct slice key)
{
    struct radix_node **slot = root;

    if (*root == NULL)
        return *root = leaf_new(key);
    for (;;) {
        struct radix_node *node = router_part_unshare(*slot);
        size_t common = 0;
        if (node == NULL)
            return NULL;
        *slot = node;
        while (common < node->label_size && common < key.size &&
               node->text[common] == key.data[common])
            common++;
        if (common < node->label_size && !split_label(slot, common))
            return NULL;
        node = *slot;
        if (common == key.size)
            return node;
        const size_t at = radix_child_position(node, key.data[common]);
        if (at >= node->child_count)
            return add_leaf(slot, slice_from(key, common));
        slot = &radix_children(node)[at];
        key = slice_from(key, common + 1);
    }
}

/* Works in place, so that it cannot fail. */
static void remove_child(struct radix_node *node, size_t at)
{
    struct radix_node **children = radix_children(node);
    char *bytes = node->text + node->label_size;
    const size_t after = node->child_count - at - 1;

    memmove(bytes + at, bytes + at + 1, after);
    memmove(children + at, children + at + 1, after * sizeof(void *));
    node->child_count--;
    memmove(radix_children(node), children, node->child_count * sizeof(void *));
}

/* Without memory the two nodes stay apart, which is still a valid tree. */
static void merge_with_child(struct radix_node **slot)
{
    struct radix_node *old = *slot;
    const struct radix_node *child = radix_children(old)[0];
    const size_t size = old->label_size + 1u;
    struct radix_node *node = node_new(child, size + child->label_size, child->child_count);

    if (node == NULL)
        return;
    memcpy(node->text, old->text, size);
    memcpy(node->text + size, child->text, child->label_size);
    copy_children(node, 0, child, 0, child->child_count);
    router_part_ref_children(node); /* the child may be shared */
    router_part_unref(old);
    *slot = node;
}

void radix_prune(struct radix_node **root, struct slice key)
{
    struct radix_node *node = *root;

    if (key.size > node->label_size) {
        const size_t at = radix_child_position(node, key.data[node->label_size]);
        radix_prune(&radix_children(node)[at], slice_from(key, node->label_size + 1u));
        if (radix_children(node)[at] == NULL)
            remove_child(node, at);
    }
    if (node->has_only || node->values[0] != NULL || node->values[1] != NULL ||
        node->count > 0)
        return;
    if (node->child_count == 1) {
        merge_with_child(root);
    } else if (node->child_count == 0) {
        router_part_unref(node);
        *root = NULL;
    }
}
