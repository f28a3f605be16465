/* Ownership of the keys of shared rate limits. From stored format 7 on, owners serve only
 * strict limits (token_owner.h), and parts and floors matter only to the previous release.
 *
 * Counters stay out of the log. It holds this record: the owner of each range of keys, who
 * grants rates to the others for two seconds at a time (quota_owner.h), and each node's
 * floor, the part of every limit that it may let through when it hears from no owner. A
 * part is a millionth of a limit, so the record says nothing of limits and does not change
 * with them.
 *
 * A range is moved once its owner has surely noticed that it lost it: he grants only for
 * his lease after he asked a leader who was confirmed later, and the leader waits
 * longer than that. Floors change in two entries: first they shrink, and owners keep the
 * greater of old and new; once every member has gone by that for as long as a grant lasts,
 * they grow, and no more is kept than is used. Before there is a record, each node uses an
 * even part of every limit.
 *
 * How long leases last changes in the same two entries: meanwhile who holds one goes by the
 * shorter time, and who waits for its end by the longer. Pure functions of state and time.
 */
#ifndef GW_RESILIENCE_QUOTA_QUOTA_H
#define GW_RESILIENCE_QUOTA_QUOTA_H

#include "base/buffer.h"

#define QUOTA_WHOLE  1000000u          /* parts of a limit */
#define QUOTA_FLOORS (QUOTA_WHOLE / 4) /* of all nodes together */
#define QUOTA_SPREAD 16u               /* ranges of limits that the whole cluster shares */
#define QUOTA_RANGES (QUOTA_SPREAD + 32u) /* and one for each region */
#define QUOTA_NODES  32u

#define QUOTA_BY_DEMAND UINT32_MAX /* a region without a fixed share */
#define QUOTA_GATHER_MS 1500       /* the first owners are chosen from who asked by then */

/* Cluster.quotas */
struct quota_leases {
    uint32_t ownership_ms, grant_ms;
};
#define QUOTA_LEASES ((struct quota_leases){5000, 2000}) /* before there is a record */

/* What follows from them; in brackets by default. */
struct quota_times {
    uint32_t lease_ms;   /* an owner's, from asking; CLOCK_BOOTTIME (5 s) */
    uint32_t move_ms;    /* the leader's, from its last answer; CLOCK_MONOTONIC (5.25 s) */
    uint32_t stand_ms;   /* between a node's questions to the leader (1 s) */
    uint32_t silent_ms;  /* who did not ask for this long is gone (3 s) */
    uint32_t grant_ms;   /* a grant's, from asking for it; CLOCK_BOOTTIME (2 s) */
    uint32_t renew_ms;   /* it is asked for again (0.4 s) */
    uint32_t reserve_ms; /* an owner's, from granting; a new one waits as long (2.1 s) */
    uint32_t lend_ms;    /* a floor is lent on an acknowledged grant this young (1.74 s) */
    uint32_t floor_ms;   /* a node's, from its last receipt of a grant (4 s) */
};

struct quota_range {
    uint64_t region; /* hash of its name; 0: all regions */
    uint64_t owner;  /* 0: none yet */
    uint64_t epoch;  /* another with each owner */
};
/* What a node may use, and what others allow for, which is never less at any time. */
struct quota_bounds {
    uint32_t used, kept;
};
struct quota_seat {
    uint64_t node, region;
    struct quota_bounds shared,
        regional;   /* floors: parts of the cluster's limits, its region's */
    uint32_t share; /* its region's parts of the cluster's limits, or QUOTA_BY_DEMAND */
};
struct quota_record {
    uint64_t version; /* 0: there is none */
    struct quota_bounds ownership_ms, grant_ms;
    uint32_t range_count, seat_count;
    struct quota_range ranges[QUOTA_RANGES];
    struct quota_seat seats[QUOTA_NODES];
};

void quota_record_pack(struct buffer *out, const struct quota_record *record);
bool quota_record_unpack(struct slice bytes, struct quota_record *ret_record);
/* The number of the range that a key belongs to; `region` 0: shared by all. UINT32_MAX:
 * nobody counts it yet. */
uint32_t quota_range_of(const struct quota_record *record, uint64_t region, uint64_t key);
const struct quota_seat *quota_seat_of(const struct quota_record *record, uint64_t node);
struct quota_times quota_times_of(const struct quota_record *record);

/* The nodes that have a part of the cluster's limits together: those of a region with a
 * fixed share, or all others, who have the rest. */
struct quota_circle {
    uint32_t seats; /* bits, by their places in the record */
    uint32_t parts;
};
struct quota_circle quota_circle_of(const struct quota_record *record,
                                    const struct quota_seat *seat);

/* A floor that would not let a single call through is none: then all of the limit is
 * granted. */
static inline uint32_t quota_floor_for(uint32_t floor, uint64_t burst, bool is_strict)
{
    return is_strict || burst * floor < QUOTA_WHOLE ? 0 : floor;
}

/* ---- the leader's part ---- */

struct quota_node {
    uint64_t id, region;
    uint32_t share; /* as of a seat */
    bool is_late;   /* it joined after the limits were configured */
};
/* What a node uses before there is a record, of the cluster's limits or its region's: an
 * even part, and none if it is late, since others may not know of it. */
uint32_t quota_first_part(const struct quota_node *nodes, uint32_t count, uint64_t id,
                          bool is_regional);

struct quota_heard {
    uint64_t node;
    uint64_t asked_ms, answered_ms; /* 0: never in this term */
    uint64_t version, version_ms;   /* of the record that it goes by, and since when */
};
struct quota_lead {
    struct quota_times times; /* of the record in force */
    uint64_t began_ms;
    uint64_t heard_ms; /* anybody for the first time; 0: nobody yet */
    uint32_t heard_count;
    struct quota_heard heard[QUOTA_NODES];
    uint64_t moving; /* ranges that a proposal takes away from their owners */
};

/* Once the barrier of its term is applied. */
void quota_lead_begin(struct quota_lead *lead, uint64_t now_ms);
/* A node asks; say so before the leader has itself confirmed. */
void quota_lead_heard(struct quota_lead *lead, uint64_t node, uint64_t version,
                      uint64_t now_ms);
/* Confirmed: the ranges that are the node's, as bits. It is what the answer says. */
uint64_t quota_lead_answer(struct quota_lead *lead, const struct quota_record *record,
                           uint64_t node, uint64_t now_ms);
/* The next record, to be proposed. False: nothing is to change. Until it is settled, the
 * ranges that it moves are confirmed to nobody. */
bool quota_lead_next(struct quota_lead *lead, const struct quota_record *record,
                     const struct quota_node *nodes, uint32_t count,
                     struct quota_leases leases, uint64_t now_ms,
                     struct quota_record *ret_next);
/* It is applied, or surely will not be. */
void quota_lead_settled(struct quota_lead *lead);

#endif
