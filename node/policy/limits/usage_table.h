/* Usage of rate limits and calendar quotas on this node, for any number of limits.
 *
 * A key is a hash of a limit and a client. Its slot holds a full-sized bucket
 * (resilience/quota/bucket.h) with the requests that this node admitted and those that
 * other nodes reported. A key without a slot has a full bucket. Workers decide from the
 * slot alone, and queue it for the health thread, which reports and checkpoints the usage
 * (usage_sync.h).
 *
 * The table has a fixed size, and only touched pages use memory. When all slots of a set
 * are needed, the bucket that will be full soonest is evicted and counted. A rate limit
 * never evicts a calendar quota.
 *
 * Any thread, without locks. Threads that race for one slot at an eviction may lose a
 * request's usage. Times are those of usage_clock_ns(). */
#ifndef GW_NODE_POLICY_LIMITS_USAGE_TABLE_H
#define GW_NODE_POLICY_LIMITS_USAGE_TABLE_H

#include "node/policy/limits/rate_table.h"
#include "resilience/quota/usage_item.h"

#define USAGE_TABLE_WAYS     8u
#define USAGE_TABLE_SET_BITS 17u /* 1,048,576 keys in 72 MiB */
#define USAGE_TABLE_CHANGES  32u
/* Added to the clock, so that times before the machine started are positive. */
#define USAGE_CLOCK_BASE_NS (UINT64_C(1) << 57)

/* The nodes that count a key together. */
enum usage_scope {
    USAGE_NODE,
    USAGE_REGION,
    USAGE_SHARE, /* a region with a quotaShare, or all regions without one */
    USAGE_CLUSTER,
    USAGE_SCOPES
};

struct usage_rule {
    struct rate_rule
        rate;       /* of a calendar quota: the period, see resilience/quota/bucket.h */
    uint64_t quota; /* requests in that period; 0: this is a rate limit */
    enum usage_scope scope;
    bool is_durable; /* checkpointed */
};

struct usage_slot;

struct usage_table {
    _Atomic uint64_t *keys;   /* owned; a set is a cache line */
    struct usage_slot *slots; /* owned */
    unsigned set_bits;
    int wakeup; /* eventfd: signalled when usage should be reported at once */

    /* Set by the health thread. */
    _Atomic uint32_t nodes;       /* the number that serve traffic */
    _Atomic uint32_t share;       /* this node's part of cluster limits, in millionths */
    _Atomic uint32_t least_share; /* the smallest part above 0 that any region has */
    _Atomic uint64_t lag_ns;      /* how late reports arrive */
    _Atomic uint64_t changes_ns[USAGE_TABLE_CHANGES]; /* of the configuration */
    unsigned change_count;
    bool has_saved; /* its usage was written to the file of usage_sync_save */

    _Atomic uint32_t queue; /* 1 + the first slot with unreported usage; 0: none */
    _Atomic bool has_rung;  /* `wakeup` was signalled */
    _Atomic uint64_t evicted;
};

/* CLOCK_BOOTTIME plus USAGE_CLOCK_BASE_NS. */
uint64_t usage_clock_ns(void);

/* False: out of memory. */
bool usage_table_init(struct usage_table *table, unsigned set_bits);
void usage_table_deinit(struct usage_table *table);

/* Reduces a rule of the whole cluster to the share of this node's region. A limit of which
 * some share is less than one request stays whole. False: the share is 0%. */
bool usage_table_apply_share(const struct usage_table *table, struct usage_rule *rule,
                             uint64_t cost);
/* The key's bucket under `rule`; of a calendar quota, its count. */
struct bucket usage_table_get(const struct usage_table *table,
                              const struct usage_rule *rule, uint64_t key,
                              struct usage_time time);
/* Checks a request without counting it. */
struct rate_decision usage_table_ask(const struct usage_table *table,
                                     const struct usage_rule *rule, uint64_t key,
                                     uint64_t cost, struct usage_time time);
/* Counts a request. False: it exceeds the limit. With `is_granted` it is counted in any
 * case, because another node admitted it. */
bool usage_table_take(struct usage_table *table, const struct usage_rule *rule,
                      uint64_t key, uint64_t cost, bool is_granted, struct usage_time time);
/* Call one of these after usage_table_take. usage_table_give undoes it if the request is
 * rejected after all. usage_table_commit queues the usage of an admitted request for
 * reports and checkpoints. */
void usage_table_give(struct usage_table *table, const struct usage_rule *rule,
                      uint64_t key, uint64_t cost);
void usage_table_commit(struct usage_table *table, const struct usage_rule *rule,
                        uint64_t key, uint64_t cost, uint64_t now_ns);
/* When the limit of a bucket that was last used at `touched_ns` can have changed. */
struct bucket_change usage_table_change(const struct usage_table *table,
                                        uint64_t touched_ns, uint64_t now_ns);

/* For the health thread only: */
/* Notes that another configuration is in force. */
void usage_table_configured(struct usage_table *table, uint64_t now_ns);
/* Takes the next unreported usage; `domain` is left 0. False if all is reported. */
bool usage_table_next(struct usage_table *table, struct usage_item *ret_item,
                      enum usage_scope *ret_scope);
/* Adds usage that the table does not hold yet. */
void usage_table_add(struct usage_table *table, const struct usage_item *item,
                     struct usage_time time);
/* Raises the key's usage to at least that of `bucket`. */
void usage_table_raise(struct usage_table *table, uint64_t key, enum usage_type type,
                       const struct bucket *bucket, struct usage_time time);

#endif
