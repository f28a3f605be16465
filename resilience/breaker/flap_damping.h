/* How much a thing has changed of late, so that what flaps is trusted later: a penalty
 * for each change, halved every half-life. Suppressed from `suppress` on until it has
 * fallen below `reuse` (route flap damping, RFC 2439 §4).
 *
 * Whole numbers only: every node must come to the same value. */
#ifndef GW_RESILIENCE_BREAKER_FLAP_DAMPING_H
#define GW_RESILIENCE_BREAKER_FLAP_DAMPING_H

#include <stdbool.h>
#include <stdint.h>

struct damping_rules {
    uint32_t penalty, suppress, reuse, cap;
    uint64_t half_life_ms; /* above 0 */
};

struct damping {    /* all 0 at first */
    uint32_t value; /* as of at_ms */
    uint64_t at_ms;
    bool is_suppressed; /* as of at_ms */
};

void damping_add(struct damping *damping, const struct damping_rules *rules,
                 uint64_t now_ms);
uint32_t damping_value(const struct damping *damping, const struct damping_rules *rules,
                       uint64_t now_ms);
bool damping_is_suppressed(const struct damping *damping, const struct damping_rules *rules,
                           uint64_t now_ms);
/* From when on it is not suppressed, `now_ms` at the earliest. */
uint64_t damping_reuse_ms(const struct damping *damping, const struct damping_rules *rules,
                          uint64_t now_ms);

#endif
