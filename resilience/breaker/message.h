/* What nodes and the leader's judge say to each other, by MEMBER_FORWARD.
 *
 * Node → leader: votes, claims, results of probes, steps of a ramp; answered with nothing.
 * Leader → node: look again (MESSAGE_ASK); answered with nothing, the vote comes as any.
 * First byte 'V', then msgpack. At most MESSAGE_ITEMS items; what is older than the
 * receiver's picture changes nothing there. */
#ifndef GW_RESILIENCE_BREAKER_MESSAGE_H
#define GW_RESILIENCE_BREAKER_MESSAGE_H

#include "resilience/breaker/vote.h"

#define MESSAGE_FIRST_BYTE 'V'
#define MESSAGE_ITEMS      64

enum message_type {
    MESSAGE_VOTE = 1,   /* vote */
    MESSAGE_CLAIM = 2,  /* number, timeout_ms: has a request waiting, or a check to send */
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
/* Slices borrow the bytes; every item's vote.node becomes `from`, which the link vouches
 * for. False: it is no such message, or damaged. */
bool message_unpack(struct slice bytes, uint64_t from,
                    struct message_item items[MESSAGE_ITEMS], size_t *ret_count);

/* The order in which a node sends its keys, the same everywhere: so that votes of several
 * nodes on one key come together, also when there are more than fit. */
uint64_t message_order(struct slice key);

#endif
