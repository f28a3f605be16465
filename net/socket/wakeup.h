/* Wakes a loop from any thread, once for however often it was rung meanwhile.
 *
 * Not a uv_async: until libuv 1.45 a loop that wakes while the ringer is still inside of
 * uv_async_send spins until it has left, and where both share a core, as they do after a
 * wake-up, it spins for nothing. The memory is the caller's; nobody may ring any more when
 * it is closed. */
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
    atomic_bool is_rung;
    wakeup_fn rung, closed;
    bool is_open; /* loop's thread only */
};

/* Loop's thread. */
enum result wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, wakeup_fn rung,
                        struct error *err);
/* Any thread. What was written before is seen by the call of `rung` that follows. */
void wakeup_ring(struct wakeup *wakeup);
/* Loop's thread. `closed` (may be NULL) runs when the handle is gone; never where the bell
 * is not open. */
void wakeup_close(struct wakeup *wakeup, wakeup_fn closed);

#endif
