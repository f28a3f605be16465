/* What names stand for, written down by whoever leads, and forgotten when no Service has
 * the name any more. One entry at a time. Loop's thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_RESOLVER_WRITE_H
#define GW_NODE_CONTROL_DISCOVERY_RESOLVER_WRITE_H

#include "node/control/core/control_internal.h"

#define RESOLVER_BATCH 16 /* names of an entry */

/* Proposes what `sets` (keys and values in turn) says and is not recorded, where `from` is
 * who resolves for its region. GW_OK: `done` comes. GW_NOT_FOUND: there is nothing to
 * write. */
enum result resolver_write(struct control *control, uint64_t from, struct slice sets,
                           control_call_fn done, void *owner);
void resolver_tidy(struct control *control);

#endif
