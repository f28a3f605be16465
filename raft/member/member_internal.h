/* The state of the member thread, private to raft/member. */
#ifndef GW_RAFT_MEMBER_MEMBER_INTERNAL_H
#define GW_RAFT_MEMBER_MEMBER_INTERNAL_H

#include "raft/fsm/fsm.h"
#include "raft/member/member.h"
#include "raft/member/pending_calls.h"
#include "raft/rules/step_down.h"

#include <stdatomic.h>

struct member {
    uv_loop_t uv;
    uv_thread_t thread;
    uv_timer_t tick;
    struct wakeup store_wake;
    uv_check_t turn_end; /* flushes the messages of one loop iteration together */
    struct loop loop;
    struct mailbox inbox;
    struct mailbox *control; /* borrowed */
    struct env *env;         /* borrowed */
    struct fsm fsm;
    struct member_stopwatch applying;
    struct store *store;
    struct replica *replica;
    struct peers peers;
    struct pending_calls calls;
    struct membership_plan membership_plan;
    struct member_settings shape;
    struct raft_timeouts raft_timeouts;
    uint64_t round_trip_ms; /* the last known value; 0: none */
    struct step_down step_down;
    unsigned applied_heartbeat_ms, applied_election_ms,
        applied_handicap; /* last passed to the replica */
    struct member_node nodes[PEER_MAX];
    struct member_stale_peer formers[PEER_MAX];
    size_t former_count;
    uint64_t formers_at_ms;
    size_t node_count;
    uint64_t id;
    uint64_t peers_at_ms, membership_plan_at_ms, raft_timeouts_at_ms, view_at_ms;
    uint64_t visible_told, visible_told_ms;
    bool have_peers_changed; /* since the last view */
    uint64_t life;
    bool is_disk_low;
    uint64_t successor;     /* the transfer target while the disk is low; 0: none */
    char *data_dir;         /* owned */
    struct list_link dumps; /* dump_work */
    uint64_t dumps_refused_logged, dumps_damaged_told, dump_told_ms;
    bool view_wanted, is_stopping, is_quarantined, has_thread, has_peers, is_closing,
        is_halted;
    _Atomic uint64_t turned_ms;
};

/* member_notify.c: posts pending notifications. Call it after every event. */
void member_settle(struct member *member);

/* member_reconcile.c: the leader reconciles the membership, and every node its timeouts. */
void member_reconcile_tick(struct member *member, uint64_t now_ms);

/* stale_peers.c: contacts the nodes that a recovery excluded, every ten seconds. */
void member_stale_peers_set(struct member *member, const struct member_options *options);
void member_formers_tick(struct member *member, uint64_t now_ms);

/* member_dump.c: dumps for peers, made and read on libuv's pool. */
void member_dump_options(struct replica_options *options);
/* Logs problems with a dump that this node is receiving. */
void member_dump_log_problems(struct member *member);

/* member_receive.c: callbacks of the replica and the peer links. `owner` is the member. */
extern const struct peers_events member_peers_events;
void member_replica_options(struct member *member, struct replica_options *options);

#endif
