/* The state of all members as this node sees it, from the node records, the Raft
 * configuration and the peers' status messages. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_MEMBERS_H
#define GW_NODE_CONTROL_CLUSTER_MEMBERS_H

#include "node/control/cluster/member_problems.h"
#include "node/control/util/nodes.h"
#include "node/steer/headroom.h"

struct control;
struct json_writer;

struct member_line {
    const struct node_entry *node; /* NULL if the member has no visible record */
    uint64_t id;
    const char *role, *state;
    bool is_reachable;
    bool is_available; /* reachable, and able to vote and to store entries */
    enum member_problem problem;
    bool has_status; /* `served`, `visible` and `lag` are known */
    uint64_t served, visible;
    uint64_t lag;     /* log entries behind the most advanced member */
    uint64_t seen_ms; /* the time since its last message */
    bool was_seen;
    bool is_voter;
    bool is_indirect; /* see struct member_peer */

    /* From its last status message. */
    bool is_halted, is_low; /* its disk has failed, or is low on space */
    bool is_quarantined;
    uint64_t resolver; /* enum resolver_availability */
    bool has_digest;
    uint64_t digest; /* of its state at `visible` */
    struct load_report load;
    uint64_t responded, failed, probes; /* since it started */
    struct slice hears; /* a packed array of the IDs of the peers that it reaches */
};

struct member_list {
    struct member_line lines[PEER_MAX];
    size_t count;
    unsigned voters, have, reachable; /* `have` counts the available voters */
    const char *health;               /* "ok", "degraded" or "no-quorum" */
};

/* The lines borrow from `control->nodes` and `control->view`. */
void members_gather(const struct control *control, struct member_list *ret_list);
/* The members that one member reaches, by its last status. */
struct member_set members_heard_by(const struct member_list *list,
                                   const struct member_line *line);
/* Emits the list as an array. */
void members_emit(struct json_writer *writer, const struct member_list *list);

/* The roles that an admin can give to a member. */
#define MEMBER_ROLE_NAMES "auto voter standby witness"

#endif
