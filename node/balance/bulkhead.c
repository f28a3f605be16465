/* Taking or releasing a slot costs one atomic read-modify-write.
 *
 * Two rules prevent lost wake-ups. A worker announces its queue before it tries for a slot
 * for the last time, and a worker that releases a slot looks for queues afterwards. And a
 * worker whose queue becomes empty wakes the others. Queues take turns: while other workers
 * wait, a worker keeps only every second released slot for its own queue. */
#include "node/balance/bulkhead.h"

static bool increment_below(_Atomic uint32_t *count, uint32_t limit)
{
    uint32_t now = atomic_load(count);

    do {
        if (now >= limit)
            return false;
    } while (!atomic_compare_exchange_weak(count, &now, now + 1));
    return true;
}

static bool take(struct bulkhead *bulkhead, const struct bulkhead_limits *limits)
{
    if (!increment_below(&bulkhead->node->in_flight,
                         limits->in_flight == 0 ? UINT32_MAX : limits->in_flight))
        return false;
    bulkhead->in_flight++;
    return true;
}

static void leave_queue(struct bulkhead *bulkhead)
{
    if (bulkhead->queued == 0)
        return;
    atomic_fetch_sub(&bulkhead->node->queued, 1);
    if (--bulkhead->queued > 0)
        return;
    bulkhead->gives_way = false;
    if (atomic_fetch_sub(&bulkhead->node->lines, 1) > 1)
        bulkhead->has_news = true;
}

enum bulkhead_result bulkhead_enter(struct bulkhead *bulkhead,
                                    const struct bulkhead_limits *limits)
{
    struct bulkhead_node *node = bulkhead->node;

    if ((limits->in_flight == 0 || limits->goes_first || atomic_load(&node->lines) == 0) &&
        take(bulkhead, limits))
        return BULKHEAD_ENTERED;
    if (limits->wait_ms == 0 || !increment_below(&node->queued, limits->queue))
        return BULKHEAD_FULL;
    if (bulkhead->queued++ > 0 || atomic_fetch_add(&node->lines, 1) > 0 ||
        !take(bulkhead, limits))
        return BULKHEAD_QUEUED;
    leave_queue(bulkhead);
    return BULKHEAD_ENTERED;
}

void bulkhead_leave(struct bulkhead *bulkhead)
{
    const bool has_line = bulkhead->queued > 0;

    if (bulkhead->in_flight == 0)
        return;
    bulkhead->in_flight--;
    atomic_fetch_sub(&bulkhead->node->in_flight, 1);
    if (atomic_load(&bulkhead->node->lines) <= (has_line ? 1u : 0u))
        return;
    bulkhead->has_news = true;
    bulkhead->gives_way = has_line && !bulkhead->gives_way;
}

bool bulkhead_advance(struct bulkhead *bulkhead, const struct bulkhead_limits *limits)
{
    if (bulkhead->queued == 0 || bulkhead->gives_way || !take(bulkhead, limits))
        return false;
    leave_queue(bulkhead);
    return true;
}

void bulkhead_give_up(struct bulkhead *bulkhead)
{
    leave_queue(bulkhead);
}

void bulkhead_called(struct bulkhead *bulkhead)
{
    bulkhead->gives_way = false;
}

void bulkhead_deinit(struct bulkhead *bulkhead)
{
    while (bulkhead->queued > 0)
        leave_queue(bulkhead);
    while (bulkhead->in_flight > 0)
        bulkhead_leave(bulkhead);
}
