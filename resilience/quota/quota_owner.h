/* The owner of a range of rate limit keys. From stored format 7 on only its tenure is used,
 * for token_owner.h. Before that it grants each requesting node a part of each limit for
 * two seconds, as nodes of the previous release expect.
 *
 * Everything is counted in parts of the limit, not in requests, so the grants never exceed
 * the whole, whichever limit each node is using. Ungranted parts fill a pool, and each
 * grant takes its share of the pool, so a client that was idle gets its burst. A node
 * returns its unused tokens when it ends a grant. Those of a lost or expired grant are
 * never returned.
 *
 * If regions have fixed shares, each group (struct quota_group) is also limited to its own
 * parts and pool. That only reduces grants, so shares may change at any time.
 *
 * A key is kept while it has grants or its pool is not full. Beyond QUOTA_KEYS keys, each
 * node gets an equal part of the limit and counts alone. Time is CLOCK_BOOTTIME. One
 * thread. */
#ifndef GW_RESILIENCE_QUOTA_QUOTA_OWNER_H
#define GW_RESILIENCE_QUOTA_QUOTA_OWNER_H

#include "resilience/quota/quota.h"

#define QUOTA_KEYS (1u << 17)

struct quota_owner;

struct quota_ask {
    uint64_t node, key;
    uint64_t region;          /* hash; 0: shared by all */
    uint64_t burst;           /* requests */
    uint64_t span_us;         /* in which the limit lets a whole burst through */
    uint64_t demand;          /* parts; may be more than the whole */
    uint64_t nonce, acked_ms; /* of the last grant received; 0: none recently */
    bool is_strict, is_over;  /* is_over: the node no longer uses its grant */
    uint64_t back;            /* with is_over: the unused tokens */
};
struct quota_grant {
    uint64_t key;
    uint64_t nonce, at_ms; /* to be acknowledged */
    uint32_t parts;
    uint64_t tokens; /* parts times microseconds; granted once */
};
/* A node with low demand whose floor other nodes need. */
struct quota_lease_request {
    uint64_t node;
    struct quota_ask ask; /* the request that it should send */
};

/* Returns NULL when out of memory. `seed` distinguishes this owner's grants from
 * others'. */
struct quota_owner *quota_owner_new(uint64_t seed, uint32_t most);
void quota_owner_free(struct quota_owner *owner);
/* The record as it is visible here, before it is acknowledged to the leader. */
void quota_owner_record(struct quota_owner *owner, const struct quota_record *record,
                        uint64_t node);
/* Records the leader's confirmation of this node's ranges. The request was sent at
 * `asked_ms`, under the record of `version`. */
void quota_owner_confirmed(struct quota_owner *owner, uint64_t version, uint64_t ranges,
                           uint64_t asked_ms, uint64_t now_ms);
/* After quota_owner_confirmed, with the same time: the leader's last usage checkpoint has
 * this log index. Ranges that are not open yet must read it before they grant. */
void quota_owner_checkpoint(struct quota_owner *owner, uint64_t index, uint64_t now_ms);
/* This node's ownership of a key, for tokens of strict limits (token_owner.h). */
struct quota_tenure {
    uint64_t id;         /* changes each time that the node becomes the owner */
    uint64_t open_ms;    /* the grants of earlier owners have ended by then */
    uint64_t checkpoint; /* log index that covers the reservations of earlier owners */
    bool is_first;       /* there were no earlier owners */
    bool is_open;        /* it may grant now */
    bool has_lapsed;     /* no leader renewed its lease */
};
struct quota_tenure quota_owner_tenure(const struct quota_owner *owner, uint64_t region,
                                       uint64_t key, uint64_t now_ms);
/* Returns false if this node may not grant the key, or not yet. */
bool quota_owner_ask(struct quota_owner *owner, const struct quota_ask *ask,
                     uint64_t now_ms, struct quota_grant *ret_grant);
/* After quota_owner_ask for a key, returns up to `most` nodes to ask for their floor. */
uint32_t quota_owner_floor_requests(struct quota_owner *owner, uint64_t key,
                                    uint64_t now_ms,
                                    struct quota_lease_request *floor_requests,
                                    uint32_t most);

uint32_t quota_owner_count(const struct quota_owner *owner);
uint64_t
quota_owner_turned_away(const struct quota_owner *owner); /* because the table was full */

#endif
