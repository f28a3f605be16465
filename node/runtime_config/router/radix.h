/* A persistent radix tree with keys of bytes. The router has such trees of hosts, of paths
 * and of index keys. An empty tree is NULL. Any thread may read a tree. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_RADIX_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_RADIX_H

#include "node/runtime_config/router/router_part.h"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* Returns the node of `key`, which it creates if necessary, for the caller to write to.
 * *root is a reference that the caller owns. NULL: out of memory; the tree stays valid. */
struct radix_node *radix_edit(struct radix_node **root, struct slice key);
/* Follows a radix_edit() of the same key, and removes the node if it now holds nothing. */
void radix_prune(struct radix_node **root, struct slice key);

static inline size_t radix_children_offset(size_t label_size, size_t child_count)
{
    return (label_size + child_count + sizeof(void *) - 1) & ~(sizeof(void *) - 1);
}

static inline struct radix_node **radix_children(const struct radix_node *node)
{
    return (
        struct radix_node **)((uintptr_t)node->text +
                              radix_children_offset(node->label_size, node->child_count));
}

/* The position of the child for `byte`; child_count or more if there is none. It compares
 * many bytes at once, because a loop would cause a branch misprediction at every level. */
static inline size_t radix_child_position(const struct radix_node *node, char byte)
{
    const char *bytes = node->text + node->label_size;
    const unsigned count = node->child_count;

    if (count == 256) /* the children are sorted */
        return (unsigned char)byte;
#ifdef __SSE2__
    if (count <= 16) {
        /* This loads the 16 bytes that end with the last child's, all within the node. */
        const __m128i loaded = _mm_loadu_si128((const void *)(bytes + count - 16));
        const unsigned equal =
            (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(loaded, _mm_set1_epi8(byte)));
        return (unsigned)__builtin_ctz(equal >> (16 - count) | 1u << 31);
    }
#endif
    const char *found = memchr(bytes, byte, count);
    return found == NULL ? count : (size_t)(found - bytes);
}

static inline const struct radix_node *radix_child(const struct radix_node *node, char byte)
{
    const size_t at = radix_child_position(node, byte);

    return at < node->child_count ? radix_children(node)[at] : NULL;
}

/* Compares the first and the last `width` bytes, which may overlap. */
static inline bool radix_ends_equal(const char *a, const char *b, size_t size, size_t width)
{
    return memcmp(a, b, width) == 0 &&
           memcmp(a + size - width, b + size - width, width) == 0;
}

/* Most labels are short, and a call of memcmp() would cost more than the comparison. */
static inline bool radix_label_matches(const struct radix_node *node, const char *text,
                                       size_t text_size)
{
    const size_t size = node->label_size;
    const char *label = node->text;

    if (size == 0)
        return true;
    if (size > text_size)
        return false;
    if (size < 4)
        return text[0] == label[0] && text[size / 2] == label[size / 2] &&
               text[size - 1] == label[size - 1];
    if (size <= 8)
        return radix_ends_equal(text, label, size, 4);
    return size <= 16 ? radix_ends_equal(text, label, size, 8)
                      : memcmp(text, label, size) == 0;
}

/* Returns the node of `key`, which may hold nothing, or NULL. */
static inline const struct radix_node *radix_find(const struct radix_node *node,
                                                  struct slice key)
{
    for (size_t at = 0;
         node != NULL && radix_label_matches(node, key.data + at, key.size - at);) {
        at += node->label_size;
        if (at == key.size)
            return node;
        node = radix_child(node, key.data[at++]);
    }
    return NULL;
}

#endif
