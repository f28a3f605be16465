/* Parameters and bodies that the admin routes of several folders share. Those of a single
 * module are next to its handlers. Read-only; any thread. */
#ifndef GW_NODE_CONTROL_CORE_API_COMMON_H
#define GW_NODE_CONTROL_CORE_API_COMMON_H

#include "node/control/core/admin_query.h"
#include "node/control/core/api_types.h"

extern const struct query_parameter param_consistency;
extern const struct query_parameter param_node;
extern const struct query_parameter param_selector;

extern const struct api_type api_stamp;
extern const struct api_type api_diagnostic;
extern const struct api_type api_warnings;
extern const struct api_type api_problem;
extern const struct api_type api_changed;
extern const struct api_type api_empty;
extern const struct api_type api_event_stream;

#endif
