/* The token buckets of strict limits, on the node that owns their keys
 * (resilience/quota/quota.h).
 *
 * Other nodes lease tokens from the owner. A leased token counts against the burst, and
 * begins to refill only when the node reports it as used or the lease ends. So however
 * messages are delayed or lost, all nodes together admit no more than one bucket would.
 *
 * A new owner does not know what the previous one granted. A bucket that fills within
 * TOKEN_LOGGED_NS starts empty at the takeover. Slower ones use the log: the owner grants
 * only up to a committed reservation, and the next owner starts from that. One thread; no
 * I/O. */
#ifndef GW_RESILIENCE_QUOTA_TOKEN_OWNER_H
#define GW_RESILIENCE_QUOTA_TOKEN_OWNER_H

#include "resilience/quota/token_message.h"

#define TOKEN_OWNER_KEYS (1u << 17)
#define TOKEN_LOGGED_NS  (5 * NS_IN_SECOND)

struct token_owner;

struct token_owner_hooks {
    /* Reads the committed reservation of a key; `interval_ns` 0: none. False: it failed. */
    bool (*find)(void *owner, uint64_t key, struct bucket *ret_bucket);
    /* Queues a reservation for the log; token_owner_committed follows. False: the queue is
     * full. */
    bool (*reserve)(void *owner, const struct usage_item *item);
    /* When the limit of a bucket that was last used at `touched_ns` can have changed. */
    struct bucket_change (*change)(void *owner, uint64_t touched_ns);
    void *owner;
};

/* One uninterrupted period in which this node owns a key. */
struct token_tenure {
    uint64_t id;
    uint64_t
        empty_ns; /* earlier grants can have been used until then; 0: there were none */
    uint64_t lease_ns; /* how long the owner allows for a grant */
    uint32_t nodes;
    bool is_behind; /* this node's store may lack reservations of earlier owners */
};

/* Returns NULL when out of memory. `seed` distinguishes this owner's grants from
 * others'. */
struct token_owner *token_owner_new(const struct token_owner_hooks *hooks, uint64_t seed,
                                    uint32_t most_keys);
void token_owner_free(struct token_owner *owner);
struct token_grant token_owner_ask(struct token_owner *owner, const struct token_ask *ask,
                                   const struct token_tenure *tenure, uint64_t now_ns);
/* A reservation is committed. */
void token_owner_committed(struct token_owner *owner, const struct usage_item *item);
/* Forgets some keys whose buckets are full. */
void token_owner_tidy(struct token_owner *owner, uint64_t now_ns);

uint32_t token_owner_count(const struct token_owner *owner);
/* The number of token requests that were rejected for lack of capacity. */
uint64_t token_owner_overflows(const struct token_owner *owner);

#endif
