/* Retry budget. With a fixed count per request, three attempts each would triple the load
 * on an upstream just when it is failing.
 *
 * At most a share of a Service's active requests on the node may be retries, but never
 * fewer than a floor, so that a quiet Service can still retry. Each worker writes only its
 * own counts. They are summed, under a lock, only when a retry is wanted. */
#ifndef GW_NODE_BALANCE_RETRY_BUDGET_H
#define GW_NODE_BALANCE_RETRY_BUDGET_H

#include "base/rng.h"

#include <stdatomic.h>

/* Shared by all workers. Zeroed memory is a valid initial state. */
struct retry_budget_node {
    atomic_bool is_locked;
    struct retry_budget_state *first;
};

/* One worker's counts. model/kinds/kind_service.h has the setting, struct retry_budget. */
struct retry_budget_state {
    _Atomic uint32_t active;        /* requests in flight, retried ones included */
    _Atomic uint32_t retrying;      /* those of them that hold a retry */
    struct retry_budget_node *node; /* borrowed; NULL: not shared */
    struct retry_budget_state *next;
};

/* Shares the budget with the other workers of `node`, until retry_budget_deinit. */
void retry_budget_init(struct retry_budget_state *budget, struct retry_budget_node *node);
void retry_budget_deinit(struct retry_budget_state *budget);
/* Call these when a request starts and when it ends. */
void retry_budget_enter(struct retry_budget_state *budget);
void retry_budget_leave(struct retry_budget_state *budget);
/* The requests in flight on all workers. Takes the lock. */
uint64_t retry_budget_active(struct retry_budget_state *budget);
/* Takes a retry, to be given back when the attempt ends. Returns false if over budget.
 * `ratio` is in 1/10,000. With `is_floor_per_worker`, a retry is also allowed if this
 * worker's own counts have room for it. */
bool retry_budget_take(struct retry_budget_state *budget, uint32_t ratio, uint32_t floor,
                       bool is_floor_per_worker);
void retry_budget_give(struct retry_budget_state *budget);

/* How long to wait before retry number `retry` (from 1): full jitter, between 0
 * and min(max, base doubled each time). */
uint32_t retry_backoff_ms(struct rng *rng, unsigned retry, uint32_t base_ms,
                          uint32_t max_ms);

#endif
