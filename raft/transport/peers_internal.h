/* Declarations shared by the peers*.c files. Member thread only. */
#ifndef GW_RAFT_TRANSPORT_PEERS_INTERNAL_H
#define GW_RAFT_TRANSPORT_PEERS_INTERNAL_H

#include "raft/transport/peers.h"

#define BACKOFF_MAX_MS 1000
#define LINK_UNUSED_MS 10000 /* until a link that is not kept is closed */

/* Whether this node keeps both links to the peer open at all times. */
static inline bool peers_keeps_links(const struct peers *peers, const struct peer *peer)
{
    return !peers->is_large || peers->is_voter || peer->is_voter;
}

/* peers_status.c */
void peers_status_tick(struct peers *peers, uint64_t now_ms);
void peers_status_send(struct peers *peers, struct peer *peer);
/* Returns whether the status differs from the stored one. */
bool peers_status_store(struct peer *peer, struct slice status);
/* Handle PEER_STATUS_QUERY and PEER_STATUSES. GW_MALFORMED: the frame does not decode. */
enum result peers_status_respond(struct peers *peers, struct link *link,
                                 struct slice query);
enum result peers_status_take(struct peers *peers, uint64_t from, struct slice body);

/* The link_events.on_frame of every peer link. `owner` is the struct peers. */
enum result peers_on_frame(struct link *link, uint8_t type, struct slice body, void *owner);

#endif
