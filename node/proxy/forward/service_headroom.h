/* Keeps one Service from using up the node's sockets or buffer memory.
 *
 * A Service without a configured limit may hold eight times what requests leave free. So a
 * hung Service stops at eight ninths, two stop at 8/17 each, and the rest serves the
 * others. Idle connections count as free, because they are closed when capacity is needed.
 *
 * Below half of both limits a request costs one test of a flag. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_FORWARD_SERVICE_HEADROOM_H
#define GW_NODE_PROXY_FORWARD_SERVICE_HEADROOM_H

#include <stdbool.h>

struct exchange;

/* Fails the exchange and returns true if its Service holds too much. Call it only while
 * `worker->headroom.is_low` is set. */
bool service_headroom_refuses(struct exchange *exchange);

#endif
