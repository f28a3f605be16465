/* An index of routes that the trees of hosts and paths do not tell apart. It selects the
 * routes that a request may match, by the literals of their path regexes and by their exact
 * header and query values. The search still checks each selected route. Any thread may read
 * an index. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTE_INDEX_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTE_INDEX_H

#include "node/runtime_config/router/candidate_list.h"

#define ROUTE_CURSOR_LISTS 32u

/* A position in several lists, which it merges in the order of precedence. */
struct route_cursor {
    uint32_t count;
    struct list_position {
        const struct candidate_list *list;
        const struct candidate *at, *end; /* within a leaf */
    } positions[ROUTE_CURSOR_LISTS];
};

/* Adds a candidate that the index lacks, or removes one that it has. The caller has the
 * only reference. False: out of memory, and the index can only be released. */
bool route_index_change(struct route_index *index, const struct candidate *candidate,
                        bool is_added);

void route_index_select(const struct route_index *index, const struct route_query *query,
                        struct route_cursor *ret_cursor);
/* Starts a cursor over one list, which may be NULL. */
void route_cursor_init(struct route_cursor *cursor, const struct candidate_list *list);
/* Returns NULL at the end. */
const struct candidate *route_cursor_next(struct route_cursor *cursor);

#endif
