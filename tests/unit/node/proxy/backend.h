/* The I/O back end of the proxy's tests: io_uring if GW_TEST_IO is `io_uring`, and
 * otherwise epoll. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_BACKEND_H
#define GW_TESTS_UNIT_NODE_PROXY_BACKEND_H

#include "node/proxy/io/io_ring.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns a ring that takes even a batch of one, or NULL for epoll. */
static inline struct io_ring *backend_ring(void)
{
    const char *name = getenv("GW_TEST_IO");
    struct io_ring *ring = NULL;
    struct error err = ERROR_NONE;

    if (name != NULL && strcmp(name, "io_uring") == 0 &&
        io_ring_open(1, &ring, &err) != GW_OK) {
        fprintf(stderr, "GW_TEST_IO: %s\n", err.text);
        abort();
    }
    return ring;
}

#endif
