/* Reads from or writes to many sockets in one tight loop. Any thread. */
#ifndef GW_NODE_PROXY_IO_IO_SYSCALLS_H
#define GW_NODE_PROXY_IO_IO_SYSCALLS_H

#include <stddef.h>
#include <sys/types.h>
#include <sys/uio.h>

struct transfer {
    int fd;            /* borrowed; -1: skipped, as if it would block */
    char *data;        /* borrowed */
    size_t size;       /* the most to move */
    struct iovec tail; /* borrowed; of a write: follows `data`, and may be empty */
    ssize_t result;    /* bytes moved, or a negative errno; -EAGAIN instead of blocking */
};

/* Reads into consecutive parts of `room`, and sets each `data`. Stops before the first
 * transfer whose `size` might not fit. Returns the number of transfers done. */
unsigned transfer_receive(struct transfer *transfers, unsigned count, char *room,
                          size_t room_size);
void transfer_send(struct transfer *transfers, unsigned count);

#endif
