/* Plans Raft membership changes: which nodes should be voters. A pure function.
 *
 * It compares the node records with the Raft configuration and returns the next single
 * change, if any. The caller makes it and asks again once the voters hold it (the replica
 * enforces workaround G). The goals, in order of priority:
 *
 *   quorum    after any change, the reachable voters are still a majority
 *   count     an odd number of voters, as many as are eligible and at most `voters`;
 *             promotion comes before removal
 *   liveness  a voter unseen for replace_ms is replaced by a standby that has caught
 *             up, and stays if there is none
 *   roles     nodes with the role "voter" come before those with "auto"
 *   spread    voters are in as many regions as possible
 *
 * Only the leader calls it. The caller keeps `struct membership_plan` between calls and
 * clears it when leadership changes. */
#ifndef GW_RAFT_RULES_MEMBERSHIP_PLAN_H
#define GW_RAFT_RULES_MEMBERSHIP_PLAN_H

#include "base/cluster/cluster_size.h"
#include "raft/replica/replica.h"

#define MEMBERSHIP_PLAN_NODES CLUSTER_MEMBERS_MAX

enum membership_plan_request {
    MEMBERSHIP_PLAN_AUTO,
    MEMBERSHIP_PLAN_VOTER,
    MEMBERSHIP_PLAN_STANDBY,
    MEMBERSHIP_PLAN_WITNESS
};

/* A node as its record and its link describe it. */
struct membership_plan_node {
    uint64_t id;
    enum membership_plan_request wish;
    uint64_t region; /* hash of its name: voters are spread over regions */
    bool reachable;  /* now; the leader itself is */
};

struct membership_plan_options {
    unsigned voters;     /* at most this many: 1, 3, 5, 7 */
    uint64_t stable_ms;  /* caught up and reachable for so long before promotion; 10,000 */
    uint64_t grow_ms;    /* instead, while there are fewer than three voters; 500 */
    uint64_t lag;        /* entries behind that still count as caught up; 250 */
    uint64_t replace_ms; /* a voter unseen for this long is replaced; 10,000 */
};

struct membership_plan {
    struct {
        uint64_t id;
        uint64_t caught_up_ms; /* since when it has been caught up; 0: it is not */
        uint64_t seen_ms;      /* when it was last reachable, or first asked about */
    } nodes[MEMBERSHIP_PLAN_NODES];
    size_t count;
};

enum membership_plan_step {
    MEMBERSHIP_PLAN_NOTHING,
    MEMBERSHIP_PLAN_ADD,
    MEMBERSHIP_PLAN_ASSIGN,
    MEMBERSHIP_PLAN_REMOVE,
    MEMBERSHIP_PLAN_TRANSFER /* leadership to `id`, which then changes this leader's role */
};

struct membership_plan_change {
    enum membership_plan_step step;
    uint64_t id;
    enum replica_role role;
};

void membership_plan_reset(struct membership_plan *membership_plan);
/* `now_ms` is above 0 and never goes back. */
struct membership_plan_change membership_plan_next(
    struct membership_plan *membership_plan, const struct membership_plan_options *options,
    const struct replica_view *view, const struct membership_plan_node *nodes,
    size_t node_count, uint64_t now_ms);

#endif
