/* The endpoints of a Service in other regions: the configured ones, and those recorded for
 * its DNS names there (discover_record.h). The leader decides for all regions, but its
 * runtime config has only its own region's DNS results, and a witness's has none. Any
 * thread; each call opens a read transaction. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DNS_REMOTE_H
#define GW_NODE_CONTROL_DISCOVERY_DNS_REMOTE_H

#include "node/runtime_config/runtime_config.h"
#include "store/env.h"

/* Counts the endpoints of these regions together, and checks whether "ADDRESS:PORT" is
 * among them. For a name without a record in a region, the runtime config's addresses are
 * used. */
enum result dns_remote(struct env *env, const struct target_service *service,
                       const struct slice *regions, size_t region_count,
                       struct slice address, uint32_t *ret_count, bool *ret_has);

#endif
