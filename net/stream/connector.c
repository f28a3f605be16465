/* One uv_poll for each connecting socket, and one timer for the delay between them. */
#include "net/stream/connector.h"

#include "base/list.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define DELAY_MS 250 /* RFC 8305 §8 */
#define OPEN_MAX 4   /* sockets at a time */

static void on_closed(uv_handle_t *handle)
{
    struct connector *connector = handle->data;

    if (--connector->handle_count == 0)
        connector->done(connector, connector->fd, connector->error);
}

/* Returns the socket, which libuv no longer polls. */
static int detach(struct connector *connector, struct connector_attempt *attempt)
{
    const int fd = attempt->fd;

    uv_close((uv_handle_t *)&attempt->poll, on_closed);
    attempt->fd = -1;
    connector->open_count--;
    return fd;
}

static void end(struct connector *connector)
{
    connector->is_ending = true;
    for (size_t i = 0; i < connector->next; i++)
        if (connector->attempts[i].fd >= 0)
            close(detach(connector, &connector->attempts[i]));
    uv_close((uv_handle_t *)&connector->timer, on_closed);
}

/* A missing route for one address family is less informative than the other family's
 * error. */
static void note_error(struct connector *connector, int error)
{
    if (connector->error == 0 ||
        (error != ENETUNREACH && error != EAFNOSUPPORT && error != EADDRNOTAVAIL))
        connector->error = error;
}

static void try_next(struct connector *connector);

static void on_writable(uv_poll_t *poll, int status, int events)
{
    struct connector *connector = poll->data;
    struct connector_attempt *attempt = container_of(poll, struct connector_attempt, poll);
    const int fd = detach(connector, attempt);
    int error = 0;
    socklen_t size = sizeof error;
    (void)status, (void)events;

    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
        error = errno;
    if (error != 0) {
        close(fd);
        note_error(connector, error);
        try_next(connector);
        return;
    }
    connector->fd = fd;
    connector->error = 0;
    connector->winner = (size_t)(attempt - connector->attempts);
    end(connector);
}

/* Returns 0 or an errno value. */
static int open_attempt(struct connector *connector, struct connector_attempt *attempt)
{
    const int family = attempt->address.any.sa_family;
    const socklen_t size =
        family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    const int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return errno;
    const int error = connect(fd, &attempt->address.any, size) != 0 && errno != EINPROGRESS
                          ? errno
                          : -uv_poll_init(connector->timer.loop, &attempt->poll, fd);
    if (error != 0) {
        close(fd);
        return error;
    }
    attempt->fd = fd;
    attempt->poll.data = connector;
    connector->open_count++;
    connector->handle_count++;
    uv_poll_start(&attempt->poll, UV_WRITABLE, on_writable);
    return 0;
}

/* Closes the second oldest socket: the oldest is the preferred address, and the nearest to
 * a retransmission of its SYN. */
static void evict_attempt(struct connector *connector)
{
    size_t seen = 0;

    for (size_t i = 0; i < connector->next && connector->open_count == OPEN_MAX; i++)
        if (connector->attempts[i].fd >= 0 && ++seen == 2)
            close(detach(connector, &connector->attempts[i]));
}

static void on_delay(uv_timer_t *timer)
{
    try_next(timer->data);
}

static void try_next(struct connector *connector)
{
    while (connector->next < connector->count) {
        evict_attempt(connector);
        const int error = open_attempt(connector, &connector->attempts[connector->next++]);
        if (error == 0) {
            uv_timer_start(&connector->timer, on_delay, connector->delay_ms, 0);
            return;
        }
        note_error(connector, error);
    }
    if (connector->open_count == 0)
        end(connector);
}

void connector_start(struct connector *connector, uv_loop_t *loop,
                     const struct address *addresses, size_t count, uint64_t timeout_ms,
                     connector_fn done, void *owner)
{
    const uint64_t share_ms = timeout_ms / (2 * count) + 1;

    memset(connector, 0, offsetof(struct connector, attempts));
    connector->owner = owner;
    connector->done = done;
    connector->delay_ms = share_ms < DELAY_MS ? share_ms : DELAY_MS;
    connector->count = count;
    connector->handle_count = 1;
    connector->fd = -1;
    for (size_t i = 0; i < count; i++) {
        connector->attempts[i].address.ip6 = addresses[i].ip6;
        connector->attempts[i].fd = -1;
    }
    uv_timer_init(loop, &connector->timer);
    connector->timer.data = connector;
    try_next(connector);
}

void connector_cancel(struct connector *connector)
{
    if (connector->fd >= 0)
        close(connector->fd);
    connector->fd = -1;
    connector->error = ECANCELED;
    if (!connector->is_ending)
        end(connector);
}
