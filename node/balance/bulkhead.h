/* How many requests are under way at once, and how many may wait for a place.
 *
 * A wall between services: one that has become slow fills its own places, not all
 * of the gateway. Only the counting is here; who waits, in which order and how
 * long, is the caller's. Pure.
 *
 * Each worker has a bulkhead of its own. Where `of_node` is set its places are those of all
 * workers together, and no more than so many are taken on any of them. Then a worker whose
 * line may go on has to be told so by the others: see has_news. */
#ifndef GW_NODE_BULKHEAD_H
#define GW_NODE_BULKHEAD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct bulkhead_limits {
    uint32_t in_flight; /* 0: unlimited, and no queue */
    uint32_t queue;
    uint32_t wait_ms; /* 0: nobody waits */
    uint32_t of_node; /* in flight on all workers; 0: not counted together */
    bool goes_first;  /* who comes need not stand behind those who wait */
};

/* Of all workers. */
struct bulkhead_node {
    _Atomic uint32_t in_flight;
    _Atomic uint32_t lines; /* workers where somebody waits */
};

struct bulkhead {
    uint32_t in_flight, queued;
    struct bulkhead_node *node; /* borrowed; there where of_node is ever set */
    uint32_t told;              /* of in_flight: counted in node; never more than it */
    bool is_lined;              /* counted in node->lines: only while somebody waits */
    bool gives_way;             /* its line waits for bulkhead_called */
    bool has_news; /* the others' lines are to be told: by the caller, who clears it */
};

enum bulkhead_result { BULKHEAD_ENTERED, BULKHEAD_QUEUED, BULKHEAD_FULL };

/* A request comes: it has a place, waits for one, or is turned away. */
enum bulkhead_result bulkhead_enter(struct bulkhead *bulkhead,
                                    const struct bulkhead_limits *limits);
/* One that had a place is over. */
void bulkhead_leave(struct bulkhead *bulkhead);
/* One that waits takes a place; false: there is none. */
bool bulkhead_advance(struct bulkhead *bulkhead, const struct bulkhead_limits *limits);
/* One that waits gives up. */
void bulkhead_give_up(struct bulkhead *bulkhead);
/* Another worker had news: there may be a place. */
void bulkhead_called(struct bulkhead *bulkhead);
/* All that had places or waited are gone: so they are for the node. */
void bulkhead_deinit(struct bulkhead *bulkhead);

#endif
