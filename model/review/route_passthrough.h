/* Routes that name a Listener of mode tls-passthrough, which sees no more of a connection
 * than the name it asks for: they match by hosts alone and lead to a Service. One that
 * asks for more, and names no Listener, is passed over there; one that names it would
 * never match, and is an error. */
#ifndef GW_MODEL_REVIEW_ROUTE_PASSTHROUGH_H
#define GW_MODEL_REVIEW_ROUTE_PASSTHROUGH_H

#include "model/catalog/change.h"

/* What there is in the Route that such a Listener cannot do; NULL: nothing. */
const char *route_passthrough_fault(const struct route_spec *route);
/* Reports Routes of the change (NULL: all), and those that name a Listener of it. */
void route_passthrough_check(const struct catalog *after, const struct change *change,
                             struct diagnostics *diagnostics);

#endif
