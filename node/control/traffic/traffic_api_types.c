#include "node/control/traffic/traffic_api_types.h"

#include "node/control/core/api_macros.h"

/* clang-format off */
PARAMETER(param_breaker, "name",
          .help = "SERVICE[:ROUTE][/ENDPOINT][@REGION]");

static TYPE(api_vote, "BreakerVote", "What one node observed.",
     STRING("node"),
     STRING("vote", HELP("bad, well or idle.")),
     INTEGER("requests"),
     INTEGER("failures"),
     INTEGER("clients"),
     TIME("at", NULLABLE));

PART(api_verdict,
     STRING("state"),
     TIME("since", NULLABLE),
     STRING("reason", NULLABLE),
     STRING("index", NULLABLE, HELP("The index of the Raft log entry that set the state.")),
     OBJECTS(api_vote, "evidence"),
     TIME("nextAt", NULLABLE));

TYPE(api_breaker, "Breaker", NULL,
     STRING("service"),
     STRING("route", OPTIONAL),
     STRING("region"),
     INCLUDE(api_verdict));
/* clang-format on */
