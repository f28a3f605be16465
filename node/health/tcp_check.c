/* The socket is never registered with the event loop. A check that passes costs socket(),
 * connect(), usually one poll(), and close(). */
#include "node/health/tcp_check.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

int tcp_check_open(const struct address *address)
{
    const int fd =
        socket(address->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -errno;
    if (connect(fd, &address->any, address->size) == 0 || errno == EINPROGRESS)
        return fd;
    const int error = errno;
    close(fd);
    return -error;
}

int tcp_check_poll(int fd)
{
    struct pollfd polled = {.fd = fd, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof error;

    if (poll(&polled, 1, 0) < 0)
        return errno == EINTR ? EINPROGRESS : errno;
    if (polled.revents == 0)
        return EINPROGRESS;
    if (polled.revents != POLLOUT &&
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
        return errno;
    /* The server accepted the connection, and has reset it since. */
    return error == ECONNRESET || error == EPIPE ? 0 : error;
}

void tcp_check_close(int fd, bool resets)
{
    const struct linger at_once = {.l_onoff = 1, .l_linger = 0};

    if (fd < 0)
        return;
    if (resets) /* if this fails, the connection is closed normally */
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    close(fd);
}
