/* The settings that a Route applies to its requests, in a form that two Routes can be
 * compared by. An ambiguous path is served only if that skips none of them
 * (request_path.h). Read-only once compiled; any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTE_TERMS_H
#define GW_NODE_RUNTIME_CONFIG_ROUTE_TERMS_H

#include "node/runtime_config/runtime_config_internal.h"

/* Fills route->terms. False: out of memory. */
bool route_terms_compile(struct compile *compile, struct compiled_route *route);
/* What route_terms_compile() allocates for a typical Route. */
size_t route_terms_expected_bytes(const struct route_spec *spec);
size_t route_terms_count(const struct route_terms *terms);

/* Whether `chosen` sends a request to the same place as `other`, and enforces all that
 * `other` would. Both are plans of Routes, for the same Listener. False when in doubt. */
bool route_terms_cover(const struct plan *chosen, const struct plan *other);

#endif
