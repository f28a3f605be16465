/* The queue of requests that wait for the owner of a strict rate limit, usually for one
 * round trip. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_RATE_WAIT_H
#define GW_NODE_PROXY_FILTERS_RATE_WAIT_H

#include "node/proxy/exchange/exchange.h"

struct rate_wait_queue { /* one per worker */
    struct worker *worker;
    struct list_link waiters;
    unsigned count;
    struct deadline deadline;
};

struct rate_waiter { /* one per request; zero at first */
    struct list_link link;
    struct rate_wait_queue *queue;
    struct exchange *exchange;
    uint64_t due_ms; /* 0: it has not waited */
};

void rate_wait_init(struct rate_wait_queue *queue, struct worker *worker);
/* False: the request has waited long enough, or the queue is full. Otherwise
 * exchange_resume() follows. */
bool rate_wait_begin(struct rate_wait_queue *queue, struct rate_waiter *waiter,
                     struct exchange *exchange, uint32_t most_ms);
/* An owner has granted tokens: resumes all requests. */
void rate_wait_run(struct rate_wait_queue *queue);
/* Removes the request from the queue, if it is there. */
void rate_wait_drop(struct rate_waiter *waiter);

#endif
