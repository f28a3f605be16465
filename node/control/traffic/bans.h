/* Client bans on one node. The node temporarily bans clients that fail too often, reports
 * them to the leader, and enforces the cluster's bans (raft/fsm/bans.h). The leader
 * collects the reports and proposes the bans that are confirmed (resilience/traffic/ban.h).
 * Workers get a new combined set after each change. Without a quorum, local bans still
 * work, and cluster bans last until they expire by this node's clock. Control thread
 * only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_BANS_H
#define GW_NODE_CONTROL_TRAFFIC_BANS_H

#include "base/json_write.h"
#include "model/formats/types.h"

struct ban_set;
struct control;
struct local_ban;
struct ban_candidate;

struct ban_state {
    struct local_ban *locals; /* owned; NULL before the first */
    size_t local_count;
    struct ban_reports *reports; /* owned; on the leader; NULL before the first report */
    struct ban_set *cluster, *current; /* owned: without and with local bans; or NULL */
    uint64_t looked_index;             /* the visible index at the last read */
    uint64_t changed;                  /* index of the last entry that changed a ban */
    uint64_t until_ms;                 /* log time: the earliest expiry */
    uint64_t due_ms;   /* log time: when to propose an expiry tick; 0: never */
    uint64_t again_ms; /* no report or proposal before this time */
    bool is_telling, is_out;
    uint64_t local_total, dropped; /* dropped: over the capacity */
};

/* Passes evidence from another module to the leader. It causes no local ban. */
void bans_report(struct control *control, const struct ban_candidate *strike,
                 uint64_t now_ms);
/* Lifts the local bans that overlap `client`. False: there were none. */
bool bans_lift_local(struct control *control, const struct cidr *client);
/* Emits one object for each local ban. */
void bans_emit_local(struct json_writer *writer, const struct control *control);

/* Returns the module's state. */
struct ban_state *ban_state(const struct control *control);

#endif
