/* Fault injection on this node: holds the armed faults and passes them to the components
 * that enforce them. Control thread only. */
#ifndef GW_NODE_CONTROL_DRILL_FAULTS_H
#define GW_NODE_CONTROL_DRILL_FAULTS_H

#include "node/control/core/request.h"

/* Removes the record of `key`; false: not sent. `done` frees the call. */
bool faults_propose_delete(struct control *control, struct slice key, uint64_t revision,
                           struct slice actor, control_call_fn done, void *owner);

struct faults_state {
    struct faults faults; /* the injected faults that concern this node */
    bool has_holes;       /* an upstream fault is set in the health state */
    bool is_tidying;      /* the deletion of an expired record is in flight */
};

struct faults_state *faults_state(const struct control *control);

#endif
