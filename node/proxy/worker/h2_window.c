/* Each time half of a window has been passed on, the window is sized for one second at the
 * rate that was observed. A peer that is limited by the window sends in bursts, and so
 * shows the rate of its link. */
#include "node/proxy/worker/h2_window.h"

#include "node/proxy/worker/worker_internal.h"

#define HORIZON_MS 1000u
/* Of the node's buffer memory, windows may reserve one part in so many. One step takes at
 * most one part in so many of what is left, so that later streams still get some. */
#define MEMORY_PART 4u
#define STEP_PART   4u
/* The largest factor of one step if the length is unknown. A long-lived stream keeps its
 * reservation, so a single short burst must not earn a large one. */
#define STEP_FACTOR 8u

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns how many of the wanted bytes were reserved: 0, or at least `least`. */
static uint64_t reserve(struct worker *worker, uint64_t wanted, uint64_t least)
{
    const uint64_t limit = worker->memory_limit.limit_bytes == 0
                               ? UINT64_MAX
                               : worker->memory_limit.limit_bytes / MEMORY_PART;
    uint64_t reserved = atomic_load(&worker->shared_counters->window_bytes), granted;

    do {
        granted = reserved < limit ? lesser(wanted, (limit - reserved) / STEP_PART) : 0;
        if (granted < least)
            return 0;
    } while (!atomic_compare_exchange_weak(&worker->shared_counters->window_bytes,
                                           &reserved, reserved + granted));
    return granted;
}

uint32_t h2_window_consume(struct h2_window *window, struct worker *worker, size_t size,
                           struct h2_window_bounds bounds)
{
    const uint64_t current = (uint64_t)bounds.initial_bytes + window->extra_bytes;
    const uint64_t now_ms = worker_now_ms(worker);

    if (current >= bounds.max_bytes)
        return 0;
    if (window->consumed_bytes == 0)
        window->since_ms = now_ms;
    window->consumed_bytes += (uint32_t)size;
    if (window->consumed_bytes < current / 2)
        return 0;
    uint64_t wanted =
        (uint64_t)window->consumed_bytes * HORIZON_MS / (now_ms - window->since_ms + 1);
    window->consumed_bytes = 0;
    wanted = lesser(wanted, bounds.expected_bytes > 0 ? current + bounds.expected_bytes
                                                      : current * STEP_FACTOR);
    wanted = lesser(wanted, bounds.max_bytes);
    const uint64_t granted =
        wanted > current ? reserve(worker, wanted - current, current / 8) : 0;
    window->extra_bytes += (uint32_t)granted;
    return granted == 0 ? 0 : (uint32_t)(current + granted);
}

void h2_window_release(struct h2_window *window, struct worker *worker)
{
    if (window->extra_bytes > 0)
        atomic_fetch_sub(&worker->shared_counters->window_bytes, window->extra_bytes);
    *window = (struct h2_window){0};
}
