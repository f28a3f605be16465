/* Accepted sockets that wait for their TLS handshake, oldest first. The queue owns them.
 * Member thread only. A zeroed queue is empty. */
#ifndef GW_RAFT_TRANSPORT_ACCEPT_QUEUE_H
#define GW_RAFT_TRANSPORT_ACCEPT_QUEUE_H

#include <stddef.h>
#include <stdint.h>

#define ACCEPT_QUEUE_MAX 256u
/* A peer gives up after 5 s, so a later handshake would be wasted. */
#define ACCEPT_QUEUE_WAIT_MS 3000u

struct accept_queue {
    struct {
        int fd;
        uint64_t at_ms;
    } items[ACCEPT_QUEUE_MAX];
    size_t first, count;
};

/* Takes `fd`. If the queue is full, it closes the oldest socket. */
void accept_queue_add(struct accept_queue *queue, int fd, uint64_t now_ms);
/* Closes the sockets that have waited too long. Returns the oldest other one, or -1. */
int accept_queue_take(struct accept_queue *queue, uint64_t now_ms);
/* Closes all sockets. */
void accept_queue_clear(struct accept_queue *queue);

#endif
