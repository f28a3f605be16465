#include "raft/transport/accept_queue.h"

#include <unistd.h>

static int pop(struct accept_queue *queue)
{
    const int fd = queue->items[queue->first].fd;

    queue->first = (queue->first + 1) % ACCEPT_QUEUE_MAX;
    queue->count--;
    return fd;
}

void accept_queue_add(struct accept_queue *queue, int fd, uint64_t now_ms)
{
    if (queue->count == ACCEPT_QUEUE_MAX)
        close(pop(queue));
    const size_t at = (queue->first + queue->count++) % ACCEPT_QUEUE_MAX;
    queue->items[at].fd = fd;
    queue->items[at].at_ms = now_ms;
}

int accept_queue_take(struct accept_queue *queue, uint64_t now_ms)
{
    while (queue->count > 0 &&
           now_ms > queue->items[queue->first].at_ms + ACCEPT_QUEUE_WAIT_MS)
        close(pop(queue));
    return queue->count == 0 ? -1 : pop(queue);
}

void accept_queue_clear(struct accept_queue *queue)
{
    while (queue->count > 0)
        close(pop(queue));
}
