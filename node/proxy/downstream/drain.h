/* Drains a worker. Responses carry `Connection: close` at once, and the listening sockets
 * close after the delay. The control thread is notified when the last client is gone or the
 * wait is over. If others accept from the same sockets, they close at once, but clients
 * still get the delay. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_DRAIN_H
#define GW_NODE_PROXY_DOWNSTREAM_DRAIN_H

#include "node/proxy/worker/worker_internal.h"

void drain_start(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms,
                 bool is_handed_over);

#endif
