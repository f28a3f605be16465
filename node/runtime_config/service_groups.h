/* Sets of Services that depend on the same input, such as a DNS name. The groups are the
 * items of a cow_map, under the key of that input. Only the compiling thread changes them.
 */
#ifndef GW_NODE_RUNTIME_CONFIG_SERVICE_GROUPS_H
#define GW_NODE_RUNTIME_CONFIG_SERVICE_GROUPS_H

#include "base/cow/cow_map.h"

/* Adds a reference to `member`, whose key is the Service's name. False: out of memory. */
bool service_groups_add(struct cow_map *groups, struct slice key, struct cow_item *member);
/* The Service need not be a member. False: out of memory. */
bool service_groups_remove(struct cow_map *groups, struct slice key, struct slice name);
/* The members, borrowed until the group changes. Never NULL. */
const struct cow_map *service_groups_get(const struct cow_map *groups, struct slice key);

#endif
