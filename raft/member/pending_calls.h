/* Calls under way: who asked, what for, until when. Each goes back to its
 * asker exactly once, however it ends. Member thread only. */
#ifndef GW_RAFT_MEMBER_PENDING_CALLS_H
#define GW_RAFT_MEMBER_PENDING_CALLS_H

#include "raft/member/member.h"
#include "raft/transport/peers.h"

struct pending_calls {
    struct loop *loop;
    struct replica *replica;
    struct peers *peers;
    uint64_t self;
    struct list_link pending;
    uint64_t forward_next;
};

void pending_calls_init(struct pending_calls *calls, struct loop *loop,
                        struct replica *replica, struct peers *peers, uint64_t self);
/* Takes the call. */
void pending_calls_take(struct pending_calls *calls, struct member_call *call);
/* The replica's answer to a proposal or barrier. */
void pending_calls_replica_reply(struct pending_calls *calls, void *tag,
                                 const struct replica_reply *reply);
/* A forwarded request's answer; ignored when nobody waits for it any more. */
void pending_calls_forward_reply(struct pending_calls *calls, uint64_t from, uint64_t id,
                                 struct slice payload);
/* The bulk link to a peer broke: what was sent over it has an unknown outcome. */
void pending_calls_link_down(struct pending_calls *calls, uint64_t peer);
/* Tries again to forward what waits for a leader. */
void pending_calls_retry(struct pending_calls *calls);
/* Everything comes back: what may be done as GW_UNKNOWN_OUTCOME, the rest as GW_CLOSED. */
void pending_calls_close(struct pending_calls *calls);

#endif
