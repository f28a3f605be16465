/* A poll is a single epoll_wait. Sockets that are served become ready again, so polling
 * until none is ready would starve the loop's timers, listeners and mailbox. */
#include "node/proxy/io/poller.h"

#include <errno.h>
#include <unistd.h>

#define EVENTS_PER_POLL 1024

bool poller_poll(const struct poller *poller)
{
    struct epoll_event news[EVENTS_PER_POLL];
    const int count = epoll_wait(poller->fd, news, EVENTS_PER_POLL, 0);

    for (int i = 0; i < count; i++)
        poller->news(news[i].data.ptr, news[i].events);
    return count > 0;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    poller_poll(poll->data);
}

int poller_open(struct poller *poller, uv_loop_t *loop, poller_event_cb news)
{
    *poller = (struct poller){.news = news, .fd = epoll_create1(EPOLL_CLOEXEC)};
    if (poller->fd < 0)
        return uv_translate_sys_error(errno);
    int rc = uv_poll_init(loop, &poller->poll, poller->fd);
    if (rc != 0) {
        close(poller->fd);
        return rc;
    }
    poller->poll.data = poller;
    uv_poll_start(&poller->poll, UV_READABLE, on_readable); /* fails only for a duplicate */
    return 0;
}

void poller_close(struct poller *poller)
{
    uv_close((uv_handle_t *)&poller->poll, NULL);
    close(poller->fd);
    poller->fd = -1;
}

bool poller_watch(struct poller *poller, int fd, void *item, uint32_t events, bool is_new)
{
    struct epoll_event event = {.events = events | EPOLLET, .data.ptr = item};

    return epoll_ctl(poller->fd, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &event) == 0;
}

void poller_remove(struct poller *poller, int fd)
{
    epoll_ctl(poller->fd, EPOLL_CTL_DEL, fd, NULL);
}
