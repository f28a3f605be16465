/* Flap damping (RFC 2439 §4): each state change adds a penalty, which halves every
 * half-life. The subject is suppressed from `suppress` until the penalty falls below
 * `reuse`.
 *
 * It uses integers only, so every node computes the same value. Pure; any thread. */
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
/* Returns when the suppression ends, and `now_ms` at the earliest. */
uint64_t damping_reuse_ms(const struct damping *damping, const struct damping_rules *rules,
                          uint64_t now_ms);

#endif
