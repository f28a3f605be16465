/* The tokens of strict limits that this node has leased from their owners
 * (resilience/quota/token_owner.h).
 *
 * A worker takes tokens from a key's stock. If there are none, its request waits, and the
 * health thread asks the owner. A busy key keeps a few spare tokens, so most of its
 * requests do not wait. A key that is idle returns them and frees its slot.
 *
 * Workers use it without locks. Times are those of usage_clock_ns(). */
#ifndef GW_NODE_POLICY_LIMITS_TOKEN_STOCK_H
#define GW_NODE_POLICY_LIMITS_TOKEN_STOCK_H

#include "node/policy/limits/usage_table.h"
#include "resilience/quota/token_message.h"

#define TOKEN_STOCK_SET_BITS 13u /* 65,536 keys at a time */

/* How strict limits are enforced on this node. */
enum token_mode {
    TOKENS_LOCAL, /* by the usage table: the node has no peers to share them with */
    TOKENS_PARTS, /* before stored format 7: by parts of the limit, see quota_table.h */
    TOKENS_LEASED
};

struct token_slot;

struct token_stock {
    _Atomic uint64_t *keys;   /* owned */
    struct token_slot *slots; /* owned */
    unsigned set_bits;
    int wakeup; /* borrowed eventfd: signalled when a request begins to wait */
    _Atomic uint8_t mode;
    _Atomic uint32_t arrivals;  /* 1 + the first slot that is new to the health thread */
    _Atomic uint32_t round;     /* counts how often the waiting requests were woken */
    _Atomic bool has_rung;      /* `wakeup` was signalled */
    _Atomic bool is_unattended; /* no health thread runs, so waiting is of no use */
    _Atomic bool is_cut_off;    /* the last request for tokens found no owner */

    /* Health thread only. */
    uint32_t *active; /* owned: the slots in use */
    uint32_t active_count, position;
    uint64_t parts_revision, parts_end_ns; /* see token_stock_end_parts */
};

struct token_rule {
    struct rate_rule whole;
    struct usage_rule own; /* with the region's share applied */
    uint64_t cost;
    uint64_t usage_key; /* in the usage table; 0: the same as the owner's key */
    uint64_t revision;  /* of the last change to the limit's resource */
};

/* False: out of memory. */
bool token_stock_init(struct token_stock *stock, unsigned set_bits, int wakeup);
void token_stock_deinit(struct token_stock *stock);

/* Checks a request that arrived at `arrived_ns`, without counting it. With
 * `ret_should_wait` there is no result yet: tokens are requested from the owner, and the
 * request should try again when it is woken. */
struct rate_decision token_stock_ask(struct token_stock *stock,
                                     const struct token_rule *rule, uint64_t key,
                                     uint64_t arrived_ns, uint64_t now_ns,
                                     bool *ret_should_wait);
/* False: the tokens were taken or expired since token_stock_ask. Taken tokens cannot be
 * given back. */
bool token_stock_take(struct token_stock *stock, uint64_t key, uint64_t cost,
                      uint64_t now_ns);

/* For the health thread only: */
struct token_context {
    const struct usage_table *usage;
    uint64_t region, share; /* the values for struct token_ask, where they apply */
    uint64_t grant_ns;      /* how long tokens may be used after they were asked for */
    struct usage_time time;
};
/* The next request to send to an owner; token_stock_granted must follow for its slot.
 * False: there are no more for now. */
bool token_stock_next(struct token_stock *stock, const struct token_context *context,
                      struct token_ask *ret_ask, uint32_t *ret_slot);
/* Handles the owner's response; TOKEN_UNAVAILABLE if there was none. */
void token_stock_granted(struct token_stock *stock, uint32_t slot,
                         const struct token_grant *grant, uint64_t now_ns);
/* TOKENS_PARTS ends at `end_ns`, by the log entry `revision`. That protocol leaves no
 * record of usage, so the buckets of older limits count as empty at that time. */
void token_stock_end_parts(struct token_stock *stock, uint64_t revision, uint64_t end_ns);
/* Call this before waking the waiting requests, which then register their demand again. */
void token_stock_wake(struct token_stock *stock);
/* Ends the outstanding requests to owners, when their responses cannot arrive. */
void token_stock_abandon(struct token_stock *stock, uint64_t now_ns);

#endif
