/* Parameters and bodies that the admin routes of several files in this folder share. Those
 * of a single module are next to its handlers. Read-only; any thread. */
#ifndef GW_NODE_CONTROL_CONFIG_CONFIG_API_TYPES_H
#define GW_NODE_CONTROL_CONFIG_CONFIG_API_TYPES_H

#include "node/control/core/admin_query.h"
#include "node/control/core/api_types.h"

extern const struct query_parameter param_dry_run;
extern const struct query_parameter param_strict;
extern const struct query_parameter param_if_revision;
extern const struct query_parameter param_message;
extern const struct query_parameter param_wait_ms;
extern const struct query_parameter param_wait_for;
extern const struct query_parameter param_wait_region;
extern const struct query_parameter param_prune;
extern const struct query_parameter param_kind;
extern const struct query_parameter param_name;
extern const struct query_parameter param_idempotency_key;
extern const struct query_parameter param_resource_kind;

extern const struct api_type api_resource;
extern const struct api_type api_merge_patch;
extern const struct api_type api_reference;
extern const struct api_type api_object_change;
extern const struct api_type api_apply_result;

/* The query parameters of every write of resources. */
#define WRITE_QUERY                                                                    \
    &param_dry_run, &param_strict, &param_if_revision, &param_message, &param_wait_ms, \
        &param_wait_for, &param_wait_region

#endif
