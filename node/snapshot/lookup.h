/* Lookups by name, for checking open requests against a newer snapshot. Results are
 * borrowed from the snapshot. Any thread. */
#ifndef GW_NODE_SNAPSHOT_LOOKUP_H
#define GW_NODE_SNAPSHOT_LOOKUP_H

#include "node/snapshot/snapshot.h"

/* The plan of a Route on one of the snapshot's Listeners; NULL: there is no such Route. */
const struct plan *lookup_route(const struct snapshot *snapshot,
                                const struct snapshot_listener *listener,
                                struct slice route);
const struct consumers *lookup_consumers(const struct snapshot *snapshot);
/* One key set for each Jwks. */
const struct key_set *lookup_key_sets(const struct snapshot *snapshot, uint32_t *ret_count);

#endif
