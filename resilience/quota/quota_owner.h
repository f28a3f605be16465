/* The owner of a range of keys. From stored format 7 on only its tenure is used, for
 * token_owner.h. Before that it grants a part of each limit to each node that asks, for two
 * seconds, as nodes of the previous release expect.
 *
 * All is counted in parts of the limit, never in calls: whatever limit each node goes by
 * just then, the parts are at most the whole. What is granted to nobody fills a pool, and a
 * grant takes its share of it along, so that a caller who was quiet finds his burst. What
 * is lost on the way is lost: an unused rest never comes back.
 *
 * Where regions have fixed shares, each circle (quota.h) is also held to its own parts and
 * its own pool. That only ever grants less, so shares may change at any moment.
 *
 * A key is remembered while something of it is granted or its pool is not full. There is
 * room for QUOTA_KEYS; beyond that each node gets an even part of the limit, by which it
 * counts alone. Time is CLOCK_BOOTTIME. One thread. */
#ifndef GW_RESILIENCE_QUOTA_QUOTA_OWNER_H
#define GW_RESILIENCE_QUOTA_QUOTA_OWNER_H

#include "resilience/quota/quota.h"

#define QUOTA_KEYS (1u << 17)

struct quota_owner;

struct quota_ask {
    uint64_t node, key;
    uint64_t region;          /* hash; 0: shared by all */
    uint64_t burst;           /* calls */
    uint64_t span_us;         /* in which the limit lets a whole burst through */
    uint64_t demand;          /* parts; may be more than the whole */
    uint64_t nonce, acked_ms; /* of the last grant that came; 0: none lately */
    bool is_strict, is_over;  /* over: what the node had, it uses no more */
    uint64_t back;            /* over: tokens that were left */
};
struct quota_grant {
    uint64_t key;
    uint64_t nonce, at_ms; /* to be acknowledged */
    uint32_t parts;
    uint64_t tokens; /* parts x us of the limit, once */
};
/* One that asks little, and whose floor others need. */
struct quota_lease_request {
    uint64_t node;
    struct quota_ask ask; /* as it should ask */
};

/* NULL: out of memory. `seed` tells this owner's grants from any other's. */
struct quota_owner *quota_owner_new(uint64_t seed, uint32_t most);
void quota_owner_free(struct quota_owner *owner);
/* The record as it is visible here, before it is acknowledged to the leader. */
void quota_owner_record(struct quota_owner *owner, const struct quota_record *record,
                        uint64_t node);
/* A leader says that these ranges are this node's; it was asked at `asked_ms`, by the
 * record of `version`. */
void quota_owner_confirmed(struct quota_owner *owner, uint64_t version, uint64_t ranges,
                           uint64_t asked_ms, uint64_t now_ms);
/* After quota_owner_confirmed, with the same time: the leader's last usage checkpoint has
 * this log index. Ranges that are not open yet must read it before they grant. */
void quota_owner_checkpoint(struct quota_owner *owner, uint64_t index, uint64_t now_ms);
/* This node's ownership of a key, for tokens of strict limits (token_owner.h). */
struct quota_tenure {
    uint64_t id;         /* another for each time that the node became the owner */
    uint64_t open_ms;    /* the grants of earlier owners have ended by then */
    uint64_t checkpoint; /* log index that covers the reservations of earlier owners */
    bool is_first;       /* there were no earlier owners */
    bool is_open;        /* it may grant now */
    bool has_lapsed;     /* no leader renewed its lease */
};
struct quota_tenure quota_owner_tenure(const struct quota_owner *owner, uint64_t region,
                                       uint64_t key, uint64_t now_ms);
/* False: it is not this node's to grant, or not yet. */
bool quota_owner_ask(struct quota_owner *owner, const struct quota_ask *ask,
                     uint64_t now_ms, struct quota_grant *ret_grant);
/* Whom to ask for a floor, after quota_owner_ask of a key; at most `most`. */
uint32_t quota_owner_pleas(struct quota_owner *owner, uint64_t key, uint64_t now_ms,
                           struct quota_lease_request *pleas, uint32_t most);

uint32_t quota_owner_count(const struct quota_owner *owner);
uint64_t quota_owner_turned_away(const struct quota_owner *owner); /* for want of room */

#endif
