/* A Service as other regions have it: its configured endpoints, and those that are recorded
 * for its names there (discover_record.h).
 *
 * The leader judges for all regions, but its own snapshot has only what DNS told its own,
 * and that of a witness nothing. Any thread; a read transaction for each call. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DNS_REMOTE_H
#define GW_NODE_CONTROL_DISCOVERY_DNS_REMOTE_H

#include "node/runtime_config/runtime_config.h"
#include "store/env.h"

/* How many endpoints these regions have together, and whether "ADDRESS:PORT" is one. A name
 * that is not recorded for one, or no longer, stands for what the snapshot has of it. */
enum result dns_remote(struct env *env, const struct target_service *service,
                       const struct slice *regions, size_t region_count,
                       struct slice address, uint32_t *ret_count, bool *ret_has);

#endif
