/* The bodies of the admin API, as /openapi.json describes them. Read-only; any thread.
 *
 * Handlers write their responses by hand. tests/e2e/openapi_test.sh fails if a live
 * response has a key that is not described here. */
#ifndef GW_NODE_CONTROL_CORE_API_TYPES_H
#define GW_NODE_CONTROL_CORE_API_TYPES_H

#include "model/value/body_fields.h"

struct api_type;

struct api_property {
    const char *name; /* "": includes the properties of `object` */
    const char *type; /* a JSON type; NULL: `object` */
    const struct api_type *object;
    const char *format;
    bool is_list, is_map; /* of that type */
    bool is_optional, is_nullable;
    const char *help;
};

/* With neither `properties` nor `form`, a JSON body is an object with any keys. */
struct api_type {
    const char *name; /* in components.schemas; NULL if the body is not JSON */
    const char *help;
    const struct api_property *properties; /* the last has no name */
    const struct form *form;
    const char *media_type; /* NULL: application/json */
    bool is_nullable;
    bool is_external; /* defined by model/catalog/schema_json.h */
};

/* Parts that several types include. */
extern const struct api_type api_stamp, api_warnings;

/* api_types_config.c */
extern const struct api_type api_problem, api_changed, api_empty, api_resource,
    api_resource_list, api_merge_patch, api_apply_request, api_apply_result,
    api_rollback_request, api_history, api_event_stream, api_event_list,
    api_explain_request, api_explanation, api_request_record, api_resource_state;

/* api_types_cluster.c */
extern const struct api_type api_cluster_status, api_member_list, api_leader,
    api_member_role_request, api_member_change, api_transfer_request, api_transfer,
    api_token_request, api_new_token, api_token_list, api_upgrade, api_fault_request,
    api_created, api_fault_list, api_cert_list, api_certs_rotate_request,
    api_certs_rotation, api_key_status, api_keys_export_request, api_key_export, api_doctor,
    api_readiness, api_listener_list, api_drain, api_log_level_request, api_log_level_list,
    api_version, api_dashboard_login, api_snapshot, api_metrics, api_openapi;

/* api_types_traffic.c */
extern const struct api_type api_breaker_list, api_breaker_detail, api_breaker_request,
    api_health_list, api_health_request, api_ban_list, api_ban_request, api_limit_list,
    api_jwks_list, api_region_list, api_region_detail, api_region_request, api_drill,
    api_drill_list, api_drill_starting, api_drill_request, api_drill_plan, api_traffic;

#endif
