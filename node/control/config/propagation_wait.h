/* Delays the response to a write until other nodes serve the change. Control thread
 * only. */
#ifndef GW_NODE_CONTROL_CONFIG_PROPAGATION_WAIT_H
#define GW_NODE_CONTROL_CONFIG_PROPAGATION_WAIT_H

#include "node/control/core/request.h"

/* Reads ?wait and ?waitFor. If they are invalid, fails the request and returns false. Call
 * it on the node that received the request, before forwarding. */
bool propagation_wait_read(struct request *request);
/* Runs `next` when all awaited nodes serve `revision`, or at the timeout, with the
 * remaining nodes in request->laggards. Runs it at once if no wait was requested. */
void propagation_wait_start(struct request *request, uint64_t revision, request_fn next);

#endif
