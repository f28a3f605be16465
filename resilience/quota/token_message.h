/* Messages between a node and the owner of a strict limit's key, sent by MEMBER_FORWARD.
 * Pure; any thread.
 *
 * A message is "Qt" and a list of requests for tokens. The response has one grant for each.
 * Nothing is retransmitted. Used from stored format 7 on. */
#ifndef GW_RESILIENCE_QUOTA_TOKEN_MESSAGE_H
#define GW_RESILIENCE_QUOTA_TOKEN_MESSAGE_H

#include "resilience/quota/usage_item.h"

#define TOKEN_MESSAGE_PREFIX SLICE("Qt")
#define TOKEN_ITEMS          128u
#define TOKEN_COUNT_MAX      UINT32_MAX

struct token_ask {
    uint64_t key;
    uint64_t region;             /* hash, for a limit of a region; else 0 */
    uint64_t interval_ns, burst; /* of the whole limit */
    /* The part that a quotaShare leaves to the node's region; `share` 0: all of it. */
    uint64_t share, share_interval_ns, share_burst;
    uint64_t level_ns; /* usage that the node knows of, in its part of the limit */
    uint64_t cost;     /* of one request */
    uint64_t needed;   /* tokens that requests are waiting for */
    uint64_t spare;    /* further tokens that the node wants as spares */
    /* The node's last grant (0: none), the tokens of it that the node still holds, and
     * those that it returns. The others were used, the last one `used_age_ns` ago. */
    uint64_t serial, kept, returned, used_age_ns;
};

enum token_status {
    TOKEN_UNAVAILABLE, /* the receiver does not own the key, or its table is full */
    TOKEN_GRANTED,     /* all that was needed */
    TOKEN_PENDING,     /* the rest may follow: ask again soon */
    TOKEN_EXHAUSTED    /* the limit does not allow the rest */
};

struct token_grant {
    enum token_status status;
    uint64_t serial; /* names the kept and the new tokens; 0: the node may hold none */
    bool is_renewal; /* the kept tokens are still the node's */
    uint64_t tokens;
    uint64_t remaining; /* for the client, besides what the node holds */
    uint64_t retry_ns;  /* until the limit allows another request */
};

void token_asks_pack(struct buffer *out, const struct token_ask *asks, uint32_t count);
bool token_asks_unpack(struct slice bytes, struct token_ask asks[TOKEN_ITEMS],
                       uint32_t *ret_count);
void token_grants_pack(struct buffer *out, const struct token_grant *grants,
                       uint32_t count);
/* False unless there are exactly `count`. */
bool token_grants_unpack(struct slice bytes, struct token_grant *grants, uint32_t count);

#endif
