/* Bans, as a node has them: it keeps out for a while who fails too often here, tells the
 * leader, and follows what the cluster has decided (raft/fsm/bans.h). While it leads it
 * hears the others and proposes what is borne out (resilience/traffic/ban.h). Workers get
 * all of it as one set, anew with each change. Without a quorum local bans go on, and so do
 * those of the cluster until their time is over by this node's clock. Loop's thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_BANS_H
#define GW_NODE_CONTROL_TRAFFIC_BANS_H

#include "base/json_write.h"
#include "model/formats/types.h"

struct banned;
struct control;
struct local_ban;
struct strike;

struct ban_state {
    struct local_ban *locals; /* owned; NULL before the first */
    size_t local_count;
    struct ban_bench *bench;          /* owned; the leader's; NULL before the first word */
    struct banned *cluster, *current; /* owned references: decided; with ours. NULL: none */
    uint64_t looked_index;            /* that was visible at the last look */
    uint64_t changed;  /* index of the entry that last changed any, as read */
    uint64_t until_ms; /* log time: when the first of those ends */
    uint64_t due_ms;   /* log time: a tick is to say so; 0: none */
    uint64_t again_ms; /* the leader is told, and asked, not before */
    bool is_telling, is_out;
    uint64_t local_total, dropped; /* dropped: there was no room for them */
};

/* Evidence of another room for the leader; it keeps nobody out here. */
void bans_accuse(struct control *control, const struct strike *strike, uint64_t now_ms);
/* This node's own that meet `client` are over. False: there were none. */
bool bans_pardon(struct control *control, const struct cidr *client);
/* The same, for people: an object each. */
void bans_emit_local(struct emit *emit, const struct control *control);

/* Returns the module's state. */
struct ban_state *ban_state(const struct control *control);

#endif
