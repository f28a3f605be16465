/* An endpoint's failures in a row, counted by all workers of a node. They tell when the
 * endpoints in use are no better than the ejected ones (node/proxy/balancer/ejected.h).
 *
 * Any worker may call these functions. Updates are not atomic as a whole: a race misroutes
 * a request, and the next success resets everything. Times are monotonic. */
#ifndef GW_NODE_HEALTH_STATE_FAILURE_RUN_H
#define GW_NODE_HEALTH_STATE_FAILURE_RUN_H

#include "node/health_state/health_state.h"

void failure_run_record(struct health_slot *endpoint, bool is_success, uint64_t client,
                        uint64_t now_ms);
/* Whether the endpoint has been failing every request. One client's failures count only for
 * that client. */
bool failure_run_is_failing(const struct health_slot *endpoint, uint64_t client,
                            uint64_t now_ms);
/* Whether an endpoint that is ejected or in its ramp has just been serving requests. */
bool failure_run_is_serving(const struct health_slot *endpoint, uint64_t now_ms);
/* Whether the endpoint is due a request that shows if it has recovered. Returns true for
 * one caller in each interval. */
bool failure_run_take_trial(struct health_slot *endpoint, uint32_t interval_ms,
                            uint64_t now_ms);

#endif
