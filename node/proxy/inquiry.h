/* A Service that is asked about each call: auth.forward.
 *
 * It gets a GET with what the call is and by whom, never its body, and says by its status
 * whether it may pass; headers of its answer may go on with the call. It counts as an
 * attempt of that Service. In the exchange's arena, which ends it. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_INQUIRY_H
#define GW_NODE_PROXY_INQUIRY_H

#include "node/proxy/exchange.h"

enum inquiry_state {
    INQUIRY_ASKED,
    INQUIRY_GOOD,    /* 2xx */
    INQUIRY_UNKNOWN, /* 401, or sent elsewhere to log in */
    INQUIRY_FORBIDDEN,
    INQUIRY_UNASKED, /* this node had no socket for it */
    INQUIRY_FAILED   /* no answer in time, or none of these */
};

/* What it says, also from the cache. */
struct inquiry_answer {
    uint8_t state;      /* enum inquiry_state */
    struct slice taken; /* "name: value\r\n" of each header taken over */
};

/* INQUIRY_ASKED: exchange_resume follows, and then the same call gives its answer. */
struct inquiry_answer inquiry_ask(struct exchange *exchange,
                                  const struct forward_plan *plan,
                                  const struct route_query *query,
                                  const struct template_vars *vars);
/* Nobody waits for it any more. */
void inquiry_drop(struct exchange *exchange);

#endif
