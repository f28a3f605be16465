/* A timer that is moved far more often than it fires. Postponing it is one store. The timer
 * wheel is touched only when the deadline moves earlier, or when the timer fired too early.
 * So a request that ends in time costs no wheel operation. The loop's thread only. */
#ifndef GW_NODE_PROXY_IO_DEADLINE_H
#define GW_NODE_PROXY_IO_DEADLINE_H

#include "net/socket/loop.h"

struct deadline;
typedef void (*deadline_fn)(struct deadline *deadline, uint64_t now_ms);

struct deadline {
    struct wheel_timer timer;
    struct loop *loop; /* borrowed */
    uint64_t due_ms;   /* UINT64_MAX: none; the timer may be armed all the same */
    deadline_fn passed;
    /* For an owner that keeps times of its own: replaces the default action of
     * deadline_postpone_all. May move the deadline only to a later time. May be NULL. */
    void (*postpone)(struct deadline *deadline, uint64_t by_ms);
};

void deadline_init(struct deadline *deadline, struct loop *loop, deadline_fn passed);
/* UINT64_MAX: none. */
void deadline_set(struct deadline *deadline, uint64_t due_ms);
/* Removes it from the wheel. Call it before the memory is freed. */
void deadline_stop(struct deadline *deadline);
/* Moves all deadlines of the loop to a later time, after a pause (stall_detect.h). */
void deadline_postpone_all(struct loop *loop, uint64_t by_ms);
/* `by_ms` after `due_ms`, which may be UINT64_MAX for "never". */
static inline uint64_t deadline_later(uint64_t due_ms, uint64_t by_ms)
{
    return due_ms == UINT64_MAX ? due_ms : due_ms + by_ms;
}

#endif
