/* Fairness between clients at a full bulkhead, concurrency limit or endpoint limit.
 *
 * One client may hold all slots while no other wants one. Once it holds half of them, other
 * clients go first in the queue. If it holds more than half and frees none, one of its
 * long-running requests is preempted for each request that waits. The limit itself is never
 * exceeded. A client is a Consumer if one is known, and otherwise an address.
 *
 * Slots are counted for the node; all functions run on a worker's thread. */
#ifndef GW_NODE_PROXY_FORWARD_FAIR_SHARE_H
#define GW_NODE_PROXY_FORWARD_FAIR_SHARE_H

#include "node/proxy/upstream/bulkhead_state.h"

/* How often a waiting request asks for a preemption. */
#define FAIR_SHARE_POLL_MS 25u
/* How long it may wait for one where requests do not otherwise wait. */
#define FAIR_SHARE_WAIT_MS 250u
/* It first waits for a slot to become free: half of its time, but no longer than this. */
#define FAIR_SHARE_GRACE_MAX_MS 500u

struct exchange;
struct worker;

enum fair_share_standing {
    FAIR_SHARE_EQUAL,
    FAIR_SHARE_GOES_FIRST, /* another client holds at least half of the slots */
    FAIR_SHARE_PREEMPTS    /* it holds more than half, and more than one */
};

/* Counts a slot of the exchange's client. `index`: 0 for the route, 1 for the service. */
void fair_share_take(struct exchange *exchange, unsigned index, struct fair_share *share);
/* Does nothing if no such slot is counted. */
void fair_share_give(struct exchange *exchange, unsigned index);

enum fair_share_standing fair_share_standing(struct exchange *exchange,
                                             const struct fair_share *share);
/* Asks all workers to preempt one request for this one, once its grace time is over. Is
 * repeated while the request waits. */
void fair_share_ask(struct exchange *exchange, struct fair_share *share);
void fair_share_withdraw(struct exchange *exchange);
/* Whether the exchange must leave the last free slots to requests that wait for a
 * preemption. */
bool fair_share_yields(struct exchange *exchange, const struct fair_share *share);

/* Another worker woke this one: preempts the requests that were asked for. */
void fair_share_run(struct worker *worker);

#endif
