/* A B+ tree whose nodes have their exact size. A change replaces the nodes from a leaf to
 * the root. A full node is split and an empty one is dropped. Nodes are not merged, so the
 * depth is logarithmic in the number of additions. */
#include "node/runtime_config/router/candidate_list.h"

#define ITEMS_MAX 32u

int candidate_rank_compare(const struct candidate *a, const struct candidate *b)
{
    if (a->priority != b->priority)
        return a->priority > b->priority ? -1 : 1;
    if (a->route->has_methods != b->route->has_methods)
        return a->route->has_methods ? -1 : 1;
    const uint32_t a_count = a->route->details->conditions.header_count +
                             a->route->details->conditions.query_count;
    const uint32_t b_count = b->route->details->conditions.header_count +
                             b->route->details->conditions.query_count;
    return (a_count < b_count) - (a_count > b_count);
}

int candidate_compare(const struct candidate *a, const struct candidate *b)
{
    int order = candidate_rank_compare(a, b);

    if (order != 0)
        return order;
    /* Ties of regexes depend on the request, so the search decides them. */
    if (a->path_type != ROUTE_PATH_REGEX && a->is_respelled != b->is_respelled)
        return a->is_respelled ? 1 : -1;
    if (a->route->is_for_head != b->route->is_for_head)
        return a->route->is_for_head ? -1 : 1;
    order = slice_compare(a->route->name, b->route->name); /* a tie is refused at apply */
    if (order != 0)
        return order;
    if (a->route != b->route)
        return (uintptr_t)a->route < (uintptr_t)b->route ? -1 : 1;
    return a->is_respelled - b->is_respelled;
}

/* The position of the first item that does not precede `wanted`. */
static uint32_t position_of(const struct candidate_list *node,
                            const struct candidate *wanted)
{
    uint32_t low = 0, high = node->count;

    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (candidate_compare(&node->items[middle], wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool candidate_list_has(const struct candidate_list *list, const struct candidate *wanted)
{
    while (list != NULL) {
        const uint32_t at = position_of(list, wanted);
        if (at == list->count)
            return false;
        if (!list->is_branch)
            return candidate_compare(&list->items[at], wanted) == 0;
        list = list->items[at].child;
    }
    return false;
}

const struct candidate_list *candidate_list_next_leaf(const struct candidate_list *list,
                                                      const struct candidate *last)
{
    if (last != NULL) {
        const struct candidate_list *next = NULL;
        while (list->is_branch) {
            const uint32_t at = position_of(list, last);
            if (at + 1 < list->count)
                next = list->items[at + 1].child;
            list = list->items[at].child;
        }
        list = next;
    }
    while (list != NULL && list->is_branch)
        list = list->items[0].child;
    return list;
}

/* The up to two nodes that replace one, as items of a branch. It owns them. */
struct replacement {
    struct candidate items[2];
    uint32_t count;
};

static void replacement_deinit(struct replacement *replacement)
{
    while (replacement->count > 0)
        router_part_unref(replacement->items[--replacement->count].child);
}

static bool append_node(struct replacement *replacement, const struct candidate *items,
                        uint32_t count, bool is_branch)
{
    if (count == 0)
        return true;
    struct candidate_list *node =
        router_part_new(PART_LIST, sizeof *node + count * sizeof *items);
    if (node == NULL)
        return false;
    node->count = count;
    node->is_branch = is_branch;
    memcpy(node->items, items, count * sizeof *items);
    router_part_ref_children(node);
    replacement->items[replacement->count] = items[count - 1];
    replacement->items[replacement->count++].child = node;
    return true;
}

static bool change_node(const struct candidate_list *node,
                        const struct candidate *candidate, bool is_added,
                        struct replacement *replacement)
{
    struct candidate items[ITEMS_MAX + 1];
    struct replacement below = {.count = 0};
    const struct candidate *inserted = candidate;
    uint32_t at = position_of(node, candidate), inserted_count = is_added;

    if (node->is_branch) {
        at -= at == node->count;
        if (!change_node(node->items[at].child, candidate, is_added, &below)) {
            replacement_deinit(&below);
            return false;
        }
        inserted = below.items;
        inserted_count = below.count;
    }
    const uint32_t rest = at + (node->is_branch || !is_added);
    const uint32_t count = at + inserted_count + node->count - rest;
    memcpy(items, node->items, at * sizeof *items);
    memcpy(items + at, inserted, inserted_count * sizeof *items);
    memcpy(items + at + inserted_count, node->items + rest,
           (node->count - rest) * sizeof *items);
    const uint32_t first = count > ITEMS_MAX ? count / 2 : count;
    const bool is_done =
        append_node(replacement, items, first, node->is_branch) &&
        append_node(replacement, items + first, count - first, node->is_branch);
    replacement_deinit(&below);
    return is_done;
}

bool candidate_list_change(struct candidate_list **list, const struct candidate *candidate,
                           bool is_added)
{
    struct replacement top = {.count = 0}, above = {.count = 0};
    const bool is_done = (*list == NULL ? append_node(&top, candidate, 1, false)
                                        : change_node(*list, candidate, is_added, &top)) &&
                         (top.count < 2 || append_node(&above, top.items, 2, true));

    if (is_done) {
        const struct candidate_list *root = above.count > 0 ? above.items[0].child
                                            : top.count > 0 ? top.items[0].child
                                                            : NULL;
        while (root != NULL && root->is_branch && root->count == 1)
            root = root->items[0].child;
        router_part_unref(*list);
        *list = router_part_ref(root);
    }
    replacement_deinit(&top);
    replacement_deinit(&above);
    return is_done;
}
