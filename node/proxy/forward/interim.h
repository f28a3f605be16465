/* Relays interim responses (1xx other than 101) to the client as they arrive. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_FORWARD_INTERIM_H
#define GW_NODE_PROXY_FORWARD_INTERIM_H

#include "node/proxy/exchange/exchange.h"

#define INTERIM_MAX 250u /* interim responses of one attempt */

enum interim_result {
    INTERIM_OK,
    INTERIM_TOO_MANY, /* the upstream sent more than INTERIM_MAX */
    INTERIM_GONE      /* the client is gone, and the exchange is over */
};

enum interim_result interim_relay(struct exchange *exchange,
                                  const struct http_message *message);

#endif
