/* Messages about shared rate limits, sent by MEMBER_FORWARD. Pure; any thread.
 *
 *   node → leader  the record version that the node uses. After a majority has confirmed
 *                  the leadership, the response lists the node's ranges.
 *   node → owner   requests for grants. The response holds the grants.
 *   owner → node   a prompt to request a grant, so that the node's floor can be lent.
 *                  The response is empty.
 *
 * A message is the byte 'Q' and msgpack. Nothing is retransmitted: after a loss the node
 * sends a new request. */
#ifndef GW_RESILIENCE_QUOTA_QUOTA_MESSAGE_H
#define GW_RESILIENCE_QUOTA_QUOTA_MESSAGE_H

#include "resilience/quota/quota_owner.h"

#define QUOTA_FIRST_BYTE 'Q'
#define QUOTA_ITEMS      128u

enum quota_message { QUOTA_STANDING = 1, QUOTA_ASKS = 2, QUOTA_FLOOR_REQUESTS = 3 };

void quota_standing_pack(struct buffer *out, uint64_t version);
void quota_asks_pack(struct buffer *out, enum quota_message type,
                     const struct quota_ask *asks, uint32_t count);
/* Attributes every request to `from`, the authenticated sender. STANDING sets *ret_version.
 * Returns false for another message type or a malformed one. */
bool quota_message_unpack(struct slice bytes, uint64_t from, enum quota_message *ret_type,
                          uint64_t *ret_version, struct quota_ask asks[QUOTA_ITEMS],
                          uint32_t *ret_count);

/* The responses. `checkpoint` is the log index of the leader's last usage checkpoint.
 * Before stored format 7 it is 0 and omitted, so the previous release can read the
 * response. */
void quota_confirmed_pack(struct buffer *out, uint64_t version, uint64_t ranges,
                          uint64_t checkpoint);
bool quota_confirmed_unpack(struct slice bytes, uint64_t *ret_version, uint64_t *ret_ranges,
                            uint64_t *ret_checkpoint);
void quota_grants_pack(struct buffer *out, const struct quota_grant *grants,
                       uint32_t count);
bool quota_grants_unpack(struct slice bytes, struct quota_grant grants[QUOTA_ITEMS],
                         uint32_t *ret_count);

#endif
