#include "node/control/core/admin_routes.h"

#include "node/control/api/admin.h"
#include "node/control/drill/faults.h"
#include "node/control/events/events.h"
#include "node/control/inspect/dashboard.h"
#include "node/control/inspect/describe.h"
#include "node/control/publish/listener_status.h"

#define PARAMETER(variable, ...) \
    static const struct query_parameter variable = {__VA_ARGS__}
#define HEADERS(...) .headers = ((const struct query_parameter *const[]){__VA_ARGS__, NULL})
#define QUERY(...)   .query = ((const struct query_parameter *const[]){__VA_ARGS__, NULL})

/* ---- query parameters of writes ---- */

PARAMETER(dry_run, "dryRun", QUERY_FLAG,
          "Check the change and report it, without applying it.");
PARAMETER(strict, "strict", QUERY_FLAG, "Treat warnings as errors.");
PARAMETER(if_revision, "ifRevision", QUERY_TEXT,
          "Fail with 409 if an affected object changed after this revision.");
PARAMETER(message, "message", QUERY_TEXT, "The reason for the change, for the history.",
          .is_free_text = true);
PARAMETER(wait_ms, "wait", QUERY_NUMBER,
          "Wait up to this many milliseconds until the live nodes serve the change.");
PARAMETER(wait_for, "waitFor", QUERY_TEXT, "The nodes to wait for (default: all).",
          "all region");
PARAMETER(wait_region, "region", QUERY_TEXT,
          "The region for waitFor=region (default: that of the called node).");
PARAMETER(prune, "prune", QUERY_TEXT,
          "Delete the objects that match this label selector and are not in the change.");
PARAMETER(force, "force", QUERY_FLAG, "Remove the member even if that is not safe.");

#define WRITE_QUERY \
    &dry_run, &strict, &if_revision, &message, &wait_ms, &wait_for, &wait_region

/* ---- query parameters of reads ---- */

PARAMETER(consistency, "consistency", QUERY_TEXT,
          "With stale, the node responds from its own state and needs no quorum.",
          "linearizable stale");
PARAMETER(node, "node", QUERY_TEXT,
          "The node that handles the request (default: the called node).");
PARAMETER(export_view, "export", QUERY_FLAG,
          "Omit status and server-set metadata, so that the result can be applied.");
PARAMETER(effective_view, "effective", QUERY_FLAG, "Include default values.");
PARAMETER(revision, "revision", QUERY_TEXT, "Read the state at this revision.");
PARAMETER(selector, "selector", QUERY_TEXT,
          "A label selector, such as team=apps,tier!=web.");
PARAMETER(page_limit, "limit", QUERY_NUMBER, "The most objects in one page.");
PARAMETER(page_bytes, "maxBytes", QUERY_NUMBER,
          "End the page with the object that reaches this size in bytes.");
PARAMETER(page_start, "continue", QUERY_TEXT,
          "The value of continue in the previous page.");
PARAMETER(kind, "kind", QUERY_TEXT, "Only changes of this kind (default: all).");
PARAMETER(name, "name", QUERY_TEXT, "Only changes of objects with this name.");
PARAMETER(history_limit, "limit", QUERY_NUMBER,
          "The most revisions to return (default: 100).");
PARAMETER(before, "before", QUERY_TEXT, "Only revisions before this one.");
PARAMETER(since_revision, "since", QUERY_TEXT,
          "Start after this revision (default: the newest).");
PARAMETER(since_event, "since", QUERY_TEXT,
          "An event ID, an RFC 3339 time, or a duration before now such as 10m.");
PARAMETER(event_limit, "limit", QUERY_NUMBER, "The most events to return (default: 100).");
PARAMETER(policy, "policy", QUERY_TEXT, "Only the limits of this Policy or Route.");
PARAMETER(limit_key, "key", QUERY_TEXT, "Report the usage of this key.");
PARAMETER(keep_drill, "wait", QUERY_FLAG,
          "Keep a drill running that was started without detach.");

#define VIEW_QUERY &consistency, &export_view, &effective_view, &revision

/* ---- request headers ---- */

PARAMETER(idempotency_key, "Idempotency-Key", QUERY_TEXT,
          "A request that is repeated with the same key is applied once.");
PARAMETER(if_match, "If-Match", QUERY_TEXT,
          "Fail with 412 unless the object has this ETag.");
PARAMETER(if_none_match, "If-None-Match", QUERY_TEXT,
          "With *, fail with 412 if the object exists.");
PARAMETER(last_event_id, "Last-Event-ID", QUERY_TEXT,
          "Resume after this revision. It overrides since.");

/* clang-format off */
const struct admin_route admin_routes[] = {
    {"POST", "v1/apply", LEAST_OPERATOR, apply_post,
     "apply", "Create, replace and delete resources in one transaction.",
     QUERY(WRITE_QUERY, &prune), HEADERS(&idempotency_key),
     .body = &api_apply_request, .responses = {{200, &api_apply_result}}},
    {"GET", "v1/resources/*", LEAST_VIEWER, resources_list,
     "listResources", "List the resources of a kind.",
     QUERY(VIEW_QUERY, &selector, &page_limit, &page_bytes, &page_start),
     .responses = {{200, &api_resource_list}}},
    {"GET", "v1/resources/*/*", LEAST_VIEWER, resources_get,
     "getResource", "Get a resource.",
     QUERY(VIEW_QUERY),
     .responses = {{200, &api_resource}}},
    {"PUT", "v1/resources/*/*", LEAST_OPERATOR, apply_put,
     "putResource", "Create or replace a resource.",
     QUERY(WRITE_QUERY), HEADERS(&idempotency_key, &if_match, &if_none_match),
     .body = &api_resource, .responses = {{200, &api_apply_result}}},
    {"PATCH", "v1/resources/*/*", LEAST_OPERATOR, apply_patch,
     "patchResource", "Change a resource with a merge patch.",
     QUERY(WRITE_QUERY), HEADERS(&idempotency_key, &if_match, &if_none_match),
     .body = &api_merge_patch, .responses = {{200, &api_apply_result}}},
    {"DELETE", "v1/resources/*/*", LEAST_OPERATOR, apply_delete,
     "deleteResource", "Delete a resource.",
     QUERY(WRITE_QUERY), HEADERS(&idempotency_key, &if_match, &if_none_match),
     .responses = {{200, &api_apply_result}}},
    {"GET", "v1/history", LEAST_VIEWER, history_list,
     "listHistory", "List past revisions.",
     QUERY(&consistency, &kind, &name, &history_limit, &before),
     .responses = {{200, &api_history}}},
    {"POST", "v1/rollback", LEAST_OPERATOR, rollback_post,
     "rollback", "Return to an earlier revision.",
     QUERY(WRITE_QUERY, &prune), HEADERS(&idempotency_key),
     .body = &api_rollback_request, .responses = {{200, &api_apply_result}}},
    {"GET", "v1/watch", LEAST_VIEWER, watch_get,
     "watch", "Stream the changes of resources.",
     QUERY(&consistency, &kind, &name, &since_revision), HEADERS(&last_event_id),
     .responses = {{200, &api_event_stream}}},
    {"GET", "v1/live", LEAST_VIEWER, status_stream_get,
     "streamLiveState", "Stream the dashboard's data.",
     .responses = {{200, &api_event_stream}}},
    {"POST", "v1/dashboard", LEAST_VIEWER, dashboard_invite,
     "createDashboardLogin", "Create a login URL for the dashboard.",
     .is_safe = true,
     .responses = {{201, &api_dashboard_login}}},
    {"GET", "v1/cluster/status", LEAST_VIEWER, cluster_status,
     "getClusterStatus", "Get the status of the cluster.",
     .responses = {{200, &api_cluster_status}}},
    {"GET", "v1/cluster/members", LEAST_VIEWER, cluster_members,
     "listMembers", "List the members.",
     .responses = {{200, &api_member_list}}},
    {"DELETE", "v1/cluster/members/*", LEAST_ADMIN, membership_remove,
     "removeMember", "Remove a member.",
     QUERY(&force),
     .responses = {{200, &api_member_change}, {202, &api_member_change}}},
    {"PATCH", "v1/cluster/members/*", LEAST_ADMIN, membership_role,
     "setMemberRole", "Set a member's role.",
     .body = &api_member_role_request, .responses = {{200, &api_member_change}}},
    {"GET", "v1/cluster/leader", LEAST_VIEWER, cluster_leader,
     "getLeader", "Get the leader.",
     .responses = {{200, &api_leader}}},
    {"POST", "v1/cluster/transfer", LEAST_ADMIN, membership_transfer,
     "transferLeadership", "Transfer the leadership.",
     .is_safe = true,
     .body = &api_transfer_request,
     .responses = {{200, &api_transfer}, {202, &api_transfer}}},
    {"POST", "v1/cluster/tokens", LEAST_ADMIN, tokens_create,
     "createJoinToken", "Create a join token.",
     .body = &api_token_request, .responses = {{201, &api_new_token}}},
    {"GET", "v1/cluster/tokens", LEAST_VIEWER, tokens_list,
     "listJoinTokens", "List the join tokens.",
     QUERY(&consistency),
     .responses = {{200, &api_token_list}}},
    {"DELETE", "v1/cluster/tokens/*", LEAST_ADMIN, tokens_revoke,
     "revokeJoinToken", "Revoke a join token.",
     .responses = {{200, &api_empty}}},
    {"GET", "v1/cluster/upgrade", LEAST_VIEWER, upgrade_status,
     "getUpgrade", "Get the state of an upgrade.",
     .responses = {{200, &api_upgrade}}},
    {"POST", "v1/cluster/upgrade/finalize", LEAST_ADMIN, upgrade_finalize,
     "finalizeUpgrade", "Raise the stored format.",
     .responses = {{200, &api_upgrade}}},
    {"GET", "v1/cluster/faults", LEAST_VIEWER, faults_list,
     "listFaults", "List the injected faults.",
     QUERY(&consistency),
     .responses = {{200, &api_fault_list}}},
    {"POST", "v1/cluster/faults", LEAST_ADMIN, faults_create,
     "createFault", "Inject a fault.",
     .body = &api_fault_request, .responses = {{201, &api_created}}},
    {"DELETE", "v1/cluster/faults/*", LEAST_ADMIN, faults_delete,
     "deleteFault", "End an injected fault.",
     .responses = {{200, &api_empty}}},
    {"GET", "v1/cluster/certs", LEAST_VIEWER, certs_list,
     "listMemberCertificates", "List the certificates of the CA and the nodes.",
     QUERY(&consistency),
     .responses = {{200, &api_cert_list}}},
    {"POST", "v1/cluster/certs/rotate", LEAST_ADMIN, certs_rotate,
     "rotateMemberCertificates", "Renew the nodes' certificates.",
     .body = &api_certs_rotate_request, .responses = {{200, &api_certs_rotation}}},
    {"GET", "v1/cluster/keys", LEAST_VIEWER, keys_status,
     "getKeys", "Get the state of the cluster key.",
     QUERY(&consistency),
     .responses = {{200, &api_key_status}}},
    {"POST", "v1/cluster/keys/rotate", LEAST_ADMIN, keys_rotate,
     "rotateKeys", "Replace the cluster key.",
     .responses = {{200, &api_changed}}},
    {"POST", "v1/cluster/keys/export", LEAST_ADMIN, keys_export,
     "exportKeys", "Export the cluster's keys.",
     .is_safe = true,
     .body = &api_keys_export_request, .responses = {{200, &api_key_export}}},
    {"GET", "v1/breakers", LEAST_VIEWER, breakers_list,
     "listBreakers", "List the circuit breakers.",
     .responses = {{200, &api_breaker_list}}},
    {"GET", "v1/breakers/*", LEAST_VIEWER, breakers_get,
     "getBreaker", "Explain one circuit breaker.",
     .responses = {{200, &api_breaker_detail}}},
    {"POST", "v1/breakers/*/trip", LEAST_OPERATOR, breakers_trip,
     "tripBreaker", "Hold a circuit breaker open.",
     .body = &api_breaker_request, .responses = {{200, &api_changed}}},
    {"POST", "v1/breakers/*/close", LEAST_OPERATOR, breakers_close,
     "closeBreaker", "Hold a circuit breaker closed.",
     .body = &api_breaker_request, .responses = {{200, &api_changed}}},
    {"POST", "v1/breakers/*/reset", LEAST_OPERATOR, breakers_reset,
     "resetBreaker", "Return a circuit breaker to automatic control.",
     .body = &api_breaker_request, .responses = {{200, &api_changed}}},
    {"GET", "v1/bans", LEAST_VIEWER, bans_list,
     "listBans", "List the banned clients.",
     .responses = {{200, &api_ban_list}}},
    {"POST", "v1/bans", LEAST_OPERATOR, bans_add,
     "addBan", "Ban an address or a prefix.",
     .body = &api_ban_request, .responses = {{200, &api_changed}}},
    {"DELETE", "v1/bans/*", LEAST_OPERATOR, bans_remove,
     "removeBan", "Lift a ban.",
     .responses = {{200, &api_empty}}},
    {"GET", "v1/limits", LEAST_VIEWER, limits_list,
     "listLimits", "List the rate limits and quotas.",
     QUERY(&policy, &limit_key),
     .responses = {{200, &api_limit_list}}},
    {"GET", "v1/health", LEAST_VIEWER, health_list,
     "listEndpointHealth", "List the health of the endpoints.",
     QUERY(&selector),
     .responses = {{200, &api_health_list}}},
    {"POST", "v1/health", LEAST_OPERATOR, health_set,
     "setEndpointHealth", "Override the health of an endpoint.",
     .body = &api_health_request, .responses = {{200, &api_changed}}},
    {"GET", "v1/jwks", LEAST_VIEWER, jwks_list,
     "listJwks", "List the state of the key sets.",
     .responses = {{200, &api_jwks_list}}},
    {"POST", "v1/jwks/*/refresh", LEAST_OPERATOR, jwks_refresh,
     "refreshJwks", "Fetch a key set again.",
     .is_safe = true,
     .responses = {{200, &api_changed}}},
    {"GET", "v1/doctor", LEAST_VIEWER, doctor_get,
     "listFindings", "List the problems of the cluster.",
     .responses = {{200, &api_doctor}}},
    {"GET", "v1/state/*/*", LEAST_VIEWER, describe_get,
     "getResourceState", "Get the live state of a resource.",
     QUERY(&node),
     .responses = {{200, &api_resource_state}}},
    {"GET", "v1/events", LEAST_VIEWER, events_list,
     "listEvents", "List events.",
     QUERY(&since_event, &event_limit),
     .responses = {{200, &api_event_list}}},
    {"GET", "v1/drills", LEAST_VIEWER, drills_list,
     "listDrills", "List the drills.",
     .responses = {{200, &api_drill_list}}},
    {"POST", "v1/drills", LEAST_OPERATOR, drills_run,
     "runDrill", "Start a drill.",
     .has_dry_run_in_body = true,
     .body = &api_drill_request,
     .responses = {{200, &api_drill_plan}, {201, &api_created}}},
    {"GET", "v1/drills/*", LEAST_VIEWER, drills_get,
     "getDrill", "Get a drill.",
     QUERY(&keep_drill),
     .responses = {{200, &api_drill}, {202, &api_drill_starting}}},
    {"POST", "v1/drills/*/abort", LEAST_OPERATOR, drills_abort,
     "abortDrill", "Abort a drill.",
     .responses = {{200, &api_changed}}},
    {"GET", "v1/regions", LEAST_VIEWER, regions_list,
     "listRegions", "List the state of the regions.",
     .responses = {{200, &api_region_list}}},
    {"GET", "v1/regions/*", LEAST_VIEWER, regions_explain,
     "getRegion", "Explain the state of a region.",
     .responses = {{200, &api_region_detail}}},
    {"POST", "v1/regions/*/drain", LEAST_OPERATOR, regions_drain,
     "drainRegion", "Move traffic out of a region gradually.",
     .has_dry_run_in_body = true,
     .body = &api_region_request, .responses = {{200, &api_region_list}}},
    {"POST", "v1/regions/*/evacuate", LEAST_OPERATOR, regions_evacuate,
     "evacuateRegion", "Move traffic out of a region at once.",
     .has_dry_run_in_body = true,
     .body = &api_region_request, .responses = {{200, &api_region_list}}},
    {"POST", "v1/regions/*/restore", LEAST_OPERATOR, regions_restore,
     "restoreRegion", "Return traffic to a region.",
     .has_dry_run_in_body = true,
     .body = &api_region_request, .responses = {{200, &api_region_list}}},
    {"GET", "v1/snapshot", LEAST_ADMIN, backup_get,
     "getSnapshot", "Download a backup.",
     QUERY(&consistency),
     .responses = {{200, &api_snapshot}}},
    {"POST", "v1/explain", LEAST_VIEWER, explain_post,
     "explain", "Explain how a request would be handled.",
     .is_safe = true, .is_read = true,
     .body = &api_explain_request, .responses = {{200, &api_explanation}}},
    {"GET", "v1/explain/requests/*", LEAST_VIEWER, explain_request,
     "getFailedRequest", "Get the record of a failed request.",
     .responses = {{200, &api_request_record}}},
    {"GET", "v1/ready", LEAST_VIEWER, cluster_ready,
     "getReadiness", "Check whether a node is ready.",
     QUERY(&node),
     .responses = {{200, &api_readiness}, {503, &api_readiness}}},
    {"GET", "v1/listeners", LEAST_VIEWER, listener_status_get,
     "listListenerStatus", "List the state of this node's Listeners.",
     .responses = {{200, &api_listener_list}}},
    {"GET", "v1/drain", LEAST_VIEWER, cordon_get,
     "getDrain", "Check whether a node is draining.",
     QUERY(&node),
     .responses = {{200, &api_drain}}},
    {"POST", "v1/drain", LEAST_OPERATOR, cordon_begin,
     "drainNode", "Drain a node.",
     QUERY(&node), .is_safe = true,
     .responses = {{200, &api_drain}}},
    {"POST", "v1/undrain", LEAST_OPERATOR, cordon_end,
     "undrainNode", "End the drain of a node.",
     QUERY(&node), .is_safe = true,
     .responses = {{200, &api_drain}}},
    {"GET", "v1/log", LEAST_VIEWER, log_levels_get,
     "listLogLevels", "List a node's log levels.",
     QUERY(&node),
     .responses = {{200, &api_log_level_list}}},
    {"POST", "v1/log", LEAST_OPERATOR, log_levels_set,
     "setLogLevel", "Set a log level for a limited time.",
     QUERY(&node), .is_safe = true,
     .body = &api_log_level_request, .responses = {{200, &api_log_level_list}}},
    {"GET", "v1/metrics", LEAST_VIEWER, traffic_metrics,
     "getMetrics", "Get this node's metrics.",
     .responses = {{200, &api_metrics}}},
    {"GET", "openapi.json", LEAST_VIEWER, openapi_get,
     "getOpenApi", "Get this document.",
     .responses = {{200, &api_openapi}}},
    {"GET", "v1/version", LEAST_VIEWER, cluster_version,
     "getVersion", "Get this node's version.",
     .responses = {{200, &api_version}}},
    {"GET", "v1/traffic", LEAST_VIEWER, traffic_get,
     "getTraffic", "Get this node's request counters.",
     .responses = {{200, &api_traffic}}},
};
/* clang-format on */

const size_t admin_route_count = sizeof admin_routes / sizeof admin_routes[0];

const char *admin_route_role(const struct admin_route *route)
{
    return route->least == LEAST_NOBODY
               ? ""
               : admin_role_word((enum admin_role)(route->least - LEAST_VIEWER));
}
