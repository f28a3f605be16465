/* A trim waits until the changes have stopped and are compiled, because that work would use
 * the returned pages again. */
#include "node/control/storage/trim_schedule.h"

void trim_schedule_add_changes(struct trim_schedule *schedule, size_t count,
                               uint64_t now_ms)
{
    const uint64_t quiet_ms = now_ms + TRIM_QUIET_MS;

    schedule->changed_count += count;
    if (schedule->changed_count < TRIM_CHANGED_OBJECTS_MIN)
        return;
    schedule->changed_count = 0;
    if (schedule->due_ms == 0 || schedule->is_repeat)
        schedule->latest_ms = now_ms + TRIM_POSTPONED_MAX_MS;
    schedule->due_ms = quiet_ms < schedule->latest_ms ? quiet_ms : schedule->latest_ms;
    schedule->is_repeat = false;
}

bool trim_schedule_take_due(struct trim_schedule *schedule, bool is_compiling,
                            uint64_t now_ms)
{
    if (schedule->due_ms == 0 || now_ms < schedule->due_ms ||
        (is_compiling && now_ms < schedule->latest_ms))
        return false;
    schedule->due_ms = schedule->is_repeat ? 0 : now_ms + TRIM_REPEAT_AFTER_MS;
    schedule->is_repeat = !schedule->is_repeat;
    return true;
}
