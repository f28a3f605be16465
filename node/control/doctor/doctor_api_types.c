#include "node/control/doctor/doctor_api_types.h"

#include "node/control/core/api_macros.h"

/* clang-format off */
TYPE(api_finding, "Finding", "A problem that the cluster has detected.",
     STRING("severity"),
     STRING("object", NULLABLE),
     STRING("fact"),
     STRING("next", NULLABLE, HELP("What to do about it.")),
     STRING("condition", NULLABLE),
     STRING("nodes", LIST, HELP("The nodes that report it.")));

PART(api_findings,
     OBJECTS(api_finding, "findings"),
     INTEGER("more", HELP("The number of findings that are not listed.")));
/* clang-format on */
