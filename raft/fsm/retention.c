#include "raft/fsm/retention.h"

#include "model/catalog/resource.h"
#include "store/records.h"

static bool read_cluster(void *owner, struct slice key, const struct record *record)
{
    struct retention *retention = owner;
    struct error err;
    struct resource *resource = resource_unpack(key, record->value, record->create_revision,
                                                record->mod_revision, &err);

    if (resource != NULL) {
        retention->events = (uint64_t)resource->cluster->events.keep;
        retention->history = (uint64_t)resource->cluster->history.keep;
    }
    resource_unref(resource);
    return false;
}

enum result retention_get(struct txn *txn, struct retention *ret_retention)
{
    *ret_retention = (struct retention){0};
    enum result result = record_walk(txn, SLICE("cluster/"), read_cluster, ret_retention);

    if (ret_retention->events == 0)
        ret_retention->events = RETENTION_EVENTS;
    if (ret_retention->history == 0)
        ret_retention->history = RETENTION_HISTORY;
    return result;
}
