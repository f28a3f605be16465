/* Tells a loop which of many sockets have news: an epoll set of its own, edge-triggered,
 * which libuv watches as one descriptor.
 *
 * A uv_poll_t for each would be 160 bytes a connection and four system calls more, and is
 * level-triggered: the kernel looks at each socket once more after it was read, and tells
 * in every turn of all that are left waiting. The price: a second epoll_wait in a turn, and
 * whoever leaves bytes unread has to ask again (epoll(7)). The loop's thread only. */
#ifndef GW_NODE_PROXY_IO_POLLER_H
#define GW_NODE_PROXY_IO_POLLER_H

#include <stdbool.h>
#include <sys/epoll.h>
#include <uv.h>

/* With the two that end a read short of all there is: the peer's end, and urgent data. */
#define POLLER_READ  ((uint32_t)(EPOLLIN | EPOLLRDHUP | EPOLLPRI))
#define POLLER_WRITE ((uint32_t)EPOLLOUT)

/* `events`: EPOLLIN and so on. An item that was removed may be told of until
 * the look is over. */
typedef void (*poller_news_cb)(void *item, uint32_t events);

struct poller {
    uv_poll_t poll;
    poller_news_cb news;
    int fd; /* owned */
};

/* Keeps the loop alive. Returns 0, or an error of libuv: then there is nothing to close. */
int poller_open(struct poller *poller, uv_loop_t *loop, poller_news_cb news);
void poller_close(struct poller *poller);
/* Tells what news there is, as the loop does in its turn; does not wait. False: none. */
bool poller_look(const struct poller *poller);
/* What is so already is told as news, too. `is_new`: the descriptor is not in the set. */
bool poller_ask(struct poller *poller, int fd, void *item, uint32_t events, bool is_new);
/* Before it is closed: a child between fork and exec would keep it in the set. */
void poller_remove(struct poller *poller, int fd);

#endif
