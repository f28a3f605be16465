/* The step-down rules. The member evaluates them ten times a second. */
#include "raft/rules/step_down.h"

#include <string.h>

static void note_loss(struct step_down *step_down, uint64_t now_ms)
{
    memmove(&step_down->lost_ms[1], &step_down->lost_ms[0],
            sizeof step_down->lost_ms - sizeof step_down->lost_ms[0]);
    step_down->lost_ms[0] = now_ms;
    uint64_t oldest_ms = step_down->lost_ms[STEP_DOWN_LOSSES - 1];
    if (oldest_ms != 0 && now_ms - oldest_ms <= STEP_DOWN_WINDOW_MS)
        step_down->backoff_until_ms = now_ms + STEP_DOWN_BACKOFF_MS;
}

struct step_down_advice step_down_next(struct step_down *step_down,
                                       const struct step_down_input *news, uint64_t now_ms)
{
    struct step_down_advice advice = {false, 1, NULL};
    uint64_t stall_ms = 4ull * news->election_ms;
    bool must_not = news->is_stopping || news->is_quarantined;
    bool is_low = news->is_disk_low && news->has_successor;
    uint64_t patience_ms = must_not ? STEP_DOWN_MUST_MS
                           : is_low ? STEP_DOWN_LOW_MS
                                    : STEP_DOWN_RETRY_MS;

    if (stall_ms < STEP_DOWN_STALL_MS)
        stall_ms = STEP_DOWN_STALL_MS;
    if (news->transfers != step_down->transfers)
        step_down->is_giving_up = true;
    step_down->transfers = news->transfers;
    if (step_down->was_leader && !news->is_leader && !step_down->is_giving_up)
        note_loss(step_down, now_ms);
    if (!news->is_leader)
        step_down->is_giving_up = false;
    step_down->was_leader = news->is_leader;

    bool is_stalled = news->disk_wait_ms >= stall_ms;
    if (is_stalled)
        step_down->backoff_until_ms = now_ms + STEP_DOWN_BACKOFF_MS;
    bool is_backing_off = now_ms < step_down->backoff_until_ms;
    if (is_backing_off || must_not || news->is_disk_low)
        advice.handicap = STEP_DOWN_HANDICAP;
    if (news->is_leader && (is_backing_off || must_not || is_low) &&
        (step_down->handed_ms == 0 || now_ms - step_down->handed_ms >= patience_ms)) {
        step_down->handed_ms = now_ms;
        advice.hand_over = true;
        advice.why = news->is_stopping      ? "it is shutting down"
                     : news->is_quarantined ? "its state has diverged"
                     : is_stalled           ? "its disk is stalled"
                     : is_low               ? "its disk is low"
                                            : "it was unstable recently";
    }
    return advice;
}
