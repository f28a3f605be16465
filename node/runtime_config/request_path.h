/* Decides which path a request is matched on and which bytes the upstream gets, and rejects
 * a path that an upstream could read as that of a stricter route (docs/reference/paths.md).
 * The proxy and `explain` share this code. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_REQUEST_PATH_H
#define GW_NODE_RUNTIME_CONFIG_REQUEST_PATH_H

#include "node/runtime_config/runtime_config.h"

struct compile;
struct compiled_route;

/* Sets query->path and query->sent_path from the path of the request target. The query's
 * `listener` and `query` are set already. An ordinary path borrows `raw`, others live in
 * the arena. Returns GW_OK, GW_MALFORMED (400) or GW_NO_MEMORY. */
enum result request_path_parse(struct route_query *query, struct slice raw,
                               struct arena *arena);

/* Checks the other readings of the path against `plan`, which runtime_config_plan returned
 * for the query. Merges the slashes of query->sent_path if they would change the route or
 * an authorization rule, and normalises an obfuscated one for forward auth. Returns GW_OK,
 * GW_MALFORMED (400: ambiguous), GW_LIMIT (400: too many readings to check) or
 * GW_NO_MEMORY. Whatever it returns, query->state may record a regex without a result. */
enum result request_path_check(const struct runtime_config *runtime,
                               struct route_query *query, const struct plan *plan,
                               struct arena *arena);

/* Adds what request_path_check needs to a route that has its match. False: out of memory.
 */
bool request_path_compile(struct compile *compile, struct compiled_route *route);

#endif
