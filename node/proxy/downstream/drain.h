/* Draining: answers say `Connection: close` at once, sockets close after the
 * delay, and control is told when the last client is gone or the wait is over.
 * Where others accept from the same sockets they close at once; clients have the
 * delay all the same. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_DRAIN_H
#define GW_NODE_PROXY_DOWNSTREAM_DRAIN_H

#include "node/proxy/worker/worker_internal.h"

void drain_start(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms,
                 bool is_handed_over);

#endif
