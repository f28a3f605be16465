#include "node/control/core/api_common.h"

#include "node/control/core/api_macros.h"

/* clang-format off */
PARAMETER(param_consistency, "consistency", QUERY_TEXT,
          "With stale, the node responds from its own state and needs no quorum.",
          "linearizable stale");
PARAMETER(param_node, "node", QUERY_TEXT,
          "The node that handles the request (default: the called node).");
PARAMETER(param_selector, "selector", QUERY_TEXT,
          "A label selector, such as team=apps,tier!=web.");

PART(api_stamp,
     STRING("revision", HELP("The revision of the configuration, as a decimal number.")),
     BOOLEAN("stale", HELP("The node responded without confirmation from a quorum.")));

TYPE(api_diagnostic, "Diagnostic", "One error or warning about a request.",
     STRING("file", NULLABLE),
     INTEGER("line", HELP("0 if unknown.")),
     INTEGER("column"),
     STRING("object", HELP("Kind/name, or empty.")),
     STRING("path", HELP("The field, such as objects[3].spec.timeout, or empty.")),
     STRING("code"),
     STRING("message"),
     STRING("hint"));

PART(api_warnings, OBJECTS(api_diagnostic, "warnings", OPTIONAL));

TYPE(api_problem, "Problem", "An error (RFC 9457).",
     STRING("type"),
     STRING("title"),
     INTEGER("status"),
     STRING("code", HELP("A stable identifier, such as not_found or no_quorum.")),
     STRING("detail"),
     OBJECTS(api_diagnostic, "errors"),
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
/* clang-format on */
