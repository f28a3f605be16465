/* Routes of the admin API. Each module lists its own (module.h). A route drives dispatch,
 * the role check, the check of query parameters and /openapi.json. Read-only; any thread.
 */
#ifndef GW_NODE_CONTROL_CORE_ADMIN_ROUTES_H
#define GW_NODE_CONTROL_CORE_ADMIN_ROUTES_H

#include "node/control/core/admin_query.h"
#include "node/control/core/api_types.h"
#include "node/control/core/request.h"

#define ADMIN_RESPONSES_MAX 2

/* The lowest role that may call a route. A route without one rejects every client. */
enum least { LEAST_NONE, LEAST_VIEWER, LEAST_OPERATOR, LEAST_ADMIN };

struct admin_response {
    unsigned status;
    const struct api_type *type;
};

struct admin_route {
    const char *method;
    const char *path; /* without the leading slash; "*" matches one segment */
    enum least least;
    request_fn run;
    const char *id; /* the operationId, which generated clients use as a method name */
    const char *summary;
    /* Every parameter that the handler reads. Ends with NULL; may be NULL. */
    const struct query_parameter *const *query;
    const struct query_parameter *const *headers; /* the same, of request headers */
    /* Describes the first "*" of the path. NULL, and any later "*": a plain "name". */
    const struct query_parameter *path_parameter;
    const struct api_type *body;                          /* NULL: none */
    struct admin_response responses[ADMIN_RESPONSES_MAX]; /* other than problem documents */
    bool is_safe; /* changes nothing that is replicated: also served in quarantine */
    bool is_read; /* changes nothing, although its method is not GET */
    bool has_dry_run_in_body;
};

#define admin_route_each_of(module, route)                   \
    for (const struct admin_route *route = (module)->routes; \
         route != NULL && route->method != NULL; route++)

/* Visits the routes of all modules. These are two nested loops: do not use `break`. */
#define admin_route_each(route)          \
    control_module_each (route##_module) \
        admin_route_each_of (route##_module, route)

/* The name of the route's lowest role, or "" for LEAST_NONE. */
static inline const char *admin_route_role(const struct admin_route *route)
{
    return route->least == LEAST_NONE
               ? ""
               : admin_role_name((enum admin_role)(route->least - LEAST_VIEWER));
}

static inline bool admin_route_is_write(const struct admin_route *route)
{
    return !route->is_read && strcmp(route->method, "GET") != 0;
}

static inline struct query_rules admin_route_query_rules(const struct admin_route *route)
{
    return (struct query_rules){.parameters = route->query,
                                .is_write = admin_route_is_write(route),
                                .has_dry_run_in_body = route->has_dry_run_in_body};
}

#endif
