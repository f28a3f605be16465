/* Wakes the health thread when requests begin to fail.
 *
 * The eventfd lives as long as the health state, so a worker may signal it after the health
 * thread has stopped, and shutdown need not wait for workers. Only the first failure after
 * arming costs a system call; the others cost a load. */
#include "node/health_state/health_state_internal.h"

#include <sys/eventfd.h>
#include <unistd.h>

void health_wakeup_open(struct health_state *health_state)
{
    health_state->alarm_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
}

void health_wakeup_close(struct health_state *health_state)
{
    if (health_state->alarm_fd >= 0)
        close(health_state->alarm_fd);
}

int health_state_wakeup_fd(const struct health_state *health_state)
{
    return health_state->alarm_fd;
}

void health_state_wakeup_arm(struct health_state *health_state)
{
    atomic_store_explicit(&health_state->is_alarm_armed, true, memory_order_release);
}

void health_wakeup_signal(struct health_state *health_state)
{
    const uint64_t one = 1;

    if (!atomic_load_explicit(&health_state->is_alarm_armed, memory_order_relaxed) ||
        !atomic_exchange_explicit(&health_state->is_alarm_armed, false,
                                  memory_order_acq_rel))
        return;
    ssize_t written = write(health_state->alarm_fd, &one, sizeof one);
    (void)written; /* fails only if the eventfd is already readable */
}
