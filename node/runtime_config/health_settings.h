/* Reference-counted health check and breaker settings. Most Services have the same ones, so
 * the Services that one compile builds share equal settings. Private to this folder. */
#ifndef GW_NODE_RUNTIME_CONFIG_HEALTH_SETTINGS_H
#define GW_NODE_RUNTIME_CONFIG_HEALTH_SETTINGS_H

#include "base/cow/cow_map.h"
#include "node/runtime_config/runtime_config.h"

/* Returns a reference of a deep copy of `settings`, which it finds in `known` or adds to
 * it. NULL: out of memory. */
const struct target_health_settings *
health_settings_share(struct cow_map *known, const struct target_health_settings *settings);
/* Any thread. Accepts NULL. */
void health_settings_unref(const struct target_health_settings *settings);

#endif
