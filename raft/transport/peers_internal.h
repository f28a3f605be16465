/* Declarations shared by peers.c and peers_frame.c. Member thread only. */
#ifndef GW_RAFT_TRANSPORT_PEERS_INTERNAL_H
#define GW_RAFT_TRANSPORT_PEERS_INTERNAL_H

#include "raft/transport/peers.h"

#define BACKOFF_MAX_MS 1000

/* The link_events.on_frame of every peer link. `owner` is the struct peers. */
enum result peers_on_frame(struct link *link, uint8_t type, struct slice body, void *owner);

#endif
