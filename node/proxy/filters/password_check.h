/* Password verification for basic authentication, off the worker's event loop.
 *
 * Each worker runs one hash at a time on libuv's pool and queues the others. Requests with
 * the same credentials share one hash, and verified credentials are cached. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_FILTERS_PASSWORD_CHECK_H
#define GW_NODE_PROXY_FILTERS_PASSWORD_CHECK_H

#include "node/proxy/exchange/exchange.h"

#define PASSWORD_QUEUE_MAX 256u /* different credentials that wait, per worker */

struct password_checker; /* a worker's queue and cache */

enum password_state {
    PASSWORD_PENDING,
    PASSWORD_GOOD,
    PASSWORD_BAD,
    PASSWORD_OVERLOADED /* the queue is full, or there is no memory */
};

/* All borrowed for the call. */
struct password_query {
    struct slice user, password;
    struct slice hash;
    bool is_decoy; /* the user is unknown: spend the time, but always reject */
    struct slice client_ip;
};

/* After PASSWORD_PENDING, exchange_resume follows, and the same call returns the result. */
enum password_state password_check(struct exchange *exchange,
                                   const struct password_query *query);
/* The exchange ends. A hash that is already running completes without it. */
void password_check_drop(struct exchange *exchange);
/* After the worker's loop has ended. Accepts NULL. */
void password_checker_free(struct password_checker *checker);

#endif
