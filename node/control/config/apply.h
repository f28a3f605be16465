/* Applies changes of resources for the admin API. Control thread only. */
#ifndef GW_NODE_CONTROL_CONFIG_APPLY_H
#define GW_NODE_CONTROL_CONFIG_APPLY_H

#include "node/control/core/request.h"

/* Applies `body`, which was computed from the configuration at `revision`, and must live as
 * long as the request. If an object that it touches has changed since then, `again` runs
 * after a short pause. With `is_exact`, any change has that effect. Leader only. */
void apply_at_revision(struct request *request, struct slice body, uint64_t revision,
                       bool is_exact, request_fn again);

#endif
