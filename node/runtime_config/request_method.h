/* Methods in lower or mixed case. Some upstreams read "delete" as DELETE and others as an
 * unknown method, so routes and rules match a method in any case. The proxy and `explain`
 * share this code. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_REQUEST_METHOD_H
#define GW_NODE_RUNTIME_CONFIG_REQUEST_METHOD_H

#include "node/runtime_config/runtime_config.h"

/* Where the method selected `plan` or can decide about access, the upstream must read it as
 * the gateway did. Then query->message becomes a copy in the arena, with the method's name
 * in upper case. Returns GW_OK, GW_NO_MEMORY, or GW_MALFORMED (400) for "head" and
 * "connect", whose upper-case forms change the framing of the response. */
enum result request_method_normalize(struct route_query *query, const struct plan *plan,
                                     struct arena *arena);

#endif
