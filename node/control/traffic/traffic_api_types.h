/* Parameters and bodies that the admin routes of several files in this folder share. Those
 * of a single module are next to its handlers. Read-only; any thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_TRAFFIC_API_TYPES_H
#define GW_NODE_CONTROL_TRAFFIC_TRAFFIC_API_TYPES_H

#include "node/control/core/admin_query.h"
#include "node/control/core/api_types.h"

extern const struct query_parameter param_breaker;

extern const struct api_type api_verdict;
extern const struct api_type api_breaker;

#endif
