#include "raft/rules/clones.h"

bool clones_is_cloned(const struct clones *clones, uint64_t now_ms)
{
    return clones->is_confirmed && now_ms - clones->rival_last_ms < CLONES_REPORT_MS;
}

static bool keeps_admitted(const struct clones *clones, const struct clones_hello *hello,
                           uint64_t now_ms)
{
    const uint64_t silent_ms = now_ms - hello->heard_ms;

    if (clones->instance == 0 || hello->instance == 0 || hello->is_at_recorded_address)
        return false;
    if (hello->instance == clones->rival && clones->is_confirmed)
        return silent_ms < CLONES_HOLD_MS;
    return hello->has_link && silent_ms < CLONES_LIVE_MS;
}

enum clones_decision clones_decide(struct clones *clones, const struct clones_hello *hello,
                                   uint64_t now_ms)
{
    if (hello->instance == clones->instance) {
        clones->is_at_recorded_address |= hello->is_at_recorded_address;
        return CLONES_SAME;
    }
    if (!keeps_admitted(clones, hello, now_ms)) {
        /* An unconfirmed rival was a restart. It must not count against the next one. */
        if (hello->instance == clones->rival || !clones->is_confirmed)
            *clones = (struct clones){0};
        clones->instance = hello->instance;
        clones->is_at_recorded_address = hello->is_at_recorded_address;
        return CLONES_REPLACE;
    }
    /* Several clones take turns here, so the first time belongs to all of them. */
    if (clones->rival == 0 || now_ms - clones->rival_last_ms >= CLONES_REPORT_MS) {
        clones->rival_first_ms = now_ms;
        clones->is_confirmed = false;
    }
    clones->rival = hello->instance;
    clones->rival_last_ms = now_ms;
    clones->is_confirmed |= hello->heard_ms >= clones->rival_first_ms + CLONES_CONFIRM_MS;
    return clones->is_confirmed ? CLONES_REFUSE : CLONES_WAIT;
}
