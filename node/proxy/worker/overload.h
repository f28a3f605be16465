/* What a worker does when it has too much to do: requests that matter less are refused
 * first, and before the node's memory is gone connections are not kept, then nothing new is
 * taken.
 *
 * Too much is a loop that comes late to its requests (`overload.loopLag`), or buffers that
 * fill up (`overload.bufferMemory`); each request under way counts there with what it
 * holds. The admin API and its health checks are served by another thread and never
 * refused. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_OVERLOAD_H
#define GW_NODE_PROXY_WORKER_OVERLOAD_H

#include "node/balance/shedding.h"
#include "node/observe/metrics.h"
#include "node/policy/policy.h"

/* Load shedding begins at this percentage of the memory for buffers. */
#define OVERLOAD_BUFFERS_FINE 80u

struct runtime_config;
struct worker;

struct overload {
    struct shedding shedding;
    struct shedding_ration ration; /* while the region bears more than its capacity */
    uint64_t update_ms;            /* when to look again */
    uint64_t late_us;              /* the most since then */
    uint64_t fine_us;              /* how late is fine; 0: before the first configuration */
    uint64_t (*memory_used_bytes)(void);         /* of the process; NULL: not known */
    uint32_t keep_alive_off_share, reject_share; /* thresholds for the next two */
    bool keeps_no_connection;                    /* memory is scarce */
    bool takes_nothing;                          /* it is nearly gone */
    struct metric_cell *shed[POLICY_TIERS], *level, *memory;
};

void overload_init(struct worker *worker, struct metrics *metrics,
                   uint64_t (*memory_used_bytes)(void));
/* To the newest configuration. */
void overload_set(struct worker *worker, const struct runtime_config *runtime);
void overload_update(struct worker *worker, uint64_t now_ms);
/* How full the buffers are, in percent of what is fine. */
unsigned overload_buffers(const struct worker *worker);
/* Once a second. */
void overload_sweep(struct worker *worker);

/* Once per turn of the loop. */
static inline void overload_turn(struct worker *worker, struct overload *overload,
                                 uint64_t now_ms)
{
    if (now_ms >= overload->update_ms)
        overload_update(worker, now_ms);
}

/* A request begins at `at_us`, in a turn of the loop that began at `turn_ms`. */
static inline void overload_note(struct overload *overload, uint64_t at_us,
                                 uint64_t turn_ms)
{
    if (at_us > turn_ms * 1000 + overload->late_us)
        overload->late_us = at_us - turn_ms * 1000;
}

#endif
