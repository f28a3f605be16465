/* Validates Routes on a Listener with mode tls-passthrough, which sees only the server
 * name (SNI). Such Routes can match only on hosts, and must lead to a Service. A Route
 * that needs more is skipped on that Listener, and is an error if it names the Listener. */
#ifndef GW_MODEL_REVIEW_ROUTE_PASSTHROUGH_H
#define GW_MODEL_REVIEW_ROUTE_PASSTHROUGH_H

#include "model/catalog/change.h"

/* Returns the first field of the Route that such a Listener cannot support, or NULL. */
const char *route_passthrough_fault(const struct route_spec *route);
/* Checks the Routes of the change (NULL: all Routes), and those that name a Listener of
 * the change. */
void route_passthrough_check(const struct catalog *after, const struct change *change,
                             struct diagnostics *diagnostics);

#endif
