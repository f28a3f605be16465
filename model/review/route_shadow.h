/* Routes that never get a request, because other Routes take precedence for everything that
 * they match (docs/reference/paths.md). The check is review_shadowed_routes() and uses the
 * catalog's index. It reports only what is certain: it does not compare two different
 * regexes. */
#ifndef GW_MODEL_REVIEW_ROUTE_SHADOW_H
#define GW_MODEL_REVIEW_ROUTE_SHADOW_H

#include "model/catalog/resource.h"

struct review;
/* Returns the most specific Route that would match all requests of the reviewed Route for
 * its host number `host`, if their path were `path` (in normal form). NULL: there is none.
 * Regexes and priorities are not considered. */
const struct resource *route_shadow_find_for_path(struct review *review, size_t host,
                                                  struct slice path);

#endif
