/* A deadline that failures move, and a count that successes end it by. */
#include "verdict/breaker/overlay.h"

void overlay_begin(struct overlay *overlay, const struct breaker_rules *rules,
                   uint64_t now_ms)
{
    const uint32_t for_ms = rules->overlay_ms > 0 ? rules->overlay_ms : rules->evidence_ms;

    *overlay = (struct overlay){.until_ms = now_ms + for_ms,
                                .trial_ms = now_ms + OVERLAY_TRIAL_MS};
}

bool overlay_is_on(const struct overlay *overlay, uint64_t now_ms)
{
    return now_ms < overlay->until_ms;
}

/* After a success it takes as many failures again as made it begin where few requests come:
 * a vote that turns with every trial would be agreed on by chance. */
bool overlay_is_bad(const struct overlay *overlay, const struct breaker_rules *rules,
                    uint64_t now_ms)
{
    return overlay_is_on(overlay, now_ms) &&
           (!overlay->has_succeeded || overlay->failures >= rules->consecutive);
}

bool overlay_try(struct overlay *overlay, uint64_t now_ms)
{
    if (!overlay_is_on(overlay, now_ms) || now_ms < overlay->trial_ms)
        return false;
    overlay->trial_ms = now_ms + OVERLAY_TRIAL_MS;
    return true;
}

void overlay_tried(struct overlay *overlay, const struct breaker_rules *rules, bool is_good,
                   uint64_t now_ms)
{
    if (!overlay_is_on(overlay, now_ms))
        return;
    if (!is_good) {
        overlay->until_ms = now_ms + rules->overlay_ms;
        overlay->successes = 0;
        overlay->failures++;
        return;
    }
    overlay->has_succeeded = true;
    overlay->failures = 0;
    if (++overlay->successes >= OVERLAY_SUCCESSES)
        overlay->until_ms = 0;
}
