/* Checks start in the order in which they became due, so an overloaded node stretches all
 * intervals equally. Every operation takes constant time. */
#include "node/health/check_queue.h"

#define LATE_PART   4 /* of the interval */
#define LATE_MIN_MS 100u
#define STALL_MS    1000u

/* The workers leave a quarter of the descriptors, and at most this many, to the other
 * threads (node/proxy/worker/fd_limit.h). */
#define RESERVE_MAX 1024u

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void check_queue_init(struct check_queue *queue)
{
    *queue = (struct check_queue){.tokens = CHECK_QUEUE_BURST};
    list_init(&queue->waiting);
}

void check_queue_add(struct check_queue *queue, struct check_queue_item *item,
                     uint64_t due_ms, uint32_t interval_ms, bool is_urgent)
{
    const uint32_t slack_ms = interval_ms / LATE_PART;

    item->late_ms = due_ms + (slack_ms > LATE_MIN_MS ? slack_ms : LATE_MIN_MS);
    if (is_urgent)
        list_prepend(&queue->waiting, &item->link);
    else
        list_append(&queue->waiting, &item->link);
}

static void refill(struct check_queue *queue, uint64_t now_ms)
{
    if (now_ms <= queue->refilled_ms)
        return;
    queue->tokens = (uint32_t)smaller(queue->tokens + (now_ms - queue->refilled_ms) *
                                                          CHECK_QUEUE_TOKENS_PER_MS,
                                      CHECK_QUEUE_BURST);
    queue->refilled_ms = now_ms;
}

struct check_queue_item *check_queue_take(struct check_queue *queue,
                                          uint32_t in_flight_limit, uint64_t now_ms)
{
    if (list_is_empty(&queue->waiting))
        return NULL;
    struct check_queue_item *item =
        container_of(queue->waiting.next, struct check_queue_item, link);
    const uint32_t cost = item->uses_tls ? CHECK_QUEUE_TLS_COST : 1;
    const bool is_late = now_ms > item->late_ms;

    refill(queue, now_ms);
    if (queue->in_flight >= in_flight_limit || queue->tokens < cost) {
        /* Hung checks with a long timeout may keep any other from starting. */
        if (is_late && now_ms >= queue->stalled_ms + STALL_MS) {
            queue->stalled_ms = now_ms;
            queue->late++;
        }
        return NULL;
    }
    list_remove(&item->link);
    queue->tokens -= cost;
    queue->in_flight++;
    queue->late += is_late;
    return item;
}

void check_queue_end(struct check_queue *queue)
{
    queue->in_flight--;
}

bool check_queue_take_normal_close(struct check_queue *queue, uint64_t now_ms)
{
    const uint64_t from_ms =
        queue->normal_close_ms > now_ms ? queue->normal_close_ms : now_ms;

    if (from_ms >= now_ms + 1000)
        return false;
    queue->normal_close_ms = from_ms + 1000 / CHECK_QUEUE_NORMAL_CLOSES_PER_S;
    return true;
}

/* Checks get a quarter of the reserve, and borrow a quarter of what traffic leaves unused.
 */
uint32_t check_queue_in_flight_limit(uint64_t descriptors, uint64_t traffic_sockets)
{
    const uint64_t reserve = smaller(descriptors / 4, RESERVE_MAX);
    const uint64_t unused =
        descriptors - reserve - smaller(traffic_sockets, descriptors - reserve);

    return (uint32_t)smaller(1 + reserve / 4 + unused / 4, CHECK_QUEUE_IN_FLIGHT_MAX);
}
