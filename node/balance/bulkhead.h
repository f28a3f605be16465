/* Bulkhead: limits the requests in flight, and those that may wait for a slot, so that one
 * slow service cannot occupy the whole gateway.
 *
 * This module only counts. The caller keeps the waiting requests, their order and their
 * deadlines. Each worker has a `struct bulkhead`, and all of them share one
 * `struct bulkhead_node`, so the limits hold for the node. A worker that frees a slot must
 * wake the workers with waiting requests: see has_news. */
#ifndef GW_NODE_BALANCE_BULKHEAD_H
#define GW_NODE_BALANCE_BULKHEAD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct bulkhead_limits {
    uint32_t in_flight; /* 0: unlimited, and no queue */
    uint32_t queue;
    uint32_t wait_ms;     /* 0: no request waits */
    bool goes_first;      /* a new request may overtake the waiting ones */
    bool exempts_streams; /* the default limit: long-lived streams hold no slot */
};

/* Shared by all workers. */
struct bulkhead_node {
    _Atomic uint32_t in_flight, queued;
    _Atomic uint32_t lines; /* workers with waiting requests */
};

struct bulkhead {
    uint32_t in_flight, queued; /* this worker's part of the node's counts */
    struct bulkhead_node *node; /* borrowed */
    bool gives_way;             /* its queue does not advance until bulkhead_called */
    bool has_news;              /* the caller must wake the other workers and clear this */
};

enum bulkhead_result { BULKHEAD_ENTERED, BULKHEAD_QUEUED, BULKHEAD_FULL };

/* Gives a new request a slot, queues it or rejects it. */
enum bulkhead_result bulkhead_enter(struct bulkhead *bulkhead,
                                    const struct bulkhead_limits *limits);
/* Releases a slot. */
void bulkhead_leave(struct bulkhead *bulkhead);
/* Gives a waiting request a slot. Returns false if none is free. */
bool bulkhead_advance(struct bulkhead *bulkhead, const struct bulkhead_limits *limits);
/* Removes a waiting request from the queue. */
void bulkhead_give_up(struct bulkhead *bulkhead);
/* Another worker woke this one: a slot may be free. */
void bulkhead_called(struct bulkhead *bulkhead);
/* Releases all of this worker's slots and queue entries. */
void bulkhead_deinit(struct bulkhead *bulkhead);

#endif
