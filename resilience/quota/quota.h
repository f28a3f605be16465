/* Ownership of the keys of shared rate limits. From stored format 7 on, owners serve only
 * strict limits (token_owner.h), and parts and floors matter only to the previous release.
 *
 * Counters stay out of the log, which holds only this record. It names the owner of each
 * key range, which grants rates to other nodes for two seconds at a time (quota_owner.h).
 * It also holds each node's floor: the part of every limit that the node may admit when no
 * owner responds. A part is a millionth of a limit, so the record does not depend on the
 * limits.
 *
 * A range moves only after its owner's lease must have expired. The lease runs from the
 * owner's request to a leader that was confirmed afterwards, and the leader waits longer
 * than the lease. Floors change in two entries. First they shrink, and owners reserve the
 * greater of the old and new values. Once every member has used that record for the
 * duration of a grant, they grow, and the surplus reserve is released. Before there is a
 * record, each node uses an equal part of every limit.
 *
 * Lease durations change in the same two entries. In between, a holder uses the shorter
 * time, and a node that waits for expiry the longer. Pure functions of state and time. */
#ifndef GW_RESILIENCE_QUOTA_QUOTA_H
#define GW_RESILIENCE_QUOTA_QUOTA_H

#include "base/buffer.h"
#include "base/cluster/cluster_size.h"

#define QUOTA_WHOLE  1000000u          /* parts of a limit */
#define QUOTA_FLOORS (QUOTA_WHOLE / 4) /* of all nodes together */
#define QUOTA_SPREAD 16u               /* ranges of limits that the whole cluster shares */
#define QUOTA_RANGES (QUOTA_SPREAD + 32u) /* and one for each region */
#define QUOTA_NODES  ((unsigned)CLUSTER_MEMBERS_MAX)

#define QUOTA_BY_DEMAND UINT32_MAX /* a region without a fixed share */
#define QUOTA_GATHER_MS 1500 /* first owners are chosen from the nodes heard by then */

/* Cluster.quotas */
struct quota_leases {
    uint32_t ownership_ms, grant_ms;
};
#define QUOTA_LEASES ((struct quota_leases){5000, 2000}) /* before there is a record */

/* The times derived from the leases; defaults in parentheses. */
struct quota_times {
    uint32_t lease_ms;  /* an owner's, from asking; CLOCK_BOOTTIME (5 s) */
    uint32_t move_ms;   /* the leader's, from its last response; CLOCK_MONOTONIC (5.25 s) */
    uint32_t stand_ms;  /* between a node's requests to the leader (1 s) */
    uint32_t silent_ms; /* a node silent for this long is considered gone (3 s) */
    uint32_t grant_ms;  /* a grant's, from asking for it; CLOCK_BOOTTIME (2 s) */
    uint32_t renew_ms;  /* a grant is renewed after this (0.4 s) */
    uint32_t reserve_ms; /* an owner's, from granting; a new one waits as long (2.1 s) */
    uint32_t lend_ms;    /* a floor is lent on an acknowledged grant this young (1.74 s) */
    uint32_t floor_ms;   /* a node's, from its last receipt of a grant (4 s) */
};

struct quota_range {
    uint64_t region; /* hash of its name; 0: all regions */
    uint64_t owner;  /* 0: none yet */
    uint64_t epoch;  /* changes with each owner */
};
/* What a node may use, and what the others reserve for it, which is never less. */
struct quota_bounds {
    uint32_t used, kept;
};
struct quota_member {
    uint64_t node, region;
    struct quota_bounds shared,
        regional;   /* floors: parts of the cluster's limits, its region's */
    uint32_t share; /* its region's parts of the cluster's limits, or QUOTA_BY_DEMAND */
};
struct quota_record {
    uint64_t version; /* 0: there is none */
    struct quota_bounds ownership_ms, grant_ms;
    uint32_t range_count, member_count;
    struct quota_range ranges[QUOTA_RANGES];
    struct quota_member members[QUOTA_NODES];
};

void quota_record_pack(struct buffer *out, const struct quota_record *record);
bool quota_record_unpack(struct slice bytes, struct quota_record *ret_record);
/* Returns the number of a key's range, or UINT32_MAX if there is none yet. `region` 0 means
 * a cluster-wide limit. */
uint32_t quota_range_of(const struct quota_record *record, uint64_t region, uint64_t key);
const struct quota_member *quota_member_of(const struct quota_record *record,
                                           uint64_t node);
struct quota_times quota_times_of(const struct quota_record *record);

/* A group of nodes that share a part of the cluster's limits: those of a region with a
 * fixed share, or all the others, which share the rest. */
struct quota_group {
    struct member_set members; /* by index in the record */
    uint32_t member_count;
    uint32_t parts;
};
struct quota_group quota_group_of(const struct quota_record *record,
                                  const struct quota_member *member);

/* A floor too small to admit one request counts as 0, and the whole limit is granted. */
static inline uint32_t quota_floor_for(uint32_t floor, uint64_t burst, bool is_strict)
{
    return is_strict || burst * floor < QUOTA_WHOLE ? 0 : floor;
}

/* ---- the leader's part ---- */

struct quota_node {
    uint64_t id, region;
    uint32_t share; /* see struct quota_member */
    bool is_late;   /* it joined after the limits were configured */
};
/* The part of a cluster or region limit that a node uses before there is a record. It is an
 * equal part, or 0 for a late node, because the others may not know of it. */
uint32_t quota_first_part(const struct quota_node *nodes, uint32_t count, uint64_t id,
                          bool is_regional);

struct quota_heard {
    uint64_t node;
    uint64_t asked_ms, answered_ms; /* 0: never in this term */
    uint64_t version, version_ms;   /* of the record that it uses, and since when */
};
struct quota_lead {
    struct quota_times times; /* of the record in force */
    uint64_t began_ms;
    uint64_t heard_ms; /* when the first node was heard; 0: none yet */
    uint32_t heard_count;
    struct quota_heard heard[QUOTA_NODES];
    uint64_t moving; /* ranges that a proposal takes away from their owners */
};

/* Call once the new leader has applied all entries of earlier terms. */
void quota_lead_begin(struct quota_lead *lead, uint64_t now_ms);
/* Records a node's request. Call it before confirming the leadership. */
void quota_lead_heard(struct quota_lead *lead, uint64_t node, uint64_t version,
                      uint64_t now_ms);
/* Call once the leadership is confirmed. Returns the node's ranges as bits, for the
 * response. */
uint64_t quota_lead_answer(struct quota_lead *lead, const struct quota_record *record,
                           uint64_t node, uint64_t now_ms);
/* Computes the next record to propose; false if nothing changes. Until the proposal is
 * settled, the ranges that it moves are not confirmed to any node. */
bool quota_lead_next(struct quota_lead *lead, const struct quota_record *record,
                     const struct quota_node *nodes, uint32_t count,
                     struct quota_leases leases, uint64_t now_ms,
                     struct quota_record *ret_next);
/* Call when the proposal was applied or has definitely failed. */
void quota_lead_settled(struct quota_lead *lead);

#endif
