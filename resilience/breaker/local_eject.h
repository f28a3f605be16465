/* What a node decides for itself while the cluster has not decided yet.
 *
 * It keeps its calls away from what fails for it, for rules.overlay_ms after the last
 * failure, and lets one through a second: a trial. The first trial that succeeds takes the
 * bad vote back, three in a row end the overlay. Calls that were under way when it began
 * say nothing: of an upstream that fails half of them, the other half would end it at once.
 *
 * With an local_eject_ms of 0 no call is kept away, and it only carries the node's bad
 * vote.
 *
 * Never replicated. Without a quorum resilience/breaker/local_breaker.h is in its place. */
#ifndef GW_RESILIENCE_BREAKER_LOCAL_EJECT_H
#define GW_RESILIENCE_BREAKER_LOCAL_EJECT_H

#include "resilience/breaker/rules.h"

#define LOCAL_EJECT_TRIAL_MS  1000
#define LOCAL_EJECT_SUCCESSES 3

struct local_eject { /* all zero: there is none */
    uint64_t until_ms;
    uint64_t trial_ms;            /* the next one not before */
    uint32_t successes, failures; /* of trials, in a row */
    bool has_succeeded;
};

void local_eject_begin(struct local_eject *local_eject, const struct breaker_rules *rules,
                       uint64_t now_ms);
bool local_eject_is_on(const struct local_eject *local_eject, uint64_t now_ms);
/* Is it still a reason to vote bad? */
bool local_eject_is_bad(const struct local_eject *local_eject,
                        const struct breaker_rules *rules, uint64_t now_ms);
/* May a trial begin now? Then the next may a second later. */
bool local_eject_try(struct local_eject *local_eject, uint64_t now_ms);
/* What became of it. */
void local_eject_tried(struct local_eject *local_eject, const struct breaker_rules *rules,
                       bool is_good, uint64_t now_ms);

#endif
