/* A request as the router sees it. It borrows everything. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTE_QUERY_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTE_QUERY_H

#include "http/message.h"
#include "node/runtime_config/router/match_state.h"

struct runtime_config_listener;

/* What routing looks at. Path is normalised (request_path.h), host lower-case without port
 * (IPv6 with its brackets), query without '?'. `listener` NULL: none of them. */
struct route_query {
    const struct runtime_config_listener *listener;
    struct slice host, path, query;
    struct slice sent_path; /* the bytes to forward; data NULL: `path`, an ordinary one */
    const struct http_message *message; /* method and headers */
    const struct http_message
        *original_message; /* before credentials were removed; NULL: none were */
    /* A trusted proxy received the request over HTTPS, so a redirect would loop. Set only
     * on Listeners that have httpsRedirects. */
    bool is_forwarded_https;
    struct match_state *state; /* written by routing and rewrites; may be NULL */
};

/* The `number` of query->listener, which is its first member. UINT32_MAX: none. */
static inline uint32_t route_query_listener_number(const struct route_query *query)
{
    return query->listener == NULL ? UINT32_MAX
                                   : *(const uint32_t *)(const void *)query->listener;
}

#endif
