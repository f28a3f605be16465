/* One list and one timer, which runs only while a reader waits. */
#include "node/proxy/io/backpressure.h"

static bool is_shut(struct backpressure *backpressure)
{
    const uint64_t limit = backpressure->limit_bytes;
    const uint64_t used = limit == 0 ? 0 : backpressure->used_bytes(backpressure);

    if (used <= BACKPRESSURE_LOW(limit))
        backpressure->is_shut = false;
    else if (used > limit)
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
    list_append(&backpressure->waiting, &wait->link);
    set_count(backpressure, backpressure->waiting_count + 1);
    metric_add(backpressure->waited, 1);
    if (!wheel_is_armed(&backpressure->tick)) {
        backpressure->lowest_bytes = backpressure->used_bytes(backpressure);
        loop_start_timer(backpressure->loop, &backpressure->tick, BACKPRESSURE_TURN_MS);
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

void backpressure_run(struct backpressure *backpressure)
{
    /* One pass only: a reader that is paused again goes to the end of the queue. */
    uint64_t count = backpressure->waiting_count;
    while (count-- > 0 && !list_is_empty(&backpressure->waiting) &&
           !is_shut(backpressure)) {
        struct backpressure_wait *wait =
            container_of(backpressure->waiting.next, struct backpressure_wait, link);
        backpressure_leave(backpressure, wait);
        wait->resume(wait);
    }
}

/* Lets one reader go on, unless memory is becoming free without that. */
static void on_tick(struct wheel_timer *timer, uint64_t now_ms)
{
    struct backpressure *backpressure = container_of(timer, struct backpressure, tick);
    const uint64_t used = backpressure->used_bytes(backpressure);

    if (list_is_empty(&backpressure->waiting))
        return;
    wheel_start(&backpressure->loop->wheel, timer, now_ms + BACKPRESSURE_TURN_MS);
    if (used < backpressure->lowest_bytes) {
        backpressure->lowest_bytes = used;
        return;
    }
    struct backpressure_wait *wait =
        container_of(backpressure->waiting.next, struct backpressure_wait, link);
    backpressure_leave(backpressure, wait);
    metric_add(backpressure->turns, 1);
    wait->has_turn = true;
    wait->resume(wait);
}

void backpressure_init(struct backpressure *backpressure, struct loop *loop,
                       uint64_t (*used_bytes)(struct backpressure *backpressure),
                       struct metrics *metrics, int shard)
{
    const struct slice none = {NULL, 0};

    *backpressure = (struct backpressure){
        .used_bytes = used_bytes,
        .loop = loop,
        .tick = {.fire = on_tick},
        .waiting_now = metrics_gauge(metrics, "gw_reads_waiting",
                                     "Connections and streams whose reads are paused "
                                     "because buffer memory is used up.",
                                     none, shard),
        .waited =
            metrics_counter(metrics, "gw_reads_waited_total",
                            "Reads paused because buffer memory was used up.", none, shard),
        .turns = metrics_counter(metrics, "gw_reads_in_turn_total",
                                 "Paused reads resumed one at a time, to avoid a deadlock "
                                 "while no memory was freed.",
                                 none, shard),
    };
    list_init(&backpressure->waiting);
}
