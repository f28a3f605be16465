/* On the leader: records DNS results in the log, and deletes them when no Service uses the
 * name any more. One entry is in flight at a time. Control thread only. */
#ifndef GW_NODE_CONTROL_DISCOVERY_RESOLVER_WRITE_H
#define GW_NODE_CONTROL_DISCOVERY_RESOLVER_WRITE_H

#include "node/control/core/control_internal.h"

#define RESOLVER_BATCH 16 /* names per entry */

/* Proposes the results in `sets` (alternating keys and values) that are not recorded yet,
 * if `from` holds the lease of their region. GW_OK: `done` will be called. GW_NOT_FOUND:
 * there is nothing to write. */
enum result resolver_write(struct control *control, uint64_t from, struct slice sets,
                           control_call_fn done, void *owner);
void resolver_tidy(struct control *control);

#endif
