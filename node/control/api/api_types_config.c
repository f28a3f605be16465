/* Bodies of the routes that read, change and explain the configuration, and of errors. */
#include "node/control/core/api_macros.h"

/* clang-format off */

/* ---- shared ---- */

PART(api_stamp,
     STRING("revision", HELP("The revision of the configuration, as a decimal number.")),
     BOOLEAN("stale", HELP("The node responded without confirmation from a quorum.")));

static TYPE(diagnostic, "Diagnostic", "One error or warning about a request.",
     STRING("file", NULLABLE),
     INTEGER("line", HELP("0 if unknown.")),
     INTEGER("column"),
     STRING("object", HELP("Kind/name, or empty.")),
     STRING("path", HELP("The field, such as objects[3].spec.timeout, or empty.")),
     STRING("code"),
     STRING("message"),
     STRING("hint"));

PART(api_warnings, OBJECTS(diagnostic, "warnings", OPTIONAL));

TYPE(api_problem, "Problem", "An error (RFC 9457).",
     STRING("type"),
     STRING("title"),
     INTEGER("status"),
     STRING("code", HELP("A stable identifier, such as not_found or no_quorum.")),
     STRING("detail"),
     OBJECTS(diagnostic, "errors"),
     STRING("revision", NULLABLE),
     STRING("changed", LIST, HELP("The objects that failed a precondition, as kind/name.")),
     INCLUDE(api_warnings));

TYPE(api_changed, "Changed", "Whether the request changed anything.",
     BOOLEAN("changed"),
     INCLUDE(api_warnings));

TYPE(api_empty, "Removed", "The item was removed.", INCLUDE(api_warnings));

const struct api_type api_event_stream = {
    .help = "Server-sent events. The data of each is a JSON object.",
    .media_type = "text/event-stream"};

/* ---- resources ---- */

const struct api_type api_resource = {
    .name = "Resource", .help = "A resource.", .is_external = true};

const struct api_type api_merge_patch = {
    .name = "MergePatch",
    .help = "A JSON merge patch (RFC 7396). null deletes a field."};

TYPE(api_resource_list, "ResourceList", "Resources, ordered by kind and name.",
     INCLUDE(api_stamp),
     OBJECTS(api_resource, "items"),
     STRING("continue", OPTIONAL, NULLABLE,
            HELP("Pass it to get the next page. null on the last page.")));

static TYPE(reference, "ObjectReference", NULL, STRING("kind"), STRING("name"));

static TYPE(precondition, "Precondition", NULL,
     INCLUDE(reference),
     STRING("revision",
            HELP("The object's metadata.revision, or 0 if it must not exist.")));

TYPE(api_apply_request, "ApplyRequest", "One transaction.",
     OBJECTS(api_resource, "objects", OPTIONAL, HELP("The objects to create or replace.")),
     OBJECTS(reference, "delete", OPTIONAL),
     OBJECTS(precondition, "preconditions", OPTIONAL),
     STRING("message", OPTIONAL, HELP("The reason for the change, for the history.")));

FORM_TYPE(api_rollback_request, "RollbackRequest", rollback_form);

static TYPE(object_change, "ObjectChange", NULL,
     INCLUDE(reference),
     STRING("action", HELP("created, changed, unchanged or deleted.")));

static TYPE(node_revision, "NodeRevision", "The revision that a node serves.",
     STRING("name"),
     STRING("revision", NULLABLE));

static TYPE(failed_listener, "FailedListener", "A Listener that a node could not open.",
     STRING("name"),
     STRING("node"),
     STRING("bind", NULLABLE),
     STRING("cause", HELP("bind or tls.")),
     STRING("error", NULLABLE));

TYPE(api_apply_result, "ApplyResult", "The result of a change, or of its dry run.",
     STRING("revision"),
     BOOLEAN("dryRun"),
     BOOLEAN("changed"),
     OBJECTS(object_change, "objects"),
     OBJECTS(node_revision, "nodes"),
     OBJECTS(failed_listener, "failedListeners", OPTIONAL),
     OBJECTS(diagnostic, "warnings"));

/* ---- history and events ---- */

static TYPE(history_entry, "HistoryEntry", NULL,
     STRING("revision"),
     TIME("at"),
     STRING("by"),
     STRING("message"),
     INTEGER("changeCount",
            HELP("All changes of the revision, including those not listed.")),
     OBJECTS(object_change, "changes"));

TYPE(api_history, "History", "Revisions, newest first.",
     INCLUDE(api_stamp),
     STRING("oldest", HELP("The oldest revision that can be read.")),
     OBJECTS(history_entry, "items"),
     STRING("before", NULLABLE,
            HELP("Pass it to get the next page. null on the last page.")));

static TYPE(event, "Event", NULL,
     STRING("id"),
     TIME("at"),
     STRING("type"),
     STRING("object", NULLABLE),
     STRING("region", NULLABLE),
     STRING("value", NULLABLE),
     STRING("message", NULLABLE),
     STRING("by", NULLABLE),
     STRING("from", NULLABLE),
     STRING("index", HELP("The index of the Raft log entry.")));

TYPE(api_event_list, "EventList", "Events, oldest first.",
     INCLUDE(api_stamp),
     OBJECTS(event, "events"),
     STRING("last", HELP("Pass it as since to get later events.")),
     BOOLEAN("more"));

/* ---- explain ---- */

FORM_TYPE(api_explain_request, "ExplainRequest", explain_form);

static TYPE(skipped_route, "SkippedRoute", NULL, STRING("route"), STRING("why"));

static TYPE(discovered_endpoint, "DiscoveredEndpoint", NULL,
     STRING("name"),
     STRING("by", HELP("The DNS name that resolved to it.")));

TYPE(api_explanation, "Explanation", "How the node would handle the request.",
     STRING("revision"),
     STRING("listener"),
     STRING("route", NULLABLE),
     OBJECTS(skipped_route, "skipped"),
     STRING("policies", LIST),
     STRING("mandatoryPolicies", LIST, OPTIONAL),
     STRING("service", NULLABLE),
     STRING("endpoint", NULLABLE, HELP("The eligible endpoints, separated by commas.")),
     OBJECTS(discovered_endpoint, "dns", OPTIONAL),
     STRING("timeouts", MAP, OPTIONAL),
     STRING("result"),
     INTEGER("status", OPTIONAL, HELP("Present if the gateway itself would respond.")),
     STRING("reason", OPTIONAL, NULLABLE));

const struct api_type api_request_record = {
    .name = "RequestRecord",
    .help = "The fields of the request's access log line."};

/* ---- the live state of a resource ---- */

static TYPE(endpoint_state, "EndpointState", NULL,
     STRING("name"),
     STRING("address"),
     STRING("region", NULLABLE),
     STRING("health"),
     STRING("breaker", NULLABLE),
     STRING("reason", NULLABLE));

static TYPE(route_service_state, "RouteServiceState", NULL,
     STRING("name"),
     STRING("role", HELP("primary or fallback.")),
     STRING("routeBreaker", NULLABLE),
     STRING("state"),
     INTEGER("healthy"),
     STRING("breaker", NULLABLE),
     STRING("problem", NULLABLE));

TYPE(api_resource_state, "ResourceState",
     "The live state of a resource. The kind decides which keys are present.",
     INCLUDE(api_stamp),
     STRING("node"),
     STRING("region", NULLABLE),
     STRING("state", OPTIONAL, NULLABLE),
     INTEGER("healthy", OPTIONAL, HELP("Service.")),
     STRING("breaker", OPTIONAL, NULLABLE, HELP("Service.")),
     STRING("problem", OPTIONAL, NULLABLE, HELP("Service.")),
     OBJECTS(endpoint_state, "endpoints", OPTIONAL, HELP("Service.")),
     OBJECTS(route_service_state, "services", OPTIONAL, HELP("Route.")),
     STRING("bind", OPTIONAL, NULLABLE, HELP("Listener.")),
     STRING("boundTo", OPTIONAL, NULLABLE, HELP("Listener.")),
     STRING("error", OPTIONAL, NULLABLE, HELP("Listener.")),
     BOOLEAN("inUse", OPTIONAL, HELP("Certificate.")),
     TIME("notBefore", OPTIONAL, HELP("Certificate.")),
     TIME("notAfter", OPTIONAL, HELP("Certificate.")),
     STRING("issuer", OPTIONAL, NULLABLE, HELP("Jwks.")),
     INTEGER("fetchedMs", OPTIONAL, NULLABLE, HELP("Jwks.")),
     TIME("fetchedAt", OPTIONAL, NULLABLE, HELP("Jwks.")),
     STRING("why", OPTIONAL, NULLABLE, HELP("Jwks.")),
     STRING("keys", LIST, OPTIONAL, HELP("Jwks.")),
     INTEGER("sent", OPTIONAL, HELP("Webhook.")),
     INTEGER("failures", OPTIONAL, HELP("Webhook.")),
     INTEGER("dropped", OPTIONAL, HELP("Webhook.")),
     STRING("lastError", OPTIONAL, NULLABLE, HELP("Webhook.")));
