/* A wakeup is an eventfd and a flag. A sender that finds the flag set skips the write,
 * because the callback has not run yet. The loop clears the flag before the callback. */
#include "net/socket/wakeup.h"

#include "base/list.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct wakeup *wakeup = container_of(poll, struct wakeup, poll);
    uint64_t count;

    (void)status;
    (void)events;
    while (read(wakeup->fd, &count, sizeof count) < 0 && errno == EINTR) {
    }
    atomic_store(&wakeup->is_pending, false);
    wakeup->callback(wakeup);
}

enum result wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, wakeup_fn callback,
                        struct error *err)
{
    int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);

    if (fd < 0)
        return error_set(err, GW_IO, "open an eventfd: %s", strerror(errno));
    int rc = uv_poll_init(loop, &wakeup->poll, fd);
    if (rc == 0)
        rc = uv_poll_start(&wakeup->poll, UV_READABLE, on_poll);
    if (rc != 0) {
        close(fd);
        return error_set(err, GW_IO, "poll an eventfd: %s", uv_strerror(rc));
    }
    wakeup->fd = fd;
    wakeup->is_open = true;
    wakeup->callback = callback;
    wakeup->closed = NULL;
    atomic_init(&wakeup->is_pending, false);
    return GW_OK;
}

void wakeup_signal(struct wakeup *wakeup)
{
    const uint64_t one = 1;

    if (atomic_exchange(&wakeup->is_pending, true))
        return;
    while (write(wakeup->fd, &one, sizeof one) < 0 && errno == EINTR) {
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct wakeup *wakeup = container_of((uv_poll_t *)handle, struct wakeup, poll);

    close(wakeup->fd);
    if (wakeup->closed != NULL)
        wakeup->closed(wakeup);
}

void wakeup_close(struct wakeup *wakeup, wakeup_fn closed)
{
    if (!wakeup->is_open)
        return;
    wakeup->is_open = false;
    wakeup->closed = closed;
    uv_poll_stop(&wakeup->poll);
    uv_close((uv_handle_t *)&wakeup->poll, on_closed);
}
