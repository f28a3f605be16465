/* Rates of TLS handshakes by client address: GCRA, the generic cell rate algorithm (ITU-T
 * I.371), which keeps one number per key, the theoretical arrival time.
 *
 * The table has a fixed size: 2^20 keys in 16 MiB, of which only touched pages use memory.
 * A key is a 64-bit keyed hash, so an outsider cannot make two clients collide. A slot
 * whose time has passed is free. When a set is full, the key that expires first is evicted
 * and counted; it then has its full burst again.
 *
 * Any thread, without locks: a take is one compare-and-swap, retried on a race. A slot's
 * key and time are written separately. So two threads that add new clients to the same set
 * at once may lose a request or charge it to the other client. Only those concurrent
 * requests are affected. */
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
    _Atomic uint64_t evicted; /* keys evicted before they expired */
};

/* What a limit allows: `burst` at once, then one every `interval_ns`. */
struct rate_rule {
    uint64_t interval_ns, burst;
};

struct rate_decision {
    bool is_admitted;
    bool is_undecided;  /* refused, but not known to be over the limit */
    uint64_t remaining; /* after this request */
    uint64_t reset_ns;  /* until the full burst is available again */
    uint64_t retry_ns;  /* if rejected: until this request would be admitted */
};

/* False: out of memory. */
bool rate_table_init(struct rate_table *table);
void rate_table_deinit(struct rate_table *table);
/* Checks a request without counting it. A `cost` above the burst is always rejected. */
struct rate_decision rate_table_ask(const struct rate_table *table,
                                    const struct rate_rule *rule, uint64_t key,
                                    uint64_t cost, uint64_t now_ns);
/* Counts a request. False: other requests took the capacity since the check. */
bool rate_table_take(struct rate_table *table, const struct rate_rule *rule, uint64_t key,
                     uint64_t cost, uint64_t now_ns);
/* Undoes rate_table_take. */
void rate_table_give(struct rate_table *table, const struct rate_rule *rule, uint64_t key,
                     uint64_t cost);

#endif
