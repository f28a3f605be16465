/* The I/O back end of the proxy's tests: io_uring if GW_TEST_IO is `io_uring`, and
 * otherwise epoll. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_BACKEND_H
#define GW_TESTS_UNIT_NODE_PROXY_BACKEND_H

#include "node/proxy/io/io_ring.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static inline void *backend_open_ring(void *ret_ring)
{
    struct error err = ERROR_NONE;

    if (io_ring_open(1, ret_ring, &err) != GW_OK) {
        fprintf(stderr, "GW_TEST_IO: %s\n", err.text);
        abort();
    }
    return NULL;
}

/* Returns a ring that takes even a batch of one, or NULL for epoll. Some time after a ring
 * is closed, the kernel interrupts the thread that opened it. A blocking read of the next
 * test would fail with EINTR, so a thread of its own opens the ring. */
static inline struct io_ring *backend_ring(void)
{
    const char *name = getenv("GW_TEST_IO");
    struct io_ring *ring = NULL;
    pthread_t opener;

    if (name != NULL && strcmp(name, "io_uring") == 0 &&
        (pthread_create(&opener, NULL, backend_open_ring, &ring) != 0 ||
         pthread_join(opener, NULL) != 0))
        abort();
    return ring;
}

#endif
