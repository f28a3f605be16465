/* Aliases of request headers: other spellings that CGI-style upstreams read as the same
 * variable, such as "X_Tenant" for "x-tenant" (fields_same_cgi_name). An alias is dropped
 * if the configuration depends on the header, because the upstream would otherwise see a
 * value that the gateway never checked. All other headers pass, however they are spelled.
 * Worker thread. */
#ifndef GW_NODE_PROXY_EXCHANGE_HEADER_ALIAS_H
#define GW_NODE_PROXY_EXCHANGE_HEADER_ALIAS_H

#include "node/proxy/exchange/exchange.h"

/* Whether header_alias_is_dropped can be true for this request. */
static inline bool header_alias_matters(const struct exchange *exchange)
{
    const struct plan *plan = exchange->plan;

    return plan->policy->auth != NULL ||
           (plan->policy->request_header_count | plan->policy->rate_limit_count |
            plan->policy->in_flight_count | exchange->match.aliased_count) != 0;
}

/* Whether `name`, which is not a header that the gateway knows by id, is an alias of one
 * that the plan sets, removes, authenticates by or counts by, or that a route condition
 * read. */
bool header_alias_is_dropped(const struct exchange *exchange, struct slice name);

/* Whether the plan authenticates or counts by this header, in any spelling. */
bool header_alias_is_checked(const struct plan *plan, struct slice name);

#endif
