/* A request that a filter has paused (filter.h).
 *
 * Its head is copied, because the read buffer is reused. Its body stays with the client.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_PAUSED_REQUEST_H
#define GW_NODE_PROXY_EXCHANGE_PAUSED_REQUEST_H

#include "node/proxy/exchange/filter.h"

struct paused_request { /* in the exchange's arena */
    struct http_message message, shown;
    struct route_query query;
    struct template_vars vars;
    bool is_body_too_large;
    uint32_t position; /* in the chain, where it continues */
};

/* Makes a deep copy of a request head in the arena. False: out of memory. */
bool paused_request_copy_head(struct arena *arena, const struct http_message *message,
                              struct http_message *ret_copy);

/* NULL: out of memory. */
struct paused_request *paused_request_keep(const struct filter_ctx *ctx, uint32_t position);

#endif
