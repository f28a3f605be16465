/* The queue of periodic health checks that are due. It decides when each may start, and how
 * its connection is closed. Pure: time is an argument. One thread. */
#ifndef GW_NODE_HEALTH_CHECK_QUEUE_H
#define GW_NODE_HEALTH_CHECK_QUEUE_H

#include "base/list.h"

#include <stdint.h>

/* Starts are paced by a token bucket. The burst bounds the work of one loop iteration. */
#define CHECK_QUEUE_TOKENS_PER_MS 32u
#define CHECK_QUEUE_BURST         256u
#define CHECK_QUEUE_TLS_COST      16u /* tokens; a check without TLS costs 1 */

#define CHECK_QUEUE_IN_FLIGHT_MAX 4096u
/* Each normal close leaves a socket in TIME_WAIT for 60 s. At this rate they hold about
 * half of Linux's default port range, even if all go to one address. */
#define CHECK_QUEUE_NORMAL_CLOSES_PER_S 250u

struct check_queue_item {
    struct list_link link;
    uint64_t late_ms; /* a start after this time counts as late */
    bool uses_tls;
};

struct check_queue {
    struct list_link waiting;
    uint32_t in_flight;
    uint32_t tokens;
    uint64_t refilled_ms;
    uint64_t normal_close_ms; /* token bucket for normal closes, as a timestamp */
    uint64_t stalled_ms;      /* when a stall was last counted */
    uint64_t late;            /* late starts, plus one for each second of a stall */
};

void check_queue_init(struct check_queue *queue);
/* Queues a check that was due at `due_ms`. An urgent one goes to the front. To withdraw a
 * waiting check, unlink it. */
void check_queue_add(struct check_queue *queue, struct check_queue_item *item,
                     uint64_t due_ms, uint32_t interval_ms, bool is_urgent);
/* Returns the next check to start, or NULL if none may start now. It is in flight until
 * check_queue_end(). */
struct check_queue_item *check_queue_take(struct check_queue *queue,
                                          uint32_t in_flight_limit, uint64_t now_ms);
void check_queue_end(struct check_queue *queue);
/* Whether a check that starts now closes its connection normally instead of resetting it.
 */
bool check_queue_take_normal_close(struct check_queue *queue, uint64_t now_ms);

/* How many checks may be in flight, given the process's limit on open files and the sockets
 * that the workers hold. */
uint32_t check_queue_in_flight_limit(uint64_t descriptors, uint64_t traffic_sockets);

#endif
