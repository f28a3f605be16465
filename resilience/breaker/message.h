/* Breaker messages between the nodes and the leader's arbiter, sent by MEMBER_FORWARD.
 * Pure; any thread.
 *
 * A node sends votes, claims, probe results and ramp steps. The leader sends MESSAGE_ASK to
 * request a fresh vote, which arrives like any other. Responses are empty. A message is the
 * byte 'V' and msgpack with at most MESSAGE_ITEMS items. The receiver ignores outdated
 * items. */
#ifndef GW_RESILIENCE_BREAKER_MESSAGE_H
#define GW_RESILIENCE_BREAKER_MESSAGE_H

#include "resilience/breaker/vote.h"

#define MESSAGE_FIRST_BYTE 'V'
#define MESSAGE_ITEMS      64

enum message_type {
    MESSAGE_VOTE = 1,   /* vote */
    MESSAGE_CLAIM = 2,  /* number, timeout_ms: the node wants to probe */
    MESSAGE_PROBED = 3, /* epoch, is_good; number, timeout_ms: the claim for the next probe,
                           0: none. The sender counts its claim from sending this.
                           Of a series: see ACT_PROBED */
    MESSAGE_STEP = 4,   /* epoch: index of the RECOVERING state; step; vote.requests and
                           vote.failures since the step began */
    MESSAGE_ASK = 5     /* check this key now, and vote */
};
struct message_item {
    enum message_type type;
    struct slice key;
    struct node_vote vote; /* its node is the sender's */
    uint64_t epoch, number, timeout_ms;
    uint32_t step;
    bool is_good;
};

void message_pack(struct buffer *out, const struct message_item *items, size_t count);
/* Slices borrow the bytes. Every item's vote.node is set to `from`, the authenticated
 * sender. Returns false for another message type or a malformed one. */
bool message_unpack(struct slice bytes, uint64_t from,
                    struct message_item items[MESSAGE_ITEMS], size_t *ret_count);

/* The sort key for sending, the same on every node. Votes on one key thus arrive together,
 * even if they do not all fit in one message. */
uint64_t message_order(struct slice key);

#endif
