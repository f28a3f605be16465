/* What a node decides for itself while the cluster has not decided yet.
 *
 * It keeps its calls away from what fails for it, for rules.overlay_ms after the last
 * failure, and lets one through a second: a trial. The first trial that succeeds takes the
 * bad vote back, three in a row end the overlay. Calls that were under way when it began
 * say nothing: of an upstream that fails half of them, the other half would end it at once.
 *
 * With an overlay_ms of 0 no call is kept away, and it only carries the node's bad vote.
 *
 * Never replicated. Without a quorum verdict/breaker/alone.h is in its place. */
#ifndef GW_VERDICT_BREAKER_OVERLAY_H
#define GW_VERDICT_BREAKER_OVERLAY_H

#include "verdict/breaker/rules.h"

#define OVERLAY_TRIAL_MS  1000
#define OVERLAY_SUCCESSES 3

struct overlay { /* all zero: there is none */
    uint64_t until_ms;
    uint64_t trial_ms;            /* the next one not before */
    uint32_t successes, failures; /* of trials, in a row */
    bool has_succeeded;
};

void overlay_begin(struct overlay *overlay, const struct breaker_rules *rules,
                   uint64_t now_ms);
bool overlay_is_on(const struct overlay *overlay, uint64_t now_ms);
/* Is it still a reason to vote bad? */
bool overlay_is_bad(const struct overlay *overlay, const struct breaker_rules *rules,
                    uint64_t now_ms);
/* May a trial begin now? Then the next may a second later. */
bool overlay_try(struct overlay *overlay, uint64_t now_ms);
/* What became of it. */
void overlay_tried(struct overlay *overlay, const struct breaker_rules *rules, bool is_good,
                   uint64_t now_ms);

#endif
