#include "raft/fsm/keeping.h"

#include "model/catalog/resource.h"
#include "store/records.h"

static bool read_cluster(void *owner, struct slice key, const struct record *record)
{
    struct keeping *keeping = owner;
    struct error err;
    struct resource *resource = resource_unpack(key, record->value, record->create_revision,
                                                record->mod_revision, &err);

    if (resource != NULL) {
        keeping->events = (uint64_t)resource->cluster->events.keep;
        keeping->history = (uint64_t)resource->cluster->history.keep;
    }
    resource_unref(resource);
    return false;
}

enum result keeping_get(struct txn *txn, struct keeping *ret_keeping)
{
    *ret_keeping = (struct keeping){0};
    enum result result = record_walk(txn, SLICE("cluster/"), read_cluster, ret_keeping);

    if (ret_keeping->events == 0)
        ret_keeping->events = KEEPING_EVENTS;
    if (ret_keeping->history == 0)
        ret_keeping->history = KEEPING_HISTORY;
    return result;
}
