/* Places and a queue. Who comes anew overtakes who waits only where the caller says so:
 * after a limit was raised the queue empties with the next request that ends or comes.
 *
 * With places of the node no line is forgotten, by two rules. A worker says that it has a
 * line before it looks for a place for the last time, and one that gives a place back looks
 * for lines after that. And who has no line any more tells those who have. Lines take
 * turns: a worker that gives a place back while others wait keeps it for its own line only
 * every second time. */
#include "node/balance/bulkhead.h"

#include <stddef.h>

static bool is_of_node(const struct bulkhead *bulkhead,
                       const struct bulkhead_limits *limits)
{
    return limits->of_node > 0 && bulkhead->node != NULL;
}

/* Also those that came while there was another limit. */
static void tell_node(struct bulkhead *bulkhead)
{
    if (bulkhead->told == bulkhead->in_flight)
        return;
    atomic_fetch_add(&bulkhead->node->in_flight, bulkhead->in_flight - bulkhead->told);
    bulkhead->told = bulkhead->in_flight;
}

static bool take_of_node(struct bulkhead *bulkhead, uint32_t most)
{
    struct bulkhead_node *node = bulkhead->node;
    uint32_t now = atomic_load(&node->in_flight);
    do {
        if (now >= most)
            return false;
    } while (!atomic_compare_exchange_weak(&node->in_flight, &now, now + 1));
    bulkhead->told++;
    return true;
}

static bool take(struct bulkhead *bulkhead, const struct bulkhead_limits *limits)
{
    if (is_of_node(bulkhead, limits))
        tell_node(bulkhead);
    if (limits->in_flight > 0 &&
        (bulkhead->in_flight >= limits->in_flight ||
         (is_of_node(bulkhead, limits) && !take_of_node(bulkhead, limits->of_node))))
        return false;
    bulkhead->in_flight++;
    return true;
}

static void leave_line(struct bulkhead *bulkhead)
{
    if (bulkhead->queued > 0)
        bulkhead->queued--;
    if (bulkhead->queued > 0 || !bulkhead->is_lined)
        return;
    bulkhead->is_lined = bulkhead->gives_way = false;
    if (atomic_fetch_sub(&bulkhead->node->lines, 1) > 1)
        bulkhead->has_news = true;
}

enum bulkhead_result bulkhead_enter(struct bulkhead *bulkhead,
                                    const struct bulkhead_limits *limits)
{
    bool is_shared = is_of_node(bulkhead, limits);
    bool has_line =
        bulkhead->queued > 0 || (is_shared && atomic_load(&bulkhead->node->lines) > 0);

    if ((limits->in_flight == 0 || !has_line || limits->goes_first) &&
        take(bulkhead, limits))
        return BULKHEAD_ENTERED;
    if (limits->wait_ms == 0 || bulkhead->queued >= limits->queue)
        return BULKHEAD_FULL;
    bulkhead->queued++;
    if (!is_shared || bulkhead->is_lined)
        return BULKHEAD_QUEUED;
    bulkhead->is_lined = true;
    if (atomic_fetch_add(&bulkhead->node->lines, 1) > 0 || bulkhead->queued > 1 ||
        !take(bulkhead, limits))
        return BULKHEAD_QUEUED;
    leave_line(bulkhead);
    return BULKHEAD_ENTERED;
}

void bulkhead_leave(struct bulkhead *bulkhead)
{
    if (bulkhead->in_flight > 0)
        bulkhead->in_flight--;
    if (bulkhead->told <= bulkhead->in_flight)
        return;
    bulkhead->told--;
    atomic_fetch_sub(&bulkhead->node->in_flight, 1);
    if (atomic_load(&bulkhead->node->lines) <= (bulkhead->is_lined ? 1u : 0u))
        return;
    bulkhead->has_news = true;
    bulkhead->gives_way = bulkhead->is_lined && !bulkhead->gives_way;
}

bool bulkhead_advance(struct bulkhead *bulkhead, const struct bulkhead_limits *limits)
{
    if (bulkhead->queued == 0 || bulkhead->gives_way || !take(bulkhead, limits))
        return false;
    leave_line(bulkhead);
    return true;
}

void bulkhead_give_up(struct bulkhead *bulkhead)
{
    leave_line(bulkhead);
}

void bulkhead_called(struct bulkhead *bulkhead)
{
    bulkhead->gives_way = false;
}

void bulkhead_deinit(struct bulkhead *bulkhead)
{
    while (bulkhead->queued > 0)
        leave_line(bulkhead);
    while (bulkhead->in_flight > 0)
        bulkhead_leave(bulkhead);
}
