/* Suspicions that cover only a part of an endpoint's requests: a Route or a class
 * (latency_table.h). They detect a hang while the endpoint still responds to other
 * requests.
 *
 * A part gets an entry when one of its requests is late, and loses it 30 s after the last
 * late request. The table has a fixed size; a part that finds no free slot is not watched.
 * All workers of a node share it, with the same races as in suspicion.h. Zeroed memory is
 * an empty table. */
#ifndef GW_NODE_BALANCE_PARTIAL_HANG_H
#define GW_NODE_BALANCE_PARTIAL_HANG_H

#include "node/balance/suspicion.h"

#define PARTIAL_HANG_SLOTS   1024u
#define PARTIAL_HANG_KEEP_MS 30000u

struct partial_hang_table {
    struct partial_hang {
        _Atomic uint64_t key, until_ms;
        struct suspicion suspicion;
    } slots[PARTIAL_HANG_SLOTS];
};

/* The suspicion of `part` at the endpoint, or NULL if it has no entry. */
struct suspicion *partial_hang_find(struct partial_hang_table *table,
                                    const struct suspicion *endpoint, uint64_t part,
                                    uint64_t now_ms);
/* The same for a late request: creates or renews the entry. A new entry counts as having
 * just responded, because earlier responses were not recorded. NULL: no slot is free. */
struct suspicion *partial_hang_watch(struct partial_hang_table *table,
                                     struct suspicion *endpoint, uint64_t part,
                                     uint64_t now_ms);

#endif
