/* Recently reached limits in the status that nodes send each other, so that `doctor`
 * reports them whichever node it asks. Control thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_LIMIT_STATUS_H
#define GW_NODE_CONTROL_TRAFFIC_LIMIT_STATUS_H

#include "base/buffer.h"
#include "node/policy/limits/limit_hits.h"

/* The most limits that a node reports to its peers, warnings first. */
#define LIMIT_STATUS_MAX 8u

struct control;
struct limit_status {
    enum limit_kind kind;
    struct slice name; /* of the object; borrowed */
    uint64_t count;
    uint64_t age_ms; /* of the last hit */
};

/* Calls `visit` for each limit that the node `id`, this one or a peer, reached recently. */
void limit_status_each(const struct control *control, uint64_t id,
                       void (*visit)(void *owner, const struct limit_status *status),
                       void *owner);

#endif
