/* Compiles how a Route's match is spelled, by which the router decides a stored tie (struct
 * route_spelling in router.h). Runs on the thread that compiles the runtime config. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTE_SPELLING_H
#define GW_NODE_RUNTIME_CONFIG_ROUTE_SPELLING_H

#include "node/runtime_config/runtime_config_internal.h"

/* *ret_spelling must be zeroed. The hosts and the path of `route` are compiled from
 * `match`. */
enum result route_spelling_compile(struct compile *compile, const struct route_match *match,
                                   const struct router_route *route,
                                   struct route_spelling *ret_spelling, struct error *err);

#endif
