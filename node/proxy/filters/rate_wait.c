/* The health thread wakes all workers when an owner has replied (shared_zone.h). One
 * deadline serves all requests: they may wait equally long, so the first is due first. */
#include "node/proxy/filters/rate_wait.h"

#include "node/policy/limits/shared_counters.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/worker/worker_internal.h"

#define WAIT_MAX 8192u /* per worker */

static void on_due(struct deadline *deadline, uint64_t now_ms)
{
    (void)now_ms;
    rate_wait_run(container_of(deadline, struct rate_wait_queue, deadline));
}

void rate_wait_init(struct rate_wait_queue *queue, struct worker *worker)
{
    queue->worker = worker;
    list_init(&queue->waiters);
    deadline_init(&queue->deadline, &worker->loop, on_due);
}

bool rate_wait_begin(struct rate_wait_queue *queue, struct rate_waiter *waiter,
                     struct exchange *exchange, uint32_t most_ms)
{
    const uint64_t now_ms = worker_now_ms(queue->worker);

    if (waiter->due_ms == 0)
        waiter->due_ms = now_ms + most_ms;
    if (now_ms >= waiter->due_ms || queue->count >= WAIT_MAX)
        return false;
    waiter->queue = queue;
    waiter->exchange = exchange;
    list_append(&queue->waiters, &waiter->link);
    queue->count++;
    atomic_fetch_add(&queue->worker->shared_counters->quota_waiting, 1);
    if (queue->deadline.due_ms == UINT64_MAX)
        deadline_set(&queue->deadline, waiter->due_ms);
    return true;
}

void rate_wait_drop(struct rate_waiter *waiter)
{
    if (!list_is_linked(&waiter->link))
        return;
    list_remove(&waiter->link);
    waiter->queue->count--;
    atomic_fetch_sub(&waiter->queue->worker->shared_counters->quota_waiting, 1);
}

void rate_wait_run(struct rate_wait_queue *queue)
{
    struct list_link resuming;

    /* A request that must wait again joins the emptied queue. */
    list_init(&resuming);
    list_move_all(&resuming, &queue->waiters);
    while (!list_is_empty(&resuming)) {
        struct rate_waiter *waiter = container_of(resuming.next, struct rate_waiter, link);
        rate_wait_drop(waiter);
        exchange_resume(waiter->exchange);
    }
    deadline_set(&queue->deadline,
                 list_is_empty(&queue->waiters)
                     ? UINT64_MAX
                     : container_of(queue->waiters.next, struct rate_waiter, link)->due_ms);
}
