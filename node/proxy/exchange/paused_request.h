/* A request paused until an asynchronous authentication check completes.
 *
 * Its head is copied, because the read buffer is reused; its body stays with the client.
 * When the result arrives all checks run again, so no partial decision is kept. The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_PAUSED_REQUEST_H
#define GW_NODE_PROXY_EXCHANGE_PAUSED_REQUEST_H

#include "node/proxy/exchange/exchange.h"

struct paused_request { /* in the exchange's arena */
    struct http_message message;
    struct route_query query;
    struct template_vars vars;
    bool fits;
};

/* Makes a deep copy of a request head in the arena. False: out of memory. */
bool paused_request_copy_head(struct arena *arena, const struct http_message *message,
                         struct http_message *ret_copy);

/* NULL: out of memory. */
struct paused_request *paused_request_keep(struct exchange *exchange, const struct route_query *query,
                                 const struct template_vars *vars, bool fits);

#endif
