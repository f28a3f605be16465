/* Wakes an event loop from any thread. Several signals may result in one callback.
 *
 * This replaces uv_async. Until libuv 1.45, a woken loop spins until the sender has left
 * uv_async_send(), which wastes time when both share a core, as they do after a wake-up.
 * The caller owns the memory. No thread may signal a wakeup once it is closed. */
#ifndef GW_NET_SOCKET_WAKEUP_H
#define GW_NET_SOCKET_WAKEUP_H

#include "base/error.h"

#include <stdatomic.h>
#include <uv.h>

struct wakeup;
/* On the loop's thread. */
typedef void (*wakeup_fn)(struct wakeup *wakeup);

struct wakeup {
    uv_poll_t poll;
    int fd; /* an eventfd, owned */
    atomic_bool is_pending;
    wakeup_fn callback, closed;
    bool is_open; /* loop's thread only */
};

/* Loop's thread. */
enum result wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, wakeup_fn callback,
                        struct error *err);
/* Any thread. Writes before this call are visible to the callback that follows. */
void wakeup_signal(struct wakeup *wakeup);
/* Loop's thread. `closed` (may be NULL) runs once the handle is closed. It does not run if
 * the wakeup is not open. */
void wakeup_close(struct wakeup *wakeup, wakeup_fn closed);

#endif
