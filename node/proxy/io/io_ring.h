/* The io_uring counterpart of io_syscalls.h: many reads or writes in one system call.
 *
 * Every operation has completed when a function returns. So the kernel holds no buffer and
 * no socket between two calls, and closing a connection has nothing to cancel. One thread
 * at a time may use a ring. */
#ifndef GW_NODE_PROXY_IO_IO_RING_H
#define GW_NODE_PROXY_IO_IO_RING_H

#include "base/error.h"
#include "node/proxy/io/io_syscalls.h"

#include <stdbool.h>

/* The most transfers in one call. */
#define IO_RING_TRANSFERS 64u
/* The smallest batch that costs less through a ring than with a system call each. */
#define IO_RING_BREAK_EVEN 2u

struct io_ring;

/* Checks that this process can use a ring. The check runs in a child process, because a
 * seccomp filter may kill the caller of io_uring_setup. GW_FAILED: `err` has the cause. */
enum result io_ring_probe(struct error *err);
/* Opens a ring that can only receive and send, for batches of at least `batch_min`. */
enum result io_ring_open(unsigned batch_min, struct io_ring **ret_ring, struct error *err);
void io_ring_close(struct io_ring *ring);

/* Whether a batch of `count` should use the ring. False for NULL, and after the kernel has
 * rejected a submission. */
bool io_ring_accepts(const struct io_ring *ring, unsigned count);
/* Reads into the `data` of each transfer, and sets its `result`. */
void io_ring_receive(struct io_ring *ring, struct transfer *transfers, unsigned count);
void io_ring_send(struct io_ring *ring, struct transfer *transfers, unsigned count);

#endif
