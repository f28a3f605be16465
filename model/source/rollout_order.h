/* The order of the items of a change that is applied in parts, for rollout.c. */
#ifndef GW_MODEL_SOURCE_ROLLOUT_ORDER_H
#define GW_MODEL_SOURCE_ROLLOUT_ORDER_H

#include "base/dependency_graph.h"
#include "model/catalog/change.h"

/* Passes the indexes of the items that change something to `take`, in groups that must not
 * be split. Indexes from `change->count` on are to be ignored. Returns GW_TOO_LARGE if too
 * many Routes overlap, or GW_NO_MEMORY. */
enum result rollout_order(const struct catalog *before, const struct change *change,
                          dependency_group_fn take, void *owner);

#endif
