/* A timer wheel on a libuv loop: many timers, one uv_timer.
 *
 * The only place under net/ that reads a clock: loop_now_ms is the loop's
 * monotonic time. Loop's thread only. */
#ifndef GW_NET_SOCKET_LOOP_H
#define GW_NET_SOCKET_LOOP_H

#include "base/error.h"
#include "base/wheel.h"

#include <uv.h>

struct loop;
typedef void (*loop_close_cb)(struct loop *loop, void *owner);

struct loop {
    uv_loop_t *uv; /* borrowed */
    uv_timer_t timer;
    struct wheel wheel;
    uint64_t armed_ms; /* when `timer` goes off; UINT64_MAX: not armed */
    /* Optional. Called before timers fire, `late_ms` after they were due. If it returns
     * true, the loop polls for I/O first and then calls it again. */
    bool (*defers)(struct loop *loop, uint64_t late_ms);
    loop_close_cb closed;
    void *owner;
    bool is_running; /* inside wheel_run, after which the timer is rearmed */
    bool is_open;
};

enum result loop_open(struct loop *loop, uv_loop_t *uv, struct error *err);
uint64_t loop_now_ms(const struct loop *loop);
/* Arms the timer, or moves it, to `delay_ms` from now. */
void loop_start_timer(struct loop *loop, struct wheel_timer *timer, uint64_t delay_ms);
void loop_stop_timer(struct loop *loop, struct wheel_timer *timer);
/* Updates the uv_timer after timers were added directly to `wheel`. */
void loop_rearm(struct loop *loop);
/* Timers still armed are forgotten. */
void loop_close(struct loop *loop, loop_close_cb closed, void *owner);

#endif
