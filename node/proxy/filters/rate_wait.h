/* Requests that wait for the owner of a strict limit, usually for one round trip. The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_RATE_WAIT_H
#define GW_NODE_PROXY_FILTERS_RATE_WAIT_H

#include "node/proxy/exchange/exchange.h"

/* Once, for a worker. */
void rate_wait_init(struct worker *worker);
/* False: it has waited long enough, or too many do. Else exchange_resume follows. */
bool rate_wait_begin(struct exchange *exchange, uint32_t most_ms);
/* Something was granted: all ask again. */
void rate_wait_run(struct worker *worker);
/* Nobody waits for it any more. */
void rate_wait_drop(struct exchange *exchange);

#endif
