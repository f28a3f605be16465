/* One list and one timer, which runs only while somebody waits. */
#include "node/proxy/worker/valve.h"

#include "node/proxy/worker/core.h"

static struct worker *worker_of(struct valve *valve)
{
    return container_of(valve, struct worker, valve);
}

static bool is_shut(struct valve *valve)
{
    const struct worker *worker = worker_of(valve);
    const uint64_t limit = worker->budget.limit_bytes;
    if (limit == 0 || budget_used(worker) <= BUDGET_LOW(limit))
        valve->is_shut = false;
    else if (budget_used(worker) > limit)
        valve->is_shut = true;
    return valve->is_shut;
}

static void set_count(struct valve *valve, uint64_t count)
{
    valve->waiting_count = count;
    metric_set(valve->waiting_now, count);
}

bool valve_admits(struct valve *valve, struct valve_wait *wait)
{
    if (wait->has_turn) {
        wait->has_turn = false;
        return true;
    }
    if (!is_shut(valve))
        return true;
    if (list_is_linked(&wait->link))
        return false;
    struct worker *worker = worker_of(valve);
    list_append(&valve->waiting, &wait->link);
    set_count(valve, valve->waiting_count + 1);
    metric_add(valve->waited, 1);
    if (!wheel_is_armed(&valve->tick)) {
        valve->lowest_bytes = budget_used(worker);
        loop_start_timer(&worker->loop, &valve->tick, VALVE_TURN_MS);
    }
    return false;
}

void valve_leave(struct valve *valve, struct valve_wait *wait)
{
    wait->has_turn = false;
    if (!list_is_linked(&wait->link))
        return;
    list_remove(&wait->link);
    set_count(valve, valve->waiting_count - 1);
}

void valve_run(struct worker *worker)
{
    struct valve *valve = &worker->valve;
    /* As many as there are: whoever finds it shut again waits at the end. */
    uint64_t count = valve->waiting_count;
    while (count-- > 0 && !list_is_empty(&valve->waiting) && !is_shut(valve)) {
        struct valve_wait *wait =
            container_of(valve->waiting.next, struct valve_wait, link);
        valve_leave(valve, wait);
        wait->go_on(wait);
    }
}

/* Somebody's turn, unless memory is becoming free without it. */
static void on_tick(struct wheel_timer *timer, uint64_t now_ms)
{
    struct valve *valve = container_of(timer, struct valve, tick);
    struct worker *worker = worker_of(valve);
    const uint64_t used = budget_used(worker);

    if (list_is_empty(&valve->waiting))
        return;
    wheel_start(&worker->loop.wheel, timer, now_ms + VALVE_TURN_MS);
    if (used < valve->lowest_bytes) {
        valve->lowest_bytes = used;
        return;
    }
    struct valve_wait *wait = container_of(valve->waiting.next, struct valve_wait, link);
    valve_leave(valve, wait);
    metric_add(valve->turns, 1);
    wait->has_turn = true;
    wait->go_on(wait);
}

void valve_init(struct worker *worker, struct metrics *metrics)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;
    struct valve *valve = &worker->valve;
    *valve = (struct valve){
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
    list_init(&valve->waiting);
}
