/* Detects an index that is behind its target and does not advance.
 *
 * It counts samples, not time, so a pause of the observer does not make a node look
 * stuck. */
#ifndef GW_RAFT_RULES_PROGRESS_WATCH_H
#define GW_RAFT_RULES_PROGRESS_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#define PROGRESS_STUCK_SAMPLES 6

struct progress_watch {
    uint64_t index, target;
    uint64_t staged_pieces; /* a snapshot transfer is progress, although no index moves */
    unsigned still_samples;
};

static inline void progress_watch_sample(struct progress_watch *watch, uint64_t index,
                                         uint64_t target, uint64_t staged_pieces)
{
    const bool has_advanced = index != watch->index || staged_pieces > watch->staged_pieces;

    watch->still_samples = index >= target || has_advanced ? 0 : watch->still_samples + 1;
    watch->index = index;
    watch->target = target;
    watch->staged_pieces = staged_pieces;
}

static inline bool progress_watch_is_stuck(const struct progress_watch *watch)
{
    return watch->still_samples >= PROGRESS_STUCK_SAMPLES;
}

#endif
