/* Writes that are answered only once others serve them. Control thread. */
#ifndef GW_NODE_CONTROL_CONFIG_PROPAGATION_WAIT_H
#define GW_NODE_CONTROL_CONFIG_PROPAGATION_WAIT_H

#include "node/control/core/request.h"

/* What the query says of waiting. False: it was no good, and the request is over. To be
 * asked where the request came in, before it is forwarded. */
bool propagation_wait_read(struct request *request);
/* Runs `next` once every node waited for serves `revision`, or time is up: then those who
 * do not are named in request->laggards. Without a wait at once. */
void propagation_wait_wait(struct request *request, uint64_t revision, request_fn next);

#endif
