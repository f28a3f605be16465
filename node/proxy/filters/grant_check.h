/* Checks whether an open request would still be admitted, for the revocation scan. The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_GRANT_CHECK_H
#define GW_NODE_PROXY_FILTERS_GRANT_CHECK_H

#include "node/proxy/exchange/grant.h"

/* The name of the Route whose rules grant_check() applies. If there is none, the name of
 * the one that admitted the request. */
struct slice grant_current_route(const struct exchange *exchange);

/* Checks a routed request against the worker's newest configuration and bans. Returns
 * REVOCATION_PASSWORD_UNCHECKED while its password is being compared with a changed hash;
 * another scan follows when the result is known. */
enum revocation_cause grant_check(struct exchange *exchange, struct arena *scratch);

#endif
