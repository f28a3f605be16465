/* A persistent list of candidates in the order of precedence. An empty list is NULL. Any
 * thread may read a list. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_CANDIDATE_LIST_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_CANDIDATE_LIST_H

#include "node/runtime_config/router/router_part.h"

/* Orders two routes of one path by priority, methods and the number of conditions.
 * Negative: `a` goes first. */
int candidate_rank_compare(const struct candidate *a, const struct candidate *b);
/* The whole order. 0 only for the same candidate. */
int candidate_compare(const struct candidate *a, const struct candidate *b);

bool candidate_list_has(const struct candidate_list *list, const struct candidate *wanted);
/* Adds a candidate that the list lacks, or removes one that it has. *list is a reference
 * that the caller owns. False: out of memory, and nothing has changed. */
bool candidate_list_change(struct candidate_list **list, const struct candidate *candidate,
                           bool is_added);
/* The leaf after the one that ends with `last`, or the first leaf if `last` is NULL.
 * Returns NULL at the end. */
const struct candidate_list *candidate_list_next_leaf(const struct candidate_list *list,
                                                      const struct candidate *last);

#endif
