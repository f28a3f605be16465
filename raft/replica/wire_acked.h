/* The two messages that detect a follower whose log went back in time
 * (raft/replica/replica_restored.c). They travel among the Raft messages; libraft never
 * sees them.
 *
 * msgpack array: format, type, term, index, index_term, wants_reply. */
#ifndef GW_RAFT_REPLICA_WIRE_ACKED_H
#define GW_RAFT_REPLICA_WIRE_ACKED_H

#include "base/buffer.h"

enum wire_acked_type {
    WIRE_ACKED_CHECK = 34, /* leader: this is the last entry that you acknowledged */
    WIRE_ACKED_LOST = 35   /* follower: my log does not have it */
};

struct wire_acked {
    enum wire_acked_type type;
    uint64_t term;              /* the sender's */
    uint64_t index, index_term; /* of the entry */
    bool wants_reply;           /* CHECK: reply even if the loss was reported before */
};

/* Whether the bytes are one of these messages; then call wire_acked_decode. */
bool wire_is_acked(struct slice bytes);
bool wire_acked_encode(struct buffer *out, const struct wire_acked *message);
/* Returns false if the message is malformed. */
bool wire_acked_decode(struct slice bytes, struct wire_acked *ret_message);

#endif
