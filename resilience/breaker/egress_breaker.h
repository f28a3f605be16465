/* The egress breaker of a region. When many Services fail at once, the region's network
 * path is the likely cause, and one verdict replaces many. Pure; any thread.
 *
 * It is an ordinary breaker under the key "_path@REGION" that counts Services instead of
 * requests. A node votes against it when more than `ratio` of its Services, and at least
 * `min_requests`, have recently turned bad. While it is open, each node blocks requests
 * only to the Services that it cannot reach. Each of those has its own trial requests, and
 * the first success releases it.
 *
 * Each of the breaker's probes goes to a different blocked Service or, if too few are left
 * to blame the path, to a reachable one. After the probes it closes without a ramp, because
 * no upstream needs protection. */
#ifndef GW_RESILIENCE_BREAKER_EGRESS_BREAKER_H
#define GW_RESILIENCE_BREAKER_EGRESS_BREAKER_H

#include "resilience/breaker/breaker.h"

#define EGRESS_BREAKER_NAME  SLICE("_path") /* not a valid Service name */
#define EGRESS_BREAKER_LEAST 5              /* Services; fewer are handled individually */

/* `services`: how many are configured. */
void egress_breaker_rules(struct breaker_rules *ret_rules,
                          const struct cluster_verdicts *verdicts, size_t services,
                          uint64_t revision);
/* Whether this many bad Services indicate an egress failure. */
bool egress_breaker_is_bad(const struct breaker_rules *rules, uint32_t bad,
                           uint32_t services);
/* Of a key, with or without its region. */
bool egress_breaker_is_key(struct slice key);
/* Whether every bad vote in the action carries sufficient evidence. */
bool egress_breaker_has_evidence(const struct breaker_act *act);

#endif
