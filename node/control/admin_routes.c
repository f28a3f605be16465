#include "node/control/admin_routes.h"

#include "node/control/admin.h"
#include "node/control/dashboard.h"
#include "node/control/describe.h"
#include "node/control/events.h"
#include "node/control/faults.h"
#include "node/control/listener_status.h"

#define PARAMETER(variable, ...) \
    static const struct query_parameter variable = {__VA_ARGS__}
#define QUERY(...) .query = ((const struct query_parameter *const[]){__VA_ARGS__, NULL})

/* ---- query parameters of writes ---- */

PARAMETER(dry_run, "dryRun", QUERY_FLAG,
          "Check the change and report it, without applying it.");
PARAMETER(strict, "strict", QUERY_FLAG, "Treat warnings as errors.");
PARAMETER(if_revision, "ifRevision", QUERY_TEXT,
          "Fail with 409 if an affected object changed after this revision.");
PARAMETER(message, "message", QUERY_TEXT, "The reason for the change, for the history.");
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

const struct admin_route admin_routes[] = {
    {"POST", "v1/apply", LEAST_OPERATOR, apply_post, QUERY(WRITE_QUERY, &prune)},
    {"GET", "v1/resources/*", LEAST_VIEWER, resources_list,
     QUERY(VIEW_QUERY, &selector, &page_limit, &page_bytes, &page_start)},
    {"GET", "v1/resources/*/*", LEAST_VIEWER, resources_get, QUERY(VIEW_QUERY)},
    {"PUT", "v1/resources/*/*", LEAST_OPERATOR, apply_put, QUERY(WRITE_QUERY)},
    {"PATCH", "v1/resources/*/*", LEAST_OPERATOR, apply_patch, QUERY(WRITE_QUERY)},
    {"DELETE", "v1/resources/*/*", LEAST_OPERATOR, apply_delete, QUERY(WRITE_QUERY)},
    {"GET", "v1/history", LEAST_VIEWER, history_list,
     QUERY(&consistency, &kind, &name, &history_limit, &before)},
    {"POST", "v1/rollback", LEAST_OPERATOR, rollback_post, QUERY(WRITE_QUERY, &prune)},
    {"GET", "v1/watch", LEAST_VIEWER, watch_get,
     QUERY(&consistency, &kind, &name, &since_revision)},
    {"GET", "v1/live", LEAST_VIEWER, live_get},
    {"POST", "v1/dashboard", LEAST_VIEWER, dashboard_invite, .is_safe = true},
    {"GET", "v1/cluster/status", LEAST_VIEWER, cluster_status},
    {"GET", "v1/cluster/members", LEAST_VIEWER, cluster_members},
    {"DELETE", "v1/cluster/members/*", LEAST_ADMIN, membership_remove, QUERY(&force)},
    {"PATCH", "v1/cluster/members/*", LEAST_ADMIN, membership_role},
    {"GET", "v1/cluster/leader", LEAST_VIEWER, cluster_leader},
    {"POST", "v1/cluster/transfer", LEAST_ADMIN, membership_transfer, .is_safe = true},
    {"POST", "v1/cluster/tokens", LEAST_ADMIN, tokens_create},
    {"GET", "v1/cluster/tokens", LEAST_VIEWER, tokens_list, QUERY(&consistency)},
    {"DELETE", "v1/cluster/tokens/*", LEAST_ADMIN, tokens_revoke},
    {"GET", "v1/cluster/upgrade", LEAST_VIEWER, upgrade_status},
    {"POST", "v1/cluster/upgrade/finalize", LEAST_ADMIN, upgrade_finalize},
    {"GET", "v1/cluster/faults", LEAST_VIEWER, faults_list, QUERY(&consistency)},
    {"POST", "v1/cluster/faults", LEAST_ADMIN, faults_create},
    {"DELETE", "v1/cluster/faults/*", LEAST_ADMIN, faults_delete},
    {"GET", "v1/cluster/certs", LEAST_VIEWER, certs_list, QUERY(&consistency)},
    {"POST", "v1/cluster/certs/rotate", LEAST_ADMIN, certs_rotate},
    {"GET", "v1/cluster/keys", LEAST_VIEWER, keys_status, QUERY(&consistency)},
    {"POST", "v1/cluster/keys/rotate", LEAST_ADMIN, keys_rotate},
    {"POST", "v1/cluster/keys/export", LEAST_ADMIN, keys_export, .is_safe = true},
    {"GET", "v1/breakers", LEAST_VIEWER, breakers_list},
    {"GET", "v1/breakers/*", LEAST_VIEWER, breakers_get},
    {"POST", "v1/breakers/*/trip", LEAST_OPERATOR, breakers_trip},
    {"POST", "v1/breakers/*/close", LEAST_OPERATOR, breakers_close},
    {"POST", "v1/breakers/*/reset", LEAST_OPERATOR, breakers_reset},
    {"GET", "v1/bans", LEAST_VIEWER, bans_list},
    {"POST", "v1/bans", LEAST_OPERATOR, bans_add},
    {"DELETE", "v1/bans/*", LEAST_OPERATOR, bans_remove},
    {"GET", "v1/limits", LEAST_VIEWER, limits_list, QUERY(&policy, &limit_key)},
    {"GET", "v1/health", LEAST_VIEWER, health_list, QUERY(&selector)},
    {"POST", "v1/health", LEAST_OPERATOR, health_set},
    {"GET", "v1/jwks", LEAST_VIEWER, jwks_list},
    {"POST", "v1/jwks/*/refresh", LEAST_OPERATOR, jwks_refresh, .is_safe = true},
    {"GET", "v1/doctor", LEAST_VIEWER, doctor_get},
    {"GET", "v1/state/*/*", LEAST_VIEWER, describe_get, QUERY(&node)},
    {"GET", "v1/events", LEAST_VIEWER, events_list, QUERY(&since_event, &event_limit)},
    {"GET", "v1/drills", LEAST_VIEWER, drills_list},
    {"POST", "v1/drills", LEAST_OPERATOR, drills_run, .has_dry_run_in_body = true},
    {"GET", "v1/drills/*", LEAST_VIEWER, drills_get, QUERY(&keep_drill)},
    {"POST", "v1/drills/*/abort", LEAST_OPERATOR, drills_abort},
    {"GET", "v1/regions", LEAST_VIEWER, regions_list},
    {"GET", "v1/regions/*", LEAST_VIEWER, regions_explain},
    {"POST", "v1/regions/*/drain", LEAST_OPERATOR, regions_drain,
     .has_dry_run_in_body = true},
    {"POST", "v1/regions/*/evacuate", LEAST_OPERATOR, regions_evacuate,
     .has_dry_run_in_body = true},
    {"POST", "v1/regions/*/restore", LEAST_OPERATOR, regions_restore,
     .has_dry_run_in_body = true},
    {"GET", "v1/snapshot", LEAST_ADMIN, backup_get, QUERY(&consistency)},
    {"POST", "v1/explain", LEAST_VIEWER, explain_post, .is_safe = true, .is_read = true},
    {"GET", "v1/explain/requests/*", LEAST_VIEWER, explain_request},
    {"GET", "v1/ready", LEAST_VIEWER, cluster_ready, QUERY(&node)},
    {"GET", "v1/listeners", LEAST_VIEWER, listener_status_get},
    {"GET", "v1/drain", LEAST_VIEWER, leave_get, QUERY(&node)},
    {"POST", "v1/drain", LEAST_OPERATOR, leave_begin, QUERY(&node), .is_safe = true},
    {"POST", "v1/undrain", LEAST_OPERATOR, leave_end, QUERY(&node), .is_safe = true},
    {"GET", "v1/log", LEAST_VIEWER, log_levels_get, QUERY(&node)},
    {"POST", "v1/log", LEAST_OPERATOR, log_levels_set, QUERY(&node), .is_safe = true},
    {"GET", "v1/metrics", LEAST_VIEWER, traffic_metrics},
    {"GET", "openapi.json", LEAST_VIEWER, openapi_get},
    {"GET", "v1/version", LEAST_VIEWER, cluster_version},
    {"GET", "v1/traffic", LEAST_VIEWER, traffic_get},
};

const size_t admin_route_count = sizeof admin_routes / sizeof admin_routes[0];
