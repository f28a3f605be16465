/* A group is immutable. A change replaces it with one that shares most of its members. */
#include "node/runtime_config/service_groups.h"

#include "base/list.h"

#include <stdlib.h>
#include <string.h>

struct group {
    struct cow_item item;
    struct cow_map members;
    char key[];
};

static void group_free(struct cow_item *item)
{
    struct group *group = container_of(item, struct group, item);

    cow_map_deinit(&group->members);
    free(group);
}

const struct cow_map *service_groups_get(const struct cow_map *groups, struct slice key)
{
    static const struct cow_map none = {0};
    struct cow_item *item = cow_map_get(groups, key);

    return item == NULL ? &none : &container_of(item, struct group, item)->members;
}

/* `member` NULL removes `name`. */
static bool change(struct cow_map *groups, struct slice key, struct slice name,
                   struct cow_item *member)
{
    struct group *group = malloc(sizeof *group + key.size);

    if (group == NULL)
        return false;
    memcpy(group->key, key.data, key.size);
    cow_item_init(&group->item, slice_of(group->key, key.size), group_free);
    cow_map_share(service_groups_get(groups, key), &group->members);
    const bool is_done = (member == NULL ? cow_map_remove(&group->members, name)
                                         : cow_map_put(&group->members, member)) &&
                         (group->members.count == 0 ? cow_map_remove(groups, key)
                                                    : cow_map_put(groups, &group->item));
    cow_item_unref(&group->item);
    return is_done;
}

bool service_groups_add(struct cow_map *groups, struct slice key, struct cow_item *member)
{
    return change(groups, key, member->key, member);
}

bool service_groups_remove(struct cow_map *groups, struct slice key, struct slice name)
{
    return change(groups, key, name, NULL);
}
