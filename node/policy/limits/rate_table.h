/* Rates of TLS handshakes by client address: GCRA, the generic cell rate
 * algorithm (ITU-T I.371), which keeps one number per key, the theoretical arrival time.
 *
 * A table of fixed size: 2^20 keys in 16 MiB, of which the kernel gives what is touched.
 * A key is known by a hash of 64 bits under the process's secret, so that nobody outside
 * can make two callers meet. A place whose time has passed is free: it says the same as
 * no place. Where a million keys are not enough, the one nearest to that gives way, and
 * is counted; it then has its burst anew.
 *
 * Any thread, without locks: who books a call changes one number, or sees that another was
 * faster and looks again. Keys and numbers are changed one after the other, so two
 * threads that meet new callers of the same set at the same moment may forget a call or
 * charge it to the other; never more than they book just then. */
#ifndef GW_NODE_POLICY_LIMITS_RATE_TABLE_H
#define GW_NODE_POLICY_LIMITS_RATE_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define RATE_TABLE_WAYS 4u
#define RATE_TABLE_SETS (1u << 18)

struct rate_place {
    _Atomic uint64_t key; /* 0: none */
    _Atomic uint64_t due_ns;
};
struct rate_set { /* a cache line */
    struct rate_place places[RATE_TABLE_WAYS];
};

struct rate_table {
    struct rate_set *sets;    /* owned */
    _Atomic uint64_t evicted; /* keys that gave way before their time */
};

/* What a limit allows: `burst` at once, then one every `interval_ns`. */
struct rate_rule {
    uint64_t interval_ns, burst;
};

struct rate_answer {
    bool is_admitted;
    bool is_undecided;  /* refused, but not known to be over the limit */
    uint64_t remaining; /* after this call */
    uint64_t reset_ns;  /* until the whole burst is there again */
    uint64_t retry_ns;  /* refused: until this call would pass */
};

/* False: out of memory. */
bool rate_table_init(struct rate_table *table);
void rate_table_deinit(struct rate_table *table);
/* What the call would be told; changes nothing. `cost` at most the burst, or it is always
 * refused. */
struct rate_answer rate_table_ask(const struct rate_table *table,
                                  const struct rate_rule *rule, uint64_t key, uint64_t cost,
                                  uint64_t now_ns);
/* Books a call. False: others took what there was since it was asked. */
bool rate_table_take(struct rate_table *table, const struct rate_rule *rule, uint64_t key,
                     uint64_t cost, uint64_t now_ns);
/* Takes a booked call back. */
void rate_table_give(struct rate_table *table, const struct rate_rule *rule, uint64_t key,
                     uint64_t cost);

#endif
