/* Lookups by name, for checking open requests against a newer runtime config. Results are
 * borrowed from the runtime config. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_LOOKUP_H
#define GW_NODE_RUNTIME_CONFIG_LOOKUP_H

#include "node/runtime_config/runtime_config.h"

/* The plan of a Route on one of the runtime config's Listeners; NULL: there is no such
 * Route. */
const struct plan *lookup_route(const struct runtime_config *runtime,
                                const struct runtime_config_listener *listener,
                                struct slice route);
const struct consumers *lookup_consumers(const struct runtime_config *runtime);
/* Never NULL: a Jwks that does not exist has no keys. */
const struct key_set *lookup_key_set(const struct runtime_config *runtime,
                                     struct slice name);
/* One key set for each Jwks. */
const struct key_set *lookup_key_sets(const struct runtime_config *runtime,
                                      uint32_t *ret_count);

#endif
