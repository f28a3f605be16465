/* Readiness of many sockets: an edge-triggered epoll set, which libuv watches as one
 * descriptor.
 *
 * A uv_poll_t per socket would cost 160 bytes and four more system calls per connection. It
 * is also level-triggered: the kernel checks each socket again after it was read, and
 * reports all waiting sockets in every turn. This design costs a second epoll_wait per
 * turn, and a caller that leaves bytes unread must re-arm (epoll(7)). The loop's thread
 * only. */
#ifndef GW_NODE_PROXY_IO_POLLER_H
#define GW_NODE_PROXY_IO_POLLER_H

#include <stdbool.h>
#include <sys/epoll.h>
#include <uv.h>

/* Includes the two events that can make a read short: the peer's FIN, and urgent data. */
#define POLLER_READ  ((uint32_t)(EPOLLIN | EPOLLRDHUP | EPOLLPRI))
#define POLLER_WRITE ((uint32_t)EPOLLOUT)

/* `events`: EPOLLIN and so on. A removed item may be reported until the current poll
 * ends. */
typedef void (*poller_event_cb)(void *item, uint32_t events);

struct poller {
    uv_poll_t poll;
    poller_event_cb news;
    int fd; /* owned */
};

/* Keeps the loop alive. Returns 0 or a libuv error, after which there is nothing to
 * close. */
int poller_open(struct poller *poller, uv_loop_t *loop, poller_event_cb news);
void poller_close(struct poller *poller);
/* Delivers pending events without waiting. Returns false if there were none. */
bool poller_poll(const struct poller *poller);
/* Sets the wanted events. A condition that already holds is reported too. `is_new`: the
 * descriptor is not in the set yet. */
bool poller_watch(struct poller *poller, int fd, void *item, uint32_t events, bool is_new);
/* Call it before close(2): a child between fork and exec would keep the socket in the
 * set. */
void poller_remove(struct poller *poller, int fd);

#endif
