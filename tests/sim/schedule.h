/* The faults of a run and their times, generated from a seed or read from a file.
 *
 * A fault names machines by slot; 0 means the leader at that time. Each kind interprets
 * `amount` in its own way, and accepts any number. Faults are independent: removing one
 * leaves the rest unchanged, which shrinking relies on. */
#ifndef GW_TESTS_SIM_SCHEDULE_H
#define GW_TESTS_SIM_SCHEDULE_H

#include "base/error.h"

#include <stddef.h>
#include <stdio.h>

#ifndef SCHEDULE_SLOTS /* sim_large has 250 */
#define SCHEDULE_SLOTS 7
#endif
#define SCHEDULE_IS_LARGE (SCHEDULE_SLOTS > 7)
#define SCHEDULE_SERVICES 6 /* the maximum, which also enables egress checks */

enum fault_kind {
    FAULT_CRASH,
    FAULT_POWER,
    FAULT_POWER_LATE,
    FAULT_CRASH_AT_DISK,
    FAULT_CRASH_AFTER_SEND,
    FAULT_CRASH_MANY,
    FAULT_ROLLING,
    FAULT_ISOLATE,
    FAULT_ISOLATE_LEADER,
    FAULT_HALVES,
    FAULT_ONE_WAY,
    FAULT_DEAF,
    FAULT_MUTE,
    FAULT_RING,
    FAULT_BRIDGE,
    FAULT_REGION_CUT,
    FAULT_REGION_FAR,
    FAULT_LOSS,
    FAULT_FLAKY,
    FAULT_DUPLICATE,
    FAULT_REORDER,
    FAULT_SLOW_NET,
    FAULT_SLOW_DISK,
    FAULT_STALLED_DISK,
    FAULT_FULL_DISK,
    FAULT_FAILING_DISK,
    FAULT_DRIFT,
    FAULT_WALL_JUMP,
    FAULT_PAUSE,
    FAULT_ANSWERS_LOST,
    FAULT_HELD,
    FAULT_TRANSFER,
    FAULT_JOIN,
    FAULT_REMOVE,
    FAULT_STANDBY,
    FAULT_VOTER,
    FAULT_REPLACE,
    /* With upstreams only; health.h. */
    FAULT_UPSTREAM,
    FAULT_UPSTREAM_FLAPS,
    FAULT_UPSTREAM_PATH,
    FAULT_UPSTREAM_REGION,
    FAULT_POISON,
    FAULT_LIAR,
    FAULT_SILENCE,
    FAULT_SERVICE_EDIT,
    FAULT_SERVICE_GONE,
    FAULT_FORCE,
    FAULT_REGION_ORDER,
    /* Only with the maximum number of Services. */
    FAULT_WAY,
    FAULT_KINDS
};

/* Which messages FAULT_HELD delays from `a` to `b`, or to all if `b` is `a`. The amount
 * is one of these or a libraft message type (1 to 6, without pre-votes), plus ten times
 * the delay in milliseconds. A delay of 0 drops the message. */
enum held_what { HELD_ALL = 0, HELD_PRE_VOTE = 7, HELD_PRE_VOTE_RESULT = 8, HELD_DUMP = 9 };

struct fault {
    enum fault_kind kind;
    uint64_t at_ms, for_ms;
    int a, b; /* slots; 0: the leader */
    uint64_t amount;
};

struct schedule {
    uint64_t seed, seconds;
    unsigned founders, regions, region_delay_ms, voters;
    unsigned services; /* 0: no upstreams */
    bool is_fifo, gathers;
    unsigned workarounds_off;
    const char *injected_bug; /* base/injected_bug.h; borrowed, or NULL */
    bool is_lying;            /* every disk ignores syncs */
    struct fault *faults;     /* owned, by time */
    size_t count;
};

/* The bug that a saved schedule finds. With the bug, it must fail for one of `tries`
 * seeds starting at its own; without it, that seed must pass. A bug that shows only
 * together with another injected bug is compared with that one alone. */
struct schedule_aim {
    char injected_bug[64], beside[64]; /* "": none */
    unsigned tries;
};

/* The bit of a machine in a fault's mask. The machines of a large cluster share the bits,
 * and those that share one are in the same region. */
static inline int schedule_bit(int slot)
{
    return (slot - 1) % 30 + 1;
}

const char *fault_name(enum fault_kind kind);
void schedule_draw(uint64_t seed, uint64_t seconds, struct schedule *ret_schedule);
/* Generates a schedule that includes upstreams and their faults. */
void schedule_draw_upstreams(uint64_t seed, uint64_t seconds,
                             struct schedule *ret_schedule);
/* Line by line: `seed N`, `seconds N`, `founders N`, `regions N`, `delay MS`, `voters N`,
 * `fifo 0|1`, `gathers 0|1`, `services N`, `at MS KIND A B AMOUNT for MS`, `# …`; and
 * `plant NAME`, `beside NAME`, `tries N`, which make the aim. */
enum result schedule_read(const char *path, struct schedule *ret_schedule,
                          struct schedule_aim *ret_aim, struct error *err);
void schedule_print(const struct schedule *schedule, FILE *out);
void schedule_free(struct schedule *schedule);

#endif
