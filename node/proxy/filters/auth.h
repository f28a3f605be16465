/* The filter for a route's `auth` and `authorize`. It rejects a request that it cannot
 * check. An admitted request continues without the credentials that end at the gateway, and
 * with the client's identity in its headers, in `vars` and in the exchange. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_FILTERS_AUTH_H
#define GW_NODE_PROXY_FILTERS_AUTH_H

#include "node/proxy/exchange/filter.h"

extern const struct filter_type auth_filter;

/* The filter's state for one request; what it points to is in the exchange's arena. */
struct auth_request {
    struct forward_auth *forward_auth; /* NULL: none */
    struct password_waiter *password;  /* NULL: none */
    struct exchange_denial denial;     /* of the auth service */
    struct slice cookies;              /* its Set-Cookie lines, for any response */
};

/* The filter's state on one worker. Both are owned, and NULL before their first use. */
struct auth_worker {
    struct auth_state *caches;
    struct password_checker *passwords;
};

/* The request's route must have `auth` or `authorize`. */
static inline struct auth_request *auth_request_of(const struct exchange *exchange)
{
    return filter_state(exchange, &auth_filter);
}

static inline struct auth_worker *auth_worker_of(const struct worker *worker)
{
    return filter_worker_state(worker, &auth_filter);
}

/* The cache of an auth service's decisions, by a hash of the subrequest. */
#define AUTH_HASH 32u
struct forward_auth_decision;
bool auth_hash(struct worker *worker, struct slice text, uint8_t ret_hash[AUTH_HASH]);
void auth_cache_put(struct worker *worker, const uint8_t hash[AUTH_HASH],
                    const struct forward_auth_decision *decision, uint64_t until_ms);
/* False: the decision is not cached, or has expired. */
bool auth_cache_get(struct worker *worker, const uint8_t hash[AUTH_HASH],
                    struct arena *arena, struct forward_auth_decision *ret_decision);

#endif
