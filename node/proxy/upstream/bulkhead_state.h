/* The state of a route's or a service's bulkhead, which outlives configuration changes.
 * bulkhead_queue.h admits and queues requests with it.
 *
 * The counters are shared by all workers. The queue belongs to one worker's thread. */
#ifndef GW_NODE_PROXY_UPSTREAM_BULKHEAD_STATE_H
#define GW_NODE_PROXY_UPSTREAM_BULKHEAD_STATE_H

#include "base/list.h"
#include "base/slice.h"
#include "node/balance/bulkhead.h"
#include "node/balance/concurrency_node.h"
#include "node/balance/retry_budget.h"
#include "node/policy/policy.h"

/* Queue priorities: each tier has one for ordinary requests and one for `goes_first`. */
#define BULKHEAD_QUEUE_RANKS (2 * POLICY_TIERS)

struct worker;

/* Slots by client (fair_share.h). Starts as zeros. */
struct fair_share {
    _Atomic uint32_t total;  /* slots held */
    _Atomic uint64_t top;    /* key of the client that was last seen to hold most */
    _Atomic uint32_t askers; /* requests that wait for a preemption */
    _Atomic uint32_t wanted; /* preemptions still to be made for them */
    _Atomic uint32_t full;   /* `total` when the last one asked */
    _Atomic uint8_t tier;    /* the importance of the last one that asked */
};

/* What all workers share of one route or service. */
struct bulkhead_state_node {
    struct bulkhead_node bulkhead;
    _Atomic uint32_t waiting[BULKHEAD_QUEUE_RANKS]; /* queued requests, by rank */
    _Atomic uint32_t over_queue; /* of these, the ones that are `is_over_queue` */
    struct fair_share share;
    atomic_bool is_evicting; /* a worker is shortening the queue */
    /* Services only. */
    _Atomic uint32_t held[POLICY_TIERS]; /* slots by importance, under an adaptive limit */
    _Atomic uint32_t relayed_in_count;   /* requests that other gateways relay here */
    struct concurrency_node concurrency;
    struct retry_budget_node retries;
};

struct bulkhead_state {
    struct bulkhead bulkhead;
    struct bulkhead_state_node *node; /* shares */
    struct list_link waiting;         /* struct exchange, by rank and then by arrival */
    struct list_link in_queued;       /* linked while requests wait */
    uint32_t held[POLICY_TIERS];      /* this worker's part of node->held */
};

/* Bulkheads of the same kind and name share their counters. Returns false if out of memory.
 */
bool bulkhead_state_init(struct worker *worker, struct bulkhead_state *state, char kind,
                         struct slice name);
void bulkhead_state_deinit(struct worker *worker, struct bulkhead_state *state);
/* Must follow every change to `bulkhead`: wakes the other workers if they may go on. */
void bulkhead_state_settle(struct worker *worker, struct bulkhead_state *state);

#endif
