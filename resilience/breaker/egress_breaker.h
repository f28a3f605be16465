/* The way out of a region: where many of its Services fail at once, it is the way that is
 * broken and not all of them, and one verdict says so instead of many.
 *
 * It is a breaker like a Service's, under the key "_path@REGION", whose requests are
 * Services: a node votes against it when more than `ratio` of them, and at least
 * `min_requests`, have turned bad for it lately. While it is out each node keeps its calls
 * away from the Services that it does not reach, and the others are called as ever. Each of
 * those has trials of its own, and the first success frees it. The way closes at once after
 * its probes, each to another of those Services, or, where too few are left to blame it, to
 * one that is reached: no upstream has to be spared. Pure. */
#ifndef GW_RESILIENCE_BREAKER_EGRESS_BREAKER_H
#define GW_RESILIENCE_BREAKER_EGRESS_BREAKER_H

#include "resilience/breaker/breaker.h"

#define EGRESS_BREAKER_NAME  SLICE("_path") /* no name of a Service */
#define EGRESS_BREAKER_LEAST 5              /* Services; fewer are taken one by one */

/* `services`: how many are configured. */
void egress_breaker_rules(struct breaker_rules *ret_rules,
                          const struct cluster_verdicts *verdicts, size_t services,
                          uint64_t revision);
/* So many of so many are bad: is it the path? */
bool egress_breaker_is_bad(const struct breaker_rules *rules, uint32_t bad,
                           uint32_t services);
/* Of a key, with or without its region. */
bool egress_breaker_is_key(struct slice key);
/* Whether each vote against it says why. */
bool egress_breaker_has_evidence(const struct breaker_act *act);

#endif
