/* Region failover: ACTIVE → DRAINING → EVACUATED → RECOVERING → ACTIVE.
 *
 * One function decides, from the leader's observation of each region. The leader runs it to
 * see whether anything would change, and if so proposes its observations. Every node's
 * state machine then runs it again. So an entry carries its evidence, no node has to trust
 * the leader's conclusion, and nothing is written while nothing changes.
 *
 * Invariants: at least one region is ACTIVE, and if any region is healthy, a healthy one
 * takes traffic. The exception is a region that an operator evacuated: it is rescued
 * (reactivated) only after all ACTIVE regions have been down for `evacuate_after_ms`. Pure;
 * time is log time. */
#ifndef GW_RESILIENCE_TRAFFIC_REGION_H
#define GW_RESILIENCE_TRAFFIC_REGION_H

#include "base/buffer.h"
#include "base/error.h"
#include "resilience/breaker/flap_damping.h"

#define REGIONS_MAX      32
#define REGION_NAME_SIZE 64
#define REGION_STEPS_MAX 8
#define REGION_SHARE_ALL 10000u /* shares are in hundredths of a percent */

enum region_phase { REGION_ACTIVE, REGION_DRAINING, REGION_EVACUATED, REGION_RECOVERING };

/* Why it is in its phase. */
enum region_cause {
    REGION_CAUSE_NONE,  /* always was ACTIVE */
    REGION_ABSENT,      /* no node could reach it */
    REGION_FAILING,     /* its own nodes vote that it is failing */
    REGION_BY_OPERATOR, /* and only an operator, or a rescue, brings it back */
    REGION_BY_DRILL,    /* the end of the drill brings it back */
    REGION_CLEAN,       /* healthy for long enough */
    REGION_RESCUED,     /* no other region was healthy */
    REGION_CAUSES
};

/* Cluster.failover. */
struct region_rules {
    bool is_auto; /* may evacuate by itself */
    uint64_t evacuate_after_ms, clean_for_ms, step_ms;
    uint32_t steps[REGION_STEPS_MAX], step_count; /* above 0 */
    struct damping_rules damping;
    /* An operator's evacuation survives short outages elsewhere, and a rescue only suspends
     * it. Not part of an entry: it follows from the stored format. */
    bool keeps_orders;
};

/* The leader's observation of a region. Every region has one, ACTIVE or not. Durations are
 * uninterrupted, and restart with each leader. */
struct region_observation {
    struct slice name;
    bool is_well;        /* it is reachable, and its nodes do not vote it failing */
    uint64_t absent_ms;  /* unheard by all nodes, witnesses included; 0: it is heard */
    uint64_t failing_ms; /* 0: it is not */
    uint64_t clean_ms;   /* healthy */
    bool may_fail_back;  /* automatically */
    uint64_t load;       /* requests a second */
    uint64_t capacity;   /* the same; 0: unknown */
};

struct region {
    char name[REGION_NAME_SIZE];
    enum region_phase phase;
    enum region_cause cause;
    uint64_t since_ms; /* of the phase, and of the step while it recovers */
    uint64_t until_ms; /* of DRAINING */
    uint32_t step;     /* of RECOVERING */
    struct damping damping;
    /* From stored format 5 on; else 0. */
    uint64_t index;   /* of the entry that began the phase */
    uint64_t seen_ms; /* for how long the leader had seen its cause by then */
    /* From stored format 7 on: an operator took it out, and a rescue overrides that. */
    bool is_order_suspended;
};

/* Sorted by name. A region that is not listed is ACTIVE and has not changed recently. */
struct regions {
    struct region items[REGIONS_MAX];
    uint32_t count;
};

/* The observations must be sorted by name, unique and at most REGIONS_MAX; otherwise
 * nothing is decided. Returns whether anything changed. */
bool regions_decide(struct regions *regions, const struct region_rules *rules,
                    const struct region_observation *observations, uint32_t count,
                    uint64_t now_ms);

enum region_order_type { REGION_DRAIN, REGION_EVACUATE, REGION_RESTORE };
struct region_order {
    enum region_order_type type;
    struct slice name;
    uint64_t over_ms; /* of DRAIN */
    bool is_forced;   /* evacuation: ignore the capacity of the others, but keep the last
                         region. RESTORE: at once, whatever its health */
    bool is_drill;
    bool counts_the_unwell; /* before stored format 5: unhealthy regions add capacity */
};
/* Applies an operator's order. On GW_NOT_FOUND or GW_CONFLICT nothing changes and `err`
 * gives the reason. Repeating an order returns GW_OK. */
enum result regions_order(struct regions *regions, const struct region_order *order,
                          const struct region_observation *observations, uint32_t count,
                          uint64_t now_ms, struct error *err);

/* Ends a drill that began at `begun_ms` on region `name` (may be empty). Regions that were
 * evacuated for it take traffic again, at once and without a penalty. Returns false if
 * there were none. */
bool regions_end_drill(struct regions *regions, struct slice name, uint64_t begun_ms,
                       uint64_t now_ms);

/* Returns NULL for a region that is ACTIVE and has no recent change. */
const struct region *regions_find(const struct regions *regions, struct slice name);
enum region_phase regions_phase(const struct regions *regions, struct slice name);
/* The part of its entry traffic that a region gets now. */
uint32_t regions_share(const struct regions *regions, const struct region_rules *rules,
                       struct slice name, uint64_t now_ms);

/* The earliest time of its next phase or step change if the observation stays the same; 0:
 * no timed change. */
uint64_t regions_next_ms(const struct regions *regions, const struct region_rules *rules,
                         const struct region_observation *observation, uint64_t now_ms);

void regions_pack(struct buffer *out, const struct regions *regions);
bool regions_unpack(struct slice bytes, struct regions *ret_regions);

/* The body of an entry: the observations and, optionally, an operator's order. */
struct region_act {
    struct region_rules rules;
    uint32_t observation_count;
    struct region_observation observations[REGIONS_MAX]; /* by name */
    bool has_order;
    struct region_order order;
};
void region_act_pack(struct buffer *out, const struct region_act *act);
/* Slices borrow the bytes. */
bool region_act_unpack(struct slice bytes, struct region_act *ret_act);

/* "active"; "absent". */
const char *region_phase_name(enum region_phase phase);
const char *region_cause_name(enum region_cause cause);

#endif
