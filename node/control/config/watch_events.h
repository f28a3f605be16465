/* Formats configuration changes as server-sent events for a watch. Blocking; runs on the
 * thread pool. */
#ifndef GW_NODE_CONTROL_CONFIG_WATCH_EVENTS_H
#define GW_NODE_CONTROL_CONFIG_WATCH_EVENTS_H

#include "base/buffer.h"
#include "model/schema/kind.h"
#include "store/env.h"

/* No further revision is started after this many bytes. A revision is never split. */
#define WATCH_EVENTS_BYTES (2u << 20)

/* Appends an event for each object of `kind` (KIND_NONE: any) and `name` (empty: any) that
 * changed after `since`, in revision order. `*ret_until` is the last revision covered,
 * which is not the newest if the size limit was reached. The last event of a revision
 * carries its id, so a client that resumes from its last id gets whole revisions.
 * GW_COMPACTED: the history does not reach back to `since`. */
enum result watch_events_read(struct env *env, enum kind kind, struct slice name,
                              uint64_t since, struct buffer *text, uint64_t *ret_until,
                              struct error *err);

#endif
