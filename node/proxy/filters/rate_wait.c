/* The health thread wakes all workers when an owner has answered (shared_zone.h). One
 * deadline serves all requests: they may wait equally long, so the first is due first. */
#include "node/proxy/filters/rate_wait.h"

#include "node/policy/limits/shared_counters.h"
#include "node/proxy/worker/worker_internal.h"

#define WAIT_MAX 8192u /* of a worker */

static void on_due(struct deadline *deadline, uint64_t now_ms)
{
    (void)now_ms;
    rate_wait_run(container_of(deadline, struct worker, rate_deadline));
}

void rate_wait_init(struct worker *worker)
{
    list_init(&worker->rate_waits);
    deadline_init(&worker->rate_deadline, &worker->loop, on_due);
}

bool rate_wait_begin(struct exchange *exchange, uint32_t most_ms)
{
    struct worker *worker = exchange->worker;
    uint64_t now_ms = core_now_ms(worker);

    if (exchange->rate_due_ms == 0)
        exchange->rate_due_ms = now_ms + most_ms;
    if (now_ms >= exchange->rate_due_ms || worker->rate_wait_count >= WAIT_MAX)
        return false;
    list_append(&worker->rate_waits, &exchange->in_rate_wait);
    worker->rate_wait_count++;
    atomic_fetch_add(&worker->shared_counters->quota_waiting, 1);
    if (worker->rate_deadline.due_ms == UINT64_MAX)
        deadline_set(&worker->rate_deadline, exchange->rate_due_ms);
    exchange->phase = PHASE_ASKED;
    return true;
}

void rate_wait_drop(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;

    if (!list_is_linked(&exchange->in_rate_wait))
        return;
    list_remove(&exchange->in_rate_wait);
    worker->rate_wait_count--;
    atomic_fetch_sub(&worker->shared_counters->quota_waiting, 1);
}

void rate_wait_run(struct worker *worker)
{
    struct list_link asking;

    /* Who has to wait on is behind them in a list of its own. */
    list_init(&asking);
    list_move_all(&asking, &worker->rate_waits);
    while (!list_is_empty(&asking)) {
        struct exchange *exchange =
            container_of(asking.next, struct exchange, in_rate_wait);
        rate_wait_drop(exchange);
        exchange_resume(exchange);
    }
    deadline_set(&worker->rate_deadline,
                 list_is_empty(&worker->rate_waits)
                     ? UINT64_MAX
                     : container_of(worker->rate_waits.next, struct exchange, in_rate_wait)
                           ->rate_due_ms);
}
