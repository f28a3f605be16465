/* Rate limits and the calendar quota of a request. All are checked before any is charged,
 * so a rejected request uses nothing. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_RATE_LIMIT_H
#define GW_NODE_PROXY_FILTERS_RATE_LIMIT_H

#include "node/proxy/exchange/filter.h"

extern const struct filter_type rate_limit_filter;

/* The key under which a limit counts the request's client. */
uint64_t rate_limit_request_key(const struct rate_limit_plan *limit,
                                const struct exchange *exchange,
                                const struct template_vars *vars);

#endif
