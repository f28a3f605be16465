#include "node/control/config/config_api_types.h"

#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"

/* clang-format off */
PARAMETER(param_dry_run, "dryRun", QUERY_FLAG,
          "Check the change and report it, without applying it.");
PARAMETER(param_strict, "strict", QUERY_FLAG, "Treat warnings as errors.");
PARAMETER(param_if_revision, "ifRevision", QUERY_TEXT,
          "Fail with 409 if an affected object changed after this revision.");
PARAMETER(param_message, "message", QUERY_TEXT,
          "The reason for the change, for the history.",
          .is_free_text = true);
PARAMETER(param_wait_ms, "wait", QUERY_NUMBER,
          "Wait up to this many milliseconds until the live nodes serve the change.");
PARAMETER(param_wait_for, "waitFor", QUERY_TEXT, "The nodes to wait for (default: all).",
          "all region");
PARAMETER(param_wait_region, "region", QUERY_TEXT,
          "The region for waitFor=region (default: that of the node that receives the request).");
PARAMETER(param_prune, "prune", QUERY_TEXT,
          "Delete the objects that match this label selector and are not in the change.");
PARAMETER(param_kind, "kind", QUERY_TEXT, "Only changes of this kind (default: all).");
PARAMETER(param_name, "name", QUERY_TEXT, "Only changes of objects with this name.");
PARAMETER(param_idempotency_key, "Idempotency-Key", QUERY_TEXT,
          "A request that is repeated with the same key is applied once.");
PARAMETER(param_resource_kind, "kind",
          .help = "A kind, such as route. A list also accepts all.");

const struct api_type api_resource = {
    .name = "Resource", .help = "A resource.", .is_external = true};

const struct api_type api_merge_patch = {
    .name = "MergePatch",
    .help = "A JSON merge patch (RFC 7396). null deletes a field."};

TYPE(api_reference, "ObjectReference", NULL, STRING("kind"), STRING("name"));

TYPE(api_object_change, "ObjectChange", NULL,
     INCLUDE(api_reference),
     STRING("action", HELP("created, changed, unchanged or deleted.")));

static TYPE(api_node_revision, "NodeRevision", "The revision that a node serves.",
     STRING("name"),
     STRING("revision", NULLABLE));

static TYPE(api_failed_listener, "FailedListener", "A Listener that a node could not open.",
     STRING("name"),
     STRING("node"),
     STRING("bind", NULLABLE),
     STRING("cause", HELP("bind or tls.")),
     STRING("error", NULLABLE));

static TYPE(api_unusable_certificate, "UnusableCertificate",
     "A Certificate that a node could not load, and left out of a Listener.",
     STRING("name"),
     STRING("listener"),
     STRING("node"),
     STRING("error"));

TYPE(api_apply_result, "ApplyResult", "The result of a change, or of its dry run.",
     STRING("revision"),
     BOOLEAN("dryRun"),
     BOOLEAN("changed"),
     OBJECTS(api_object_change, "objects"),
     OBJECTS(api_node_revision, "nodes"),
     OBJECTS(api_failed_listener, "failedListeners", OPTIONAL),
     OBJECTS(api_unusable_certificate, "unusableCertificates", OPTIONAL),
     OBJECTS(api_diagnostic, "warnings"));
/* clang-format on */
