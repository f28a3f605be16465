/* Detects time in which a worker did not run: SIGSTOP, a stalled VM, a CPU quota.
 *
 * That time is the gateway's own. It is added to the worker's timeouts, and is neither a
 * latency sample nor evidence about an upstream or a client. Time that the worker spent
 * computing is load, not a pause. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_STALL_DETECT_H
#define GW_NODE_PROXY_WORKER_STALL_DETECT_H

#include "base/wheel.h"

#include <stdbool.h>

#define STALL_DETECT_HISTORY 16u

struct worker;

struct stall_detect {
    uint64_t limit_ms;           /* a later clock reading suggests a pause */
    uint64_t alive_ms;           /* when the worker was last known to run */
    uint64_t cpu_ms, sampled_ms; /* the thread's CPU time, and when that was read */
    uint64_t ended_ms;           /* of the last pause; 0: there was none */
    struct wheel_timer tick;     /* wakes the loop while requests are in flight */
    bool has_deferred;           /* timers were put off for one poll */
    unsigned series;             /* pauses that took most of the time since the first */
    uint64_t series_until_ms;    /* a later pause begins a new series */
    unsigned count;
    struct {
        uint64_t ended_ms, length_ms;
    } history[STALL_DETECT_HISTORY];
};

/* After the worker's loop is open. */
void stall_detect_init(struct worker *worker);
/* At the end of each turn of the loop. */
void stall_detect_turn(struct worker *worker, uint64_t now_ms);

void stall_detect_measure(struct worker *worker, uint64_t now_ms);
/* Notices a pause that has just ended, given a fresh reading of the monotonic clock. This
 * postpones the worker's deadlines and updates the loop's time. */
static inline void stall_detect_check(struct worker *worker,
                                      const struct stall_detect *pause, uint64_t now_ms)
{
    if (now_ms > pause->limit_ms)
        stall_detect_measure(worker, now_ms);
}

uint64_t stall_detect_sum_ms(const struct stall_detect *pause, uint64_t since_ms);
/* How long the worker was paused after `since_ms`. */
static inline uint64_t stall_detect_since_ms(const struct stall_detect *pause,
                                             uint64_t since_ms)
{
    return pause->ended_ms <= since_ms ? 0 : stall_detect_sum_ms(pause, since_ms);
}

/* Whether pauses make up so much of an interval that its length means nothing. A long
 * timeout on a host with frequent short stalls still counts. */
static inline bool stall_detect_distorts(const struct stall_detect *pause,
                                         uint64_t since_ms, uint64_t length_ms)
{
    return stall_detect_since_ms(pause, since_ms) > length_ms / 4;
}

#endif
