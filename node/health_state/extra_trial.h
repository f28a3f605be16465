/* Extra trials: requests that a node lets through an open breaker without the probe lease.
 *
 * Error statuses and timeouts say little about requests of another class or another client.
 * So while only requests fail and the breaker has its default settings, such requests are
 * let through, and so is a sample of the others. The first success ends the refusals
 * (resilience/breaker/probe_series.h). Rates and concurrency are bounded for each breaker.
 *
 * Any worker may call these functions. They do not lock, and a race costs one trial more or
 * less. Times are monotonic. */
#ifndef GW_NODE_HEALTH_STATE_EXTRA_TRIAL_H
#define GW_NODE_HEALTH_STATE_EXTRA_TRIAL_H

#include "node/health_state/health_state.h"

#include <stdatomic.h>

/* Part of a request. All zero: the request is not an extra trial. */
struct extra_trial {
    struct health_slot *breaker;       /* borrowed */
    _Atomic uint32_t *class_in_flight; /* borrowed from the health state */
};

/* Whether the request may pass `breaker`, the open slot of a Service or a route. `class` is
 * a hash of its method and path. If so, extra_trial_end() must follow. */
bool extra_trial_begin(struct extra_trial *trial, struct health_state *health_state,
                       struct health_slot *breaker, uint64_t class,
                       const struct health_request *request);
/* Does nothing if the request is not an extra trial. */
void extra_trial_end(struct extra_trial *trial);
/* Records a failed request for the slot of a Service or a route. */
void extra_trial_note_failure(struct health_state *health_state,
                              const struct health_slot *breaker, uint64_t class,
                              const struct health_request *request);

#endif
