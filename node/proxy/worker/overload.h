/* Measures a worker's load for load shedding (filters/shed.c), which rejects the least
 * important requests first. As the node's memory runs out, keep-alive is turned off, and
 * then all new work is rejected.
 *
 * The load is the lag of the loop (`overload.loopLag`) or the use of buffers
 * (`overload.bufferMemory`), whichever is higher. The admin API and its health checks run
 * on another thread and are never rejected. The worker's thread only. */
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
    struct shedding_ration ration; /* while the region is over its capacity */
    uint64_t update_ms;            /* when to measure again */
    uint64_t late_us;              /* the highest lag since the last update */
    uint64_t fine_us; /* the acceptable lag; 0: before the first configuration */
    uint64_t (*memory_used_bytes)(void);         /* of the process; NULL: not known */
    uint32_t keep_alive_off_share, reject_share; /* thresholds for the next two */
    bool keeps_no_connection;                    /* memory is scarce */
    bool takes_nothing;                          /* it is nearly gone */
    struct metric_cell *shed[POLICY_TIERS], *level, *memory;
};

void overload_init(struct worker *worker, struct metrics *metrics,
                   uint64_t (*memory_used_bytes)(void));
/* Applies the newest configuration. */
void overload_set(struct worker *worker, const struct runtime_config *runtime);
void overload_update(struct worker *worker, uint64_t now_ms);
/* The use of buffers, in percent of the level at which shedding begins. */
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
