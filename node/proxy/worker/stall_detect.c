/* The loop wakes at known intervals, so a longer gap between two clock readings is a pause.
 * Its start is not known exactly: up to one interval of sleep is counted with it. */
#include "node/proxy/worker/stall_detect.h"

#include "node/proxy/worker/worker_internal.h"

#include <time.h>

#define TICK_MS  50u
#define SLACK_MS 50u /* ordinary scheduling delay */
#define LATE_MS  10u /* timers that are this late wait for one poll */
/* After so many pauses with less time between them than in them, the worker is starved. */
#define STARVED_PAUSES 4u

static uint64_t thread_cpu_ms(void)
{
    struct timespec used = {0};

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * 1000 + (uint64_t)used.tv_nsec / 1000000;
}

/* How much of a pause is added to the timeouts. If a starved worker added all of it, they
 * would hardly ever expire, and stuck requests and slow clients would pile up. */
static uint64_t credit_ms(struct stall_detect *pause, uint64_t length_ms, uint64_t now_ms)
{
    const uint64_t began_ms = now_ms - length_ms;

    if (began_ms > pause->series_until_ms) {
        pause->series = 0;
        pause->series_until_ms = began_ms;
    }
    pause->series_until_ms += 2 * length_ms;
    pause->series += pause->series <= STARVED_PAUSES;
    return pause->series > STARVED_PAUSES ? length_ms / 2 : length_ms;
}

void stall_detect_measure(struct worker *worker, uint64_t now_ms)
{
    struct stall_detect *pause = &worker->stalls;
    const uint64_t cpu_ms = thread_cpu_ms(), busy_ms = cpu_ms - pause->cpu_ms;
    const uint64_t gap_ms = now_ms - pause->alive_ms;
    const uint64_t allowed_ms = pause->limit_ms - pause->alive_ms;

    pause->cpu_ms = cpu_ms;
    pause->sampled_ms = pause->alive_ms = now_ms;
    pause->limit_ms = now_ms + allowed_ms;
    if (gap_ms <= busy_ms + allowed_ms)
        return;
    uv_update_time(&worker->uv);
    /* By the loop's clock, which may be coarse: later attempts must not overlap it. */
    pause->ended_ms = worker_now_ms(worker);
    const unsigned slot = pause->count++ % STALL_DETECT_HISTORY;
    pause->history[slot].ended_ms = pause->ended_ms;
    pause->history[slot].length_ms = gap_ms - busy_ms;
    deadline_postpone_all(&worker->loop, credit_ms(pause, gap_ms - busy_ms, now_ms));
}

uint64_t stall_detect_sum_ms(const struct stall_detect *pause, uint64_t since_ms)
{
    uint64_t sum_ms = 0;

    for (unsigned i = 0; i < STALL_DETECT_HISTORY; i++) {
        if (pause->history[i].ended_ms <= since_ms)
            continue;
        const uint64_t after_ms = pause->history[i].ended_ms - since_ms;
        const uint64_t length_ms = pause->history[i].length_ms;
        sum_ms += length_ms < after_ms ? length_ms : after_ms;
    }
    return sum_ms;
}

/* libuv runs timers before it polls. Late timers wait for one poll, so that a response that
 * arrived in time is read first. This also covers stalls too short to count as a pause. */
static bool defers_timers(struct loop *loop, uint64_t late_ms)
{
    struct worker *worker = container_of(loop, struct worker, loop);
    struct stall_detect *pause = &worker->stalls;

    stall_detect_check(worker, pause, worker_now_ms(worker));
    pause->has_deferred = late_ms >= LATE_MS && !pause->has_deferred;
    return pause->has_deferred;
}

static void on_tick(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)timer;
    (void)now_ms;
}

void stall_detect_init(struct worker *worker)
{
    worker->stalls =
        (struct stall_detect){.limit_ms = UINT64_MAX, .tick = {.fire = on_tick}};
    worker->loop.defers = defers_timers;
}

void stall_detect_turn(struct worker *worker, uint64_t now_ms)
{
    struct stall_detect *pause = &worker->stalls;
    const bool is_active = worker->exchange_count > 0 || worker->background_count > 0;

    stall_detect_check(worker, pause, now_ms);
    if (now_ms >= pause->sampled_ms + TICK_MS) {
        pause->cpu_ms = thread_cpu_ms();
        pause->sampled_ms = now_ms;
    }
    if (is_active && !wheel_is_armed(&pause->tick))
        loop_start_timer(&worker->loop, &pause->tick, TICK_MS);
    pause->alive_ms = now_ms;
    pause->limit_ms = now_ms + (is_active ? TICK_MS : WORKER_SWEEP_MS) + SLACK_MS;
}
