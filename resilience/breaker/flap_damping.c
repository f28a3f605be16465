/* The fractional part of 2^-x is interpolated linearly in a table of sixteenths. The error
 * is at most 0.1 %, and the result is the same on every node. */
#include "resilience/breaker/flap_damping.h"

/* 65536 × 2^(-k/16) */
static const uint32_t sixteenths[] = {65536, 62757, 60097, 57549, 55109, 52773,
                                      50535, 48393, 46341, 44376, 42495, 40693,
                                      38968, 37316, 35734, 34219, 32768};

uint32_t damping_value(const struct damping *damping, const struct damping_rules *rules,
                       uint64_t now_ms)
{
    uint64_t passed_ms = now_ms > damping->at_ms ? now_ms - damping->at_ms : 0;
    uint64_t halvings = passed_ms / rules->half_life_ms;

    if (halvings >= 32)
        return 0;
    /* Of the half-life under way: in 1/16 of it, and in 1/4096 of such a part. */
    uint64_t part = (passed_ms % rules->half_life_ms) * 65536 / rules->half_life_ms;
    uint64_t place = part / 4096, rest = part % 4096;
    uint64_t factor = sixteenths[place] -
                      (uint64_t)(sixteenths[place] - sixteenths[place + 1]) * rest / 4096;
    return (uint32_t)(((uint64_t)damping->value * factor / 65536) >> halvings);
}

void damping_add(struct damping *damping, const struct damping_rules *rules,
                 uint64_t now_ms)
{
    bool was_suppressed = damping_is_suppressed(damping, rules, now_ms);
    uint64_t value =
        (uint64_t)damping_value(damping, rules, now_ms) + (uint64_t)rules->penalty;

    damping->value = value > rules->cap ? rules->cap : (uint32_t)value;
    damping->at_ms = now_ms;
    damping->is_suppressed = was_suppressed || damping->value >= rules->suppress;
}

bool damping_is_suppressed(const struct damping *damping, const struct damping_rules *rules,
                           uint64_t now_ms)
{
    return damping->is_suppressed && damping_value(damping, rules, now_ms) >= rules->reuse;
}

uint64_t damping_reuse_ms(const struct damping *damping, const struct damping_rules *rules,
                          uint64_t now_ms)
{
    uint64_t early_ms = now_ms, late_ms = now_ms + 32 * rules->half_life_ms;

    while (early_ms < late_ms) {
        uint64_t middle_ms = early_ms + (late_ms - early_ms) / 2;
        if (damping_is_suppressed(damping, rules, middle_ms))
            early_ms = middle_ms + 1;
        else
            late_ms = middle_ms;
    }
    return early_ms;
}
