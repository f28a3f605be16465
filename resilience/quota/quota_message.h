/* What nodes say to each other about shared rates, by MEMBER_FORWARD.
 *
 *   node → leader: by which record it goes; the leader answers, once a majority has
 * confirmed that it leads, with the ranges that are the node's node → owner:  asks for
 * grants; answered with grants owner → node:  asks that it asks, so that its floor may be
 * lent; answered with nothing
 *
 * First byte 'Q', then msgpack. Nothing is sent twice: what is lost is asked for anew. */
#ifndef GW_RESILIENCE_QUOTA_QUOTA_MESSAGE_H
#define GW_RESILIENCE_QUOTA_QUOTA_MESSAGE_H

#include "resilience/quota/quota_owner.h"

#define QUOTA_FIRST_BYTE 'Q'
#define QUOTA_ITEMS      128u

enum quota_message { QUOTA_STANDING = 1, QUOTA_ASKS = 2, QUOTA_PLEAS = 3 };

void quota_standing_pack(struct buffer *out, uint64_t version);
void quota_asks_pack(struct buffer *out, enum quota_message type,
                     const struct quota_ask *asks, uint32_t count);
/* Every ask becomes `from`'s, which the link vouches for. STANDING: *ret_version. False: it
 * is no such message, or damaged. */
bool quota_message_unpack(struct slice bytes, uint64_t from, enum quota_message *ret_type,
                          uint64_t *ret_version, struct quota_ask asks[QUOTA_ITEMS],
                          uint32_t *ret_count);

/* The answers. `checkpoint` is the log index of the leader's last usage checkpoint. It is 0
 * before stored format 7 and then left out, so the previous release reads the answer. */
void quota_confirmed_pack(struct buffer *out, uint64_t version, uint64_t ranges,
                          uint64_t checkpoint);
bool quota_confirmed_unpack(struct slice bytes, uint64_t *ret_version, uint64_t *ret_ranges,
                            uint64_t *ret_checkpoint);
void quota_grants_pack(struct buffer *out, const struct quota_grant *grants,
                       uint32_t count);
bool quota_grants_unpack(struct slice bytes, struct quota_grant grants[QUOTA_ITEMS],
                         uint32_t *ret_count);

#endif
