/* The parts of strict limits that this node was granted, until the stored format is 7.
 * Nodes of the previous release use this protocol for all shared limits.
 *
 * A key is a limit and a caller. Its place says which part of the limit the node was
 * granted, and until when; without a grant the node has its floor, from a while after the
 * last one came. Calls are counted as in rate_table.h, by one number, but at the part's
 * pace: as a time the bucket is as large as the whole limit's, so the number stays good
 * when the part changes.
 *
 * Any thread looks and books, without locks; one thread grants (quota_client.h). A place is
 * a cache line; there are 2^18, and memory comes with use. One that says no more than none
 * is free. Where all four of a set are needed, the one that is nearest to that gives way,
 * unless it knows of a grant: then the newcomer is refused. Both are counted. Time is
 * CLOCK_BOOTTIME: a grant runs out while the machine sleeps. */
#ifndef GW_NODE_POLICY_LIMITS_QUOTA_TABLE_H
#define GW_NODE_POLICY_LIMITS_QUOTA_TABLE_H

#include "node/policy/limits/rate_table.h"
#include "resilience/quota/quota.h"

#define QUOTA_TABLE_WAYS 4u
#define QUOTA_TABLE_SETS (1u << 16)

struct quota_place {
    _Atomic uint64_t key; /* 0: none */
    _Atomic uint64_t due_ns;
    _Atomic uint64_t grant;    /* parts, and until when: quota_table.c */
    _Atomic uint64_t floor_ms; /* from then on the floor may be used */
    _Atomic uint64_t wanted;   /* what calls asked for, ever */
    _Atomic uint64_t span_ns;  /* of the limit, as it was last used */
    _Atomic uint32_t burst, kind;
    _Atomic uint32_t next; /* in the line of those that want a grant */
    _Atomic bool is_lined;
};

struct quota_table {
    struct quota_place *places; /* owned */
    _Atomic uint64_t start_ms; /* no floor before: what another life was granted runs out */
    _Atomic uint32_t floor, regional;
    _Atomic uint32_t line;   /* place + 1 of the first; 0: nobody waits */
    _Atomic bool has_owner;  /* somebody answers: it is worth waiting */
    _Atomic uint64_t region; /* hash of this node's: part of the keys of its limits */
    int wakeup;              /* eventfd: rings when somebody lines up where nobody was */
    _Atomic uint64_t evicted;
    struct quota_times times; /* in force; of the thread that grants */
};

enum quota_kind { QUOTA_REGIONAL = 1, QUOTA_STRICT = 2 };

struct quota_rule {
    struct rate_rule rate; /* of the whole limit; slightly slower than it says */
    uint32_t kind;         /* bits of enum quota_kind */
};

/* False: out of memory. */
bool quota_table_init(struct quota_table *table);
void quota_table_deinit(struct quota_table *table);

/* What a call would be told. `ret_is_hopeful`: refused only because nothing was granted
 * yet. Lines the key up for a grant where it needs one. */
struct rate_answer quota_table_ask(struct quota_table *table, const struct quota_rule *rule,
                                   uint64_t key, uint64_t cost, uint64_t now_ns,
                                   bool *ret_is_hopeful);
/* False: others took what there was, or it ran out, since it was asked. */
bool quota_table_take(struct quota_table *table, const struct quota_rule *rule,
                      uint64_t key, uint64_t cost, uint64_t now_ns);
void quota_table_give(struct quota_table *table, const struct quota_rule *rule,
                      uint64_t key, uint64_t cost, uint64_t now_ns);

/* The part of the limit that the node may let through just now. */
uint32_t quota_table_usable(const struct quota_table *table, const struct quota_rule *rule,
                            uint64_t key, uint64_t now_ns);

/* For the thread that grants: */
/* The next in line; UINT32_MAX: nobody. */
uint32_t quota_table_next(struct quota_table *table);
/* Finds or makes the place of a key; UINT32_MAX: there is no room. */
uint32_t quota_table_place(struct quota_table *table, uint64_t key, uint64_t now_ns);
/* Tokens are parts x us of the limit. */
void quota_table_grant(struct quota_table *table, uint32_t place, uint32_t parts,
                       uint64_t tokens, uint64_t until_ms, uint64_t now_ns);
/* Uses the grant no more; returns the tokens that are left. */
uint64_t quota_table_end(struct quota_table *table, uint32_t place, uint64_t now_ns);
uint32_t quota_table_parts(const struct quota_table *table, uint32_t place,
                           uint64_t now_ms);

#endif
