/* Forward authentication (auth.forward): an auth service decides about each request.
 *
 * The service gets a GET subrequest that describes the request, without its body. The state
 * lives in the exchange's arena. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_INQUIRY_H
#define GW_NODE_PROXY_FILTERS_INQUIRY_H

#include "node/proxy/exchange/exchange.h"

/* A larger page is replaced by the gateway's own body: head and body are sent at once. */
#define INQUIRY_BODY_BYTES ((size_t)128 << 10)

enum inquiry_state {
    INQUIRY_PENDING,
    INQUIRY_ALLOWED,         /* 2xx */
    INQUIRY_UNAUTHENTICATED, /* 401 or 3xx */
    INQUIRY_FORBIDDEN,       /* another 4xx */
    INQUIRY_REFUSED,         /* no decision, for a cause that a client could provoke */
    INQUIRY_FAILED           /* 5xx or no response: `onError` decides */
};

/* The slices last as long as the exchange. Headers are "name: value\r\n" lines. */
struct inquiry_answer {
    uint8_t state;         /* enum inquiry_state */
    bool is_service_fault; /* INQUIRY_REFUSED, but not for what the request contained */
    uint16_t status;       /* of a denial that goes to the client; else 0 */
    struct slice headers; /* of a 2xx, for the upstream; of such a denial, for the client */
    struct slice body;    /* of such a denial */
    struct slice cookies; /* Set-Cookie of a 2xx, for the client; never cached */
    struct slice detail;  /* for the log; static text */
};

/* After INQUIRY_PENDING, exchange_resume follows, and the same call returns the answer. */
const struct inquiry_answer *inquiry_ask(struct exchange *exchange,
                                         const struct forward_plan *plan,
                                         const struct route_query *query,
                                         const struct template_vars *vars);
/* The exchange ends: cancels the subrequest and frees the body. */
void inquiry_drop(struct exchange *exchange);

#endif
