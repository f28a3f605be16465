/* The grounds on which a request was admitted, kept so that it can be checked against a
 * later configuration while it is open (filters/grant_check.h).
 *
 * A grant lives in the exchange's arena and points into its pinned runtime config. An
 * ordinary request on a route without `auth` and `authorize` has none. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_EXCHANGE_GRANT_H
#define GW_NODE_PROXY_EXCHANGE_GRANT_H

#include "node/proxy/exchange/exchange.h"

/* The credentials that were valid. Members of the other methods are zero. */
struct grant_credentials {
    const struct credential *api_key;
    const struct credential *user;
    struct slice password;
    const struct jwt *jwt; /* only its claims and header: the token itself is gone */
    const struct jwk *signing_key;
    struct slice jwt_subject; /* "ISSUER|SUB"; may be empty */
    bool has_certificate;
};

struct grant {
    struct grant_credentials credentials;
    struct slice compared_hash;      /* the last changed hash of the user; may be empty */
    struct slice host, path, method; /* of the request */
    const struct http_message *head; /* as it was routed; NULL: not kept */
    bool has_target;
};

/* Each returns false when out of memory. */
bool grant_keep_credentials(struct exchange *exchange,
                            const struct grant_credentials *credentials);
/* Called once a request is routed, before authentication changes its head. Keeps the
 * headers and the query of an upgrade or an event stream, and of a request whose Route
 * matches on them and has `auth` or `authorize`. */
bool grant_keep_head(struct exchange *exchange, const struct http_message *message);
/* Keeps what is needed to route and authorize the request again. For TLS passthrough, the
 * query has only a host. */
bool grant_keep_target(struct exchange *exchange, const struct route_query *query);

/* Called when a request goes to its upstream. */
static inline bool grant_begin(struct exchange *exchange, const struct route_query *query)
{
    const bool may_last =
        exchange->is_raw || exchange->upgrade.size > 0 || exchange->accepts_events;

    /* It was admitted by an older configuration, perhaps after the scan for the newest. */
    if (exchange->worker_config != exchange->worker->worker_config)
        revocation_request_scan(exchange->worker);
    return (!may_last && exchange->plan->policy->auth == NULL) ||
           grant_keep_target(exchange, query);
}

static inline struct slice grant_client_ip(const struct exchange *exchange)
{
    return exchange->forwarded_ip.size > 0 ? exchange->forwarded_ip
                                           : client_info_ip(exchange->downstream->peer);
}

#endif
