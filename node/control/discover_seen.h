/* A Service as another region has it: its configured endpoints, and those that are recorded
 * for its names there (discover_record.h).
 *
 * The leader judges for all regions, but its own snapshot has only what DNS told its own,
 * and that of a witness nothing. Any thread; a read transaction for each call. */
#ifndef GW_NODE_DISCOVER_SEEN_H
#define GW_NODE_DISCOVER_SEEN_H

#include "node/snapshot/snapshot.h"
#include "store/env.h"

/* How many endpoints there are, and whether "ADDRESS:PORT" is one. GW_NOT_FOUND: nothing is
 * recorded for any of its names. */
enum result discover_seen(struct env *env, const struct target_service *service,
                          struct slice region, struct slice address, uint32_t *ret_count,
                          bool *ret_has);

#endif
