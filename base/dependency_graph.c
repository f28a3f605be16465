/* Tarjan's algorithm for strongly connected components. It keeps its own call stack,
 * because a chain may be as long as the graph. */
#include "base/dependency_graph.h"

#include <stdlib.h>

#define DONE UINT32_MAX

struct edge {
    uint32_t needed, next;
};

struct search {
    struct dependency_graph *graph;
    uint32_t
        *numbers;     /* in the order of discovery, from 1; 0: not seen; DONE: in a group */
    uint32_t *lowest; /* the lowest number that the node reaches among the open ones */
    uint32_t *path, *open;
    uint32_t path_count, open_count, seen_count;
};

bool dependency_graph_init(struct dependency_graph *graph, uint32_t node_count,
                           size_t edges_max)
{
    graph->node_count = node_count;
    graph->first_edges = calloc((size_t)node_count + 1, sizeof *graph->first_edges);
    buffer_init(&graph->edges, edges_max * sizeof(struct edge));
    return graph->first_edges != NULL;
}

void dependency_graph_deinit(struct dependency_graph *graph)
{
    free(graph->first_edges);
    buffer_deinit(&graph->edges);
}

void dependency_graph_need(struct dependency_graph *graph, uint32_t node, uint32_t needed)
{
    const struct edge edge = {.needed = needed, .next = graph->first_edges[node]};

    if (node != needed && buffer_append(&graph->edges, &edge, sizeof edge))
        graph->first_edges[node] = (uint32_t)(graph->edges.size / sizeof edge);
}

void dependency_graph_join(struct dependency_graph *graph, uint32_t a, uint32_t b)
{
    dependency_graph_need(graph, a, b);
    dependency_graph_need(graph, b, a);
}

static void enter(struct search *search, uint32_t node)
{
    search->numbers[node] = search->lowest[node] = ++search->seen_count;
    search->path[search->path_count++] = search->open[search->open_count++] = node;
}

static void lower(struct search *search, uint32_t node, uint32_t number)
{
    if (number < search->lowest[node])
        search->lowest[node] = number;
}

static void follow_edge(struct search *search, uint32_t node)
{
    struct dependency_graph *graph = search->graph;
    struct edge edge;

    memcpy(&edge, graph->edges.data + (graph->first_edges[node] - 1) * sizeof edge,
           sizeof edge);
    graph->first_edges[node] = edge.next;
    if (search->numbers[edge.needed] == 0)
        enter(search, edge.needed);
    else
        lower(search, node, search->numbers[edge.needed]);
}

static void leave(struct search *search, dependency_group_fn take, void *owner)
{
    const uint32_t node = search->path[--search->path_count], end = search->open_count;

    if (search->lowest[node] != search->numbers[node]) {
        lower(search, search->path[search->path_count - 1], search->lowest[node]);
        return;
    }
    while (search->numbers[node] != DONE)
        search->numbers[search->open[--search->open_count]] = DONE;
    take(owner, &search->open[search->open_count], end - search->open_count);
}

bool dependency_graph_sort(struct dependency_graph *graph, const uint32_t *roots,
                           size_t root_count, dependency_group_fn take, void *owner)
{
    const size_t count = graph->node_count;
    uint32_t *memory = graph->edges.failed ? NULL : calloc(4 * count + 1, sizeof *memory);

    if (memory == NULL)
        return false;
    struct search search = {.graph = graph,
                            .numbers = memory,
                            .lowest = memory + count,
                            .path = memory + 2 * count,
                            .open = memory + 3 * count};
    for (size_t i = 0; i < root_count; i++) {
        if (search.numbers[roots[i]] == 0)
            enter(&search, roots[i]);
        while (search.path_count > 0) {
            const uint32_t node = search.path[search.path_count - 1];
            if (graph->first_edges[node] != 0)
                follow_edge(&search, node);
            else
                leave(&search, take, owner);
        }
    }
    free(memory);
    return true;
}
