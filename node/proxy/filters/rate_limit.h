/* Rate limits and the calendar quota of a request. All are asked before any is booked, so a
 * refused request uses nothing. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_RATE_LIMIT_H
#define GW_NODE_PROXY_FILTERS_RATE_LIMIT_H

#include "node/proxy/exchange/exchange.h"

/* Headers that rate_add gives an answer. */
#define RATE_CHANGES 3u

/* Who a call is counted for, under the section's id. */
uint64_t rate_key(const struct rate_limit_plan *limit, const struct exchange *exchange,
                  const struct template_vars *vars);
/* Why the request is refused; exchange->retry_after_s says for how long. REASON_NONE: it is
 * admitted. A request that waits for a strict limit is in PHASE_ASKED, whatever the result,
 * and exchange_resume follows. */
enum reason rate_admit(struct exchange *exchange, const struct template_vars *vars);
/* RateLimit-Limit, -Remaining, -Reset of the limit that is nearest (draft-ietf-httpapi-
 * ratelimit-headers-06), into exchange->changes. False: out of memory. */
bool rate_add(struct exchange *exchange);

#endif
