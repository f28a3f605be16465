#include "base/fd.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

bool fd_write_all(int fd, struct slice bytes)
{
    while (bytes.size > 0) {
        const ssize_t written = write(fd, bytes.data, bytes.size);
        if (written > 0) {
            bytes = slice_from(bytes, (size_t)written);
        } else if (written == 0) {
            errno = EIO;
            return false;
        } else if (errno == EAGAIN) {
            poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            return false;
        }
    }
    return true;
}
