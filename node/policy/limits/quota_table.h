/* The parts of strict limits that this node was granted, until the stored format is 7.
 * Nodes of the previous release use this protocol for all shared limits.
 *
 * A key is a limit and a client. Its slot holds the part of the limit that the node was
 * granted, and the expiry. Without a grant the node may use its floor, starting some time
 * after the last grant. Requests are counted with one timestamp as in rate_table.h, but at
 * the part's rate. Measured as a time, the bucket is as large as the whole limit's, so the
 * timestamp stays valid when the part changes.
 *
 * Any thread may check and take, without locks; one thread grants (quota_client.h). There
 * are 2^18 slots of one cache line each, and only touched pages use memory. A slot that is
 * equivalent to an unused one is free. When all four slots of a set are in use, the one
 * closest to being free is evicted, unless it has or awaits a grant. If all four do, the
 * new key is rejected. Both cases are counted. Time is CLOCK_BOOTTIME, so a grant also
 * expires while the machine is suspended. */
#ifndef GW_NODE_POLICY_LIMITS_QUOTA_TABLE_H
#define GW_NODE_POLICY_LIMITS_QUOTA_TABLE_H

#include "node/policy/limits/rate_table.h"
#include "resilience/quota/quota.h"

#define QUOTA_TABLE_WAYS 4u
#define QUOTA_TABLE_SETS (1u << 16)

struct quota_place {
    _Atomic uint64_t key; /* 0: none */
    _Atomic uint64_t due_ns;
    _Atomic uint64_t grant;    /* parts and expiry, packed: see quota_table.c */
    _Atomic uint64_t floor_ms; /* from then on the floor may be used */
    _Atomic uint64_t wanted;   /* the total cost requested so far */
    _Atomic uint64_t span_ns;  /* of the limit, as it was last used */
    _Atomic uint32_t burst, kind;
    _Atomic uint32_t next; /* in the queue of keys that need a grant */
    _Atomic bool is_lined;
};

struct quota_table {
    struct quota_place *places; /* owned */
    _Atomic uint64_t start_ms;  /* no floor until a previous process's grants expire */
    _Atomic uint32_t floor, regional;
    _Atomic uint32_t line;   /* the queue's first slot + 1; 0: empty */
    _Atomic bool has_owner;  /* an owner responds, so waiting is useful */
    _Atomic uint64_t region; /* this node's, hashed; part of regional keys */
    int wakeup;              /* eventfd: signalled when the queue becomes non-empty */
    _Atomic uint64_t evicted;
    struct quota_times times; /* in force; the granting thread only */
};

enum quota_kind { QUOTA_REGIONAL = 1, QUOTA_STRICT = 2 };

struct quota_rule {
    struct rate_rule rate; /* of the whole limit; slightly slower than configured */
    uint32_t kind;         /* bits of enum quota_kind */
};

/* False: out of memory. */
bool quota_table_init(struct quota_table *table);
void quota_table_deinit(struct quota_table *table);

/* Checks a request without counting it. `ret_is_hopeful`: it is rejected only because no
 * grant has arrived yet. Queues the key if it needs a grant. */
struct rate_decision quota_table_ask(struct quota_table *table,
                                     const struct quota_rule *rule, uint64_t key,
                                     uint64_t cost, uint64_t now_ns, bool *ret_is_hopeful);
/* False: since the check, other requests took the tokens or the grant expired. */
bool quota_table_take(struct quota_table *table, const struct quota_rule *rule,
                      uint64_t key, uint64_t cost, uint64_t now_ns);

/* The part of the limit that the node may admit now. */
uint32_t quota_table_usable(const struct quota_table *table, const struct quota_rule *rule,
                            uint64_t key, uint64_t now_ns);

/* For the thread that grants: */
/* Dequeues the next slot; UINT32_MAX: the queue is empty. */
uint32_t quota_table_next(struct quota_table *table);
/* Finds or creates the slot of a key; UINT32_MAX: the set is full. */
uint32_t quota_table_place(struct quota_table *table, uint64_t key, uint64_t now_ns);
/* `tokens` is in parts of the limit times microseconds. */
void quota_table_grant(struct quota_table *table, uint32_t place, uint32_t parts,
                       uint64_t tokens, uint64_t until_ms, uint64_t now_ns);
/* Ends the grant, and returns the unused tokens. */
uint64_t quota_table_end(struct quota_table *table, uint32_t place, uint64_t now_ns);
uint32_t quota_table_parts(const struct quota_table *table, uint32_t place,
                           uint64_t now_ms);

#endif
