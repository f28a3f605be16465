/* Growth of HTTP/2 receive windows, for request bodies from clients and for responses from
 * upstreams.
 *
 * A stream moves at most one window per round trip, so a distant peer needs a large window.
 * But the peer may send a whole window while the other side reads nothing, so every byte of
 * it is a promise of memory. A window therefore starts small and grows only while its bytes
 * are passed on quickly. All growth is reserved from a quarter of the node's
 * `overload.bufferMemory`. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_H2_WINDOW_H
#define GW_NODE_PROXY_WORKER_H2_WINDOW_H

#include <stddef.h>
#include <stdint.h>

struct worker;

/* Zeroed memory is a window that has not grown. */
struct h2_window {
    uint32_t extra_bytes;    /* reserved above the initial size */
    uint32_t consumed_bytes; /* since since_ms */
    uint64_t since_ms;
};

struct h2_window_bounds {
    uint32_t initial_bytes;
    uint64_t max_bytes;
    uint64_t expected_bytes; /* still to arrive; 0: unknown */
};

/* Records that `size` bytes were passed on. Returns the new size of the window, which the
 * caller announces to the peer, or 0 if it stays as it is. */
uint32_t h2_window_consume(struct h2_window *window, struct worker *worker, size_t size,
                           struct h2_window_bounds bounds);
/* Returns the reservation, once no more data can arrive and none is buffered. */
void h2_window_release(struct h2_window *window, struct worker *worker);

#endif
