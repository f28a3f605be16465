/* Local ejection: a node avoids a failing upstream before the cluster has decided.
 *
 * The node blocks requests for rules.local_eject_ms after the last failure, and allows one
 * trial request a second. The first successful trial withdraws the bad vote, and three in a
 * row end the ejection. Requests already in flight when it began are ignored: if the
 * upstream fails half of them, the other half would end it at once. With a local_eject_ms
 * of 0 nothing is blocked, and the struct only carries the bad vote.
 *
 * From stored format 7 on, probe_series.h times the trials instead. A local ejection is
 * never replicated. Without a quorum, resilience/breaker/local_breaker.h replaces it. Used
 * on the observer's thread. */
#ifndef GW_RESILIENCE_BREAKER_LOCAL_EJECT_H
#define GW_RESILIENCE_BREAKER_LOCAL_EJECT_H

#include "resilience/breaker/rules.h"

#define LOCAL_EJECT_TRIAL_MS  1000
#define LOCAL_EJECT_SUCCESSES 3

struct local_eject { /* all zero: there is none */
    uint64_t until_ms;
    uint64_t trial_ms;            /* the earliest time of the next trial */
    uint32_t successes, failures; /* of trials, in a row */
    bool has_succeeded;
};

void local_eject_begin(struct local_eject *local_eject, const struct breaker_rules *rules,
                       uint64_t now_ms);
bool local_eject_is_on(const struct local_eject *local_eject, uint64_t now_ms);
/* Whether it is still a reason to vote bad. */
bool local_eject_is_bad(const struct local_eject *local_eject,
                        const struct breaker_rules *rules, uint64_t now_ms);
/* Returns true if a trial may begin now. The next is then allowed a second later. */
bool local_eject_try(struct local_eject *local_eject, uint64_t now_ms);
/* Records the outcome of a trial. */
void local_eject_tried(struct local_eject *local_eject, const struct breaker_rules *rules,
                       bool is_good, uint64_t now_ms);

#endif
