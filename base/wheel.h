/* A hierarchical timer wheel [Varghese, Lauck 1987; h2o timerwheel]. The caller supplies
 * the time. Timers are embedded in their owners, so starting, moving and stopping one is
 * O(1) and does not allocate. The resolution is 1 ms, and a timer never fires early. One
 * thread. */
#ifndef GW_BASE_WHEEL_H
#define GW_BASE_WHEEL_H

#include "base/list.h"

#include <stdint.h>

#define WHEEL_BITS   6
#define WHEEL_SLOTS  (1u << WHEEL_BITS)
#define WHEEL_LEVELS 5 /* 2^30 ms, 12 days; later timers are in a separate list */

struct wheel_timer;
typedef void (*wheel_fn)(struct wheel_timer *timer, uint64_t now_ms);

struct wheel_timer {
    struct list_link link;
    uint64_t due_ms;
    wheel_fn fire;
};

struct wheel {
    uint64_t now_ms; /* everything due up to here has fired */
    uint64_t occupied[WHEEL_LEVELS];
    struct list_link slots[WHEEL_LEVELS][WHEEL_SLOTS];
    struct list_link overdue; /* due when started: fire at the next run */
    struct list_link far;     /* beyond the current rotation of the highest level */
    size_t count;
};

void wheel_init(struct wheel *wheel, uint64_t now_ms);
static inline bool wheel_is_armed(const struct wheel_timer *timer)
{
    return list_is_linked(&timer->link);
}
/* Arms, or moves if armed. A due time in the past fires at the next run. */
void wheel_start(struct wheel *wheel, struct wheel_timer *timer, uint64_t due_ms);
/* Does nothing if not armed. */
void wheel_stop(struct wheel *wheel, struct wheel_timer *timer);
/* Fires the due timers in slot order. A callback may restart or free its timer, and may
 * stop others. */
void wheel_run(struct wheel *wheel, uint64_t now_ms);
/* Calls `visit` for each armed timer, except those that a running wheel_run is about to
 * fire. `visit` must not start or stop timers. */
void wheel_visit(struct wheel *wheel, void (*visit)(struct wheel_timer *, void *context),
                 void *context);
/* The latest time for the next wheel_run(); UINT64_MAX if nothing is armed. It may be early
 * by the width of a slot, but never late. */
uint64_t wheel_next_ms(const struct wheel *wheel);

#endif
