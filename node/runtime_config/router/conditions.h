/* A route's match conditions besides host, path and method: listeners, headers and query
 * parameters. All must hold. They are read-only and live in the runtime config's arena. Any
 * thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_CONDITIONS_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_CONDITIONS_H

#include "node/runtime_config/router/pattern.h"
#include "node/runtime_config/router/route_query.h"

enum condition_type {
    CONDITION_PRESENT,
    CONDITION_ABSENT,
    CONDITION_EXACT,
    CONDITION_PREFIX,
    CONDITION_REGEX
};

struct condition { /* of a header or a query parameter */
    uint8_t type;  /* enum condition_type */
    uint8_t id;    /* enum http_header_id */
    struct slice name, text;
    const struct pattern *pattern;
};

struct conditions_of_route {
    const uint64_t *listeners; /* bit per listener; NULL: all */
    uint32_t listener_words;
    uint32_t header_count, query_count;
    const struct condition *headers, *query;
};

/* False: *ret_miss is the condition that failed, NULL if it was the listener. A
 * regex without a result counts as false, and is recorded in query->state. */
bool conditions_hold(const struct conditions_of_route *conditions,
                     const struct route_query *query, const struct condition **ret_miss);

/* Takes the next parameter from a query. Both results are still encoded. */
bool conditions_next_parameter(struct slice *query, struct slice *ret_name,
                               struct slice *ret_value);
/* Decodes a name or a value into `out`, and cuts it at `capacity`. */
struct slice conditions_decode(struct slice encoded, char *out, size_t capacity);

#endif
