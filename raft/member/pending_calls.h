/* Pending member requests (struct member_request) and their deadlines. Each is returned to
 * its sender exactly once, whatever the outcome. Member thread only. */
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
void pending_calls_take(struct pending_calls *calls, struct member_request *call);
/* Completes a proposal or barrier with the replica's result. */
void pending_calls_replica_reply(struct pending_calls *calls, void *tag,
                                 const struct replica_reply *reply);
/* Completes a forwarded request. Ignored if the request is no longer pending. */
void pending_calls_forward_reply(struct pending_calls *calls, uint64_t from, uint64_t id,
                                 struct slice payload);
/* The bulk link to a peer broke: what was sent over it has an unknown outcome. */
void pending_calls_link_down(struct pending_calls *calls, uint64_t peer);
/* Retries forwarding the requests that wait for a leader. */
void pending_calls_retry(struct pending_calls *calls);
/* Completes all requests: with GW_UNKNOWN_OUTCOME if they may have been executed, otherwise
 * with GW_CLOSED. */
void pending_calls_close(struct pending_calls *calls);

#endif
