/* Orders numbered nodes so that each comes no earlier than the nodes it needs. Nodes that
 * need each other, directly or not, form one group. One thread. */
#ifndef GW_BASE_DEPENDENCY_GRAPH_H
#define GW_BASE_DEPENDENCY_GRAPH_H

#include "base/buffer.h"

struct dependency_graph {
    uint32_t node_count;
    uint32_t *first_edges; /* per node: 1 + index into `edges`; 0: none */
    struct buffer edges;   /* `failed`: too many edges, or out of memory */
};

/* False: out of memory. Deinitialise it in either case. */
bool dependency_graph_init(struct dependency_graph *graph, uint32_t node_count,
                           size_t edges_max);
void dependency_graph_deinit(struct dependency_graph *graph);
/* `needed` must be in the group of `node` or in an earlier one. */
void dependency_graph_need(struct dependency_graph *graph, uint32_t node, uint32_t needed);
/* Puts both into one group. */
void dependency_graph_join(struct dependency_graph *graph, uint32_t a, uint32_t b);

typedef void (*dependency_group_fn)(void *owner, const uint32_t *nodes, size_t count);
/* Passes the groups of `roots` and of all that they need to `take`. The roots keep their
 * order unless an earlier one needs a later one. Consumes the edges. False: the graph has
 * failed, or out of memory. */
bool dependency_graph_sort(struct dependency_graph *graph, const uint32_t *roots,
                           size_t root_count, dependency_group_fn take, void *owner);

#endif
