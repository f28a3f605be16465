/* Detects ambiguous Routes: those with the same priority, host, path, method and number
 * of header and query conditions, where no condition separates them. Applying such a
 * pair is an error. */
#ifndef GW_MODEL_REVIEW_ROUTE_CLASH_H
#define GW_MODEL_REVIEW_ROUTE_CLASH_H

#include "model/catalog/change.h"

/* Reports pairs with at least one route of the change (NULL: all pairs). */
void route_clash_check(const struct catalog *after, const struct change *change,
                       struct diagnostics *diagnostics);

#endif
