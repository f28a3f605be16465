/* One list and one timer, which runs only while somebody waits. */
#include "node/proxy/io/backpressure.h"

#include "node/proxy/worker/worker_internal.h"

static struct worker *worker_of(struct backpressure *backpressure)
{
    return container_of(backpressure, struct worker, backpressure);
}

static bool is_shut(struct backpressure *backpressure)
{
    const struct worker *worker = worker_of(backpressure);
    const uint64_t limit = worker->budget.limit_bytes;
    if (limit == 0 || memory_limit_used(worker) <= MEMORY_LIMIT_LOW(limit))
        backpressure->is_shut = false;
    else if (memory_limit_used(worker) > limit)
        backpressure->is_shut = true;
    return backpressure->is_shut;
}

static void set_count(struct backpressure *backpressure, uint64_t count)
{
    backpressure->waiting_count = count;
    metric_set(backpressure->waiting_now, count);
}

bool backpressure_admits(struct backpressure *backpressure, struct backpressure_wait *wait)
{
    if (wait->has_turn) {
        wait->has_turn = false;
        return true;
    }
    if (!is_shut(backpressure))
        return true;
    if (list_is_linked(&wait->link))
        return false;
    struct worker *worker = worker_of(backpressure);
    list_append(&backpressure->waiting, &wait->link);
    set_count(backpressure, backpressure->waiting_count + 1);
    metric_add(backpressure->waited, 1);
    if (!wheel_is_armed(&backpressure->tick)) {
        backpressure->lowest_bytes = memory_limit_used(worker);
        loop_start_timer(&worker->loop, &backpressure->tick, BACKPRESSURE_TURN_MS);
    }
    return false;
}

void backpressure_leave(struct backpressure *backpressure, struct backpressure_wait *wait)
{
    wait->has_turn = false;
    if (!list_is_linked(&wait->link))
        return;
    list_remove(&wait->link);
    set_count(backpressure, backpressure->waiting_count - 1);
}

void backpressure_run(struct worker *worker)
{
    struct backpressure *backpressure = &worker->backpressure;
    /* As many as there are: whoever finds it shut again waits at the end. */
    uint64_t count = backpressure->waiting_count;
    while (count-- > 0 && !list_is_empty(&backpressure->waiting) &&
           !is_shut(backpressure)) {
        struct backpressure_wait *wait =
            container_of(backpressure->waiting.next, struct backpressure_wait, link);
        backpressure_leave(backpressure, wait);
        wait->go_on(wait);
    }
}

/* Somebody's turn, unless memory is becoming free without it. */
static void on_tick(struct wheel_timer *timer, uint64_t now_ms)
{
    struct backpressure *backpressure = container_of(timer, struct backpressure, tick);
    struct worker *worker = worker_of(backpressure);
    const uint64_t used = memory_limit_used(worker);

    if (list_is_empty(&backpressure->waiting))
        return;
    wheel_start(&worker->loop.wheel, timer, now_ms + BACKPRESSURE_TURN_MS);
    if (used < backpressure->lowest_bytes) {
        backpressure->lowest_bytes = used;
        return;
    }
    struct backpressure_wait *wait =
        container_of(backpressure->waiting.next, struct backpressure_wait, link);
    backpressure_leave(backpressure, wait);
    metric_add(backpressure->turns, 1);
    wait->has_turn = true;
    wait->go_on(wait);
}

void backpressure_init(struct worker *worker, struct metrics *metrics)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;
    struct backpressure *backpressure = &worker->backpressure;
    *backpressure = (struct backpressure){
        .tick = {.fire = on_tick},
        .waiting_now = metrics_gauge(metrics, "gw_reads_waiting",
                                     "Connections and streams whose bytes are not read "
                                     "while the memory for them is used up.",
                                     none, shard),
        .waited = metrics_counter(metrics, "gw_reads_waited_total",
                                  "Reads put off because the memory for them was used up.",
                                  none, shard),
        .turns = metrics_counter(metrics, "gw_reads_in_turn_total",
                                 "Of those, let through one by one: nothing became free.",
                                 none, shard),
    };
    list_init(&backpressure->waiting);
}
