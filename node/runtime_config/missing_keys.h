/* Finds the Jwks resources that a runtime config needs and has no keys for. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_MISSING_KEYS_H
#define GW_NODE_RUNTIME_CONFIG_MISSING_KEYS_H

#include "node/runtime_config/runtime_config.h"

typedef void (*missing_keys_fn)(void *owner, struct slice jwks_name);

/* Calls `visit` once for each Jwks that has no keys and is used by a route. */
void missing_keys_each(const struct runtime_config *runtime, missing_keys_fn visit,
                       void *owner);

#endif
