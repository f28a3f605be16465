/* Reads or writes on many sockets, in one go. Any thread. */
#ifndef GW_NODE_PROXY_IO_IO_SYSCALLS_H
#define GW_NODE_PROXY_IO_IO_SYSCALLS_H

#include <stddef.h>
#include <sys/types.h>
#include <sys/uio.h>

struct transfer {
    int fd;            /* borrowed; -1: passed over, as if it would block */
    char *data;        /* borrowed */
    size_t size;       /* the most to move */
    struct iovec tail; /* borrowed; of a write: follows `data`, and may be empty */
    ssize_t result;    /* bytes moved, or a negative errno; nothing blocks: -EAGAIN */
};

/* Reads into `room`, one behind the other, and sets `data`. Stops before the first whose
 * `size` might not fit, and returns how many are done. */
unsigned transfer_receive(struct transfer *transfers, unsigned count, char *room,
                          size_t room_size);
void transfer_send(struct transfer *transfers, unsigned count);

#endif
