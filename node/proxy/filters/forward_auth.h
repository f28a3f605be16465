/* Forward authentication (auth.forward): an auth service decides about each request.
 *
 * The service gets a GET subrequest that describes the request, without its body. The state
 * lives in the exchange's arena. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_FORWARD_AUTH_H
#define GW_NODE_PROXY_FILTERS_FORWARD_AUTH_H

#include "node/proxy/exchange/exchange.h"

/* A larger page is replaced by the gateway's own body: head and body are sent at once. */
#define FORWARD_AUTH_BODY_BYTES ((size_t)128 << 10)

enum forward_auth_state {
    FORWARD_AUTH_PENDING,
    FORWARD_AUTH_ALLOWED,         /* 2xx */
    FORWARD_AUTH_UNAUTHENTICATED, /* 401 or 3xx */
    FORWARD_AUTH_FORBIDDEN,       /* another 4xx */
    FORWARD_AUTH_REFUSED,         /* no decision, for a cause that a client could provoke */
    FORWARD_AUTH_FAILED           /* 5xx or no response: `onError` decides */
};

/* The slices last as long as the exchange. Headers are "name: value\r\n" lines. */
struct forward_auth_decision {
    uint8_t state; /* enum forward_auth_state */
    bool
        is_service_fault; /* FORWARD_AUTH_REFUSED, but not for what the request contained */
    uint16_t status;      /* of a denial that goes to the client; else 0 */
    struct slice headers; /* of a 2xx, for the upstream; of such a denial, for the client */
    struct slice body;    /* of such a denial */
    struct slice cookies; /* Set-Cookie of a 2xx, for the client; never cached */
    struct slice detail;  /* for the log; static text */
};

/* After FORWARD_AUTH_PENDING, exchange_resume follows, and the same call returns the
 * decision. */
const struct forward_auth_decision *forward_auth_check(struct exchange *exchange,
                                                       const struct forward_plan *plan,
                                                       const struct route_query *query,
                                                       const struct template_vars *vars);
/* The exchange ends: cancels the subrequest and frees the body. */
void forward_auth_drop(struct exchange *exchange);

#endif
