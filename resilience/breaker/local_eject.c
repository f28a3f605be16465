/* A local ejection is a deadline that failures extend, and a count of successes that ends
 * it. */
#include "resilience/breaker/local_eject.h"

void local_eject_begin(struct local_eject *local_eject, const struct breaker_rules *rules,
                       uint64_t now_ms)
{
    const uint32_t for_ms =
        rules->local_eject_ms > 0 ? rules->local_eject_ms : rules->evidence_ms;

    *local_eject = (struct local_eject){.until_ms = now_ms + for_ms,
                                        .trial_ms = now_ms + LOCAL_EJECT_TRIAL_MS};
}

bool local_eject_is_on(const struct local_eject *local_eject, uint64_t now_ms)
{
    return now_ms < local_eject->until_ms;
}

/* After a success, voting bad again takes as many consecutive failures as trip a key with
 * little traffic. A vote that flipped with every trial could reach agreement by chance. */
bool local_eject_is_bad(const struct local_eject *local_eject,
                        const struct breaker_rules *rules, uint64_t now_ms)
{
    return local_eject_is_on(local_eject, now_ms) &&
           (!local_eject->has_succeeded || local_eject->failures >= rules->consecutive);
}

bool local_eject_try(struct local_eject *local_eject, uint64_t now_ms)
{
    if (!local_eject_is_on(local_eject, now_ms) || now_ms < local_eject->trial_ms)
        return false;
    local_eject->trial_ms = now_ms + LOCAL_EJECT_TRIAL_MS;
    return true;
}

void local_eject_tried(struct local_eject *local_eject, const struct breaker_rules *rules,
                       bool is_good, uint64_t now_ms)
{
    if (!local_eject_is_on(local_eject, now_ms))
        return;
    if (!is_good) {
        local_eject->until_ms = now_ms + rules->local_eject_ms;
        local_eject->successes = 0;
        local_eject->failures++;
        return;
    }
    local_eject->has_succeeded = true;
    local_eject->failures = 0;
    if (++local_eject->successes >= LOCAL_EJECT_SUCCESSES)
        local_eject->until_ms = 0;
}
