/* Pauses reads while the memory budget (worker/memory_limit.h) is used up.
 *
 * Reads of bodies and tunnels are paused, because their bytes may have to be buffered for a
 * slow receiver. On HTTP/2 the stream's window is not reopened. Headers, handshakes, new
 * requests (they get 503) and HTTP/2 frames are always read, since they may free memory.
 *
 * Most buffered bytes are freed by writes, which never pause. Some are freed only after a
 * paused read: pipelined requests, or a body that is kept for a retry. To avoid a deadlock,
 * the reader that has waited longest gets one read every BACKPRESSURE_TURN_MS, unless usage
 * has reached a new low in that time. Either these reads let requests finish, or usage
 * reaches the hard limit of buffer_pool.h, and requests fail and free their buffers.
 *
 * Reads pause above the budget and resume below seven eighths of it. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_IO_BACKPRESSURE_H
#define GW_NODE_PROXY_IO_BACKPRESSURE_H

#include "base/list.h"
#include "net/socket/loop.h"
#include "node/observe/metrics.h"

#define BACKPRESSURE_TURN_MS 100u
/* The low watermark: once the budget is used up, usage must fall to this. */
#define BACKPRESSURE_LOW(limit) ((limit) - (limit) / 8)

/* Embedded in a reader. Starts as zeros, except for `resume`. */
struct backpressure_wait {
    struct list_link link;
    void (*resume)(struct backpressure_wait *wait); /* call backpressure_admits again */
    bool has_turn;
};

struct backpressure {
    uint64_t limit_bytes; /* the budget, set by the owner; 0: none */
    uint64_t (*used_bytes)(struct backpressure *backpressure);
    struct loop *loop;        /* borrowed */
    struct list_link waiting; /* struct backpressure_wait, oldest first */
    uint64_t waiting_count;
    uint64_t lowest_bytes; /* the lowest usage since the first reader was paused */
    bool is_shut;
    struct wheel_timer tick;
    struct metric_cell *waiting_now, *waited, *turns;
};

/* `used_bytes` returns how much of the budget is in use. */
void backpressure_init(struct backpressure *backpressure, struct loop *loop,
                       uint64_t (*used_bytes)(struct backpressure *backpressure),
                       struct metrics *metrics, int shard);
/* Whether to read now. If not, `go_on` follows, unless backpressure_leave is called. */
bool backpressure_admits(struct backpressure *backpressure, struct backpressure_wait *wait);
/* Removes a reader from the queue, if it is there. */
void backpressure_leave(struct backpressure *backpressure, struct backpressure_wait *wait);
/* Resumes the readers if memory is available. Called once per turn of the loop. */
void backpressure_run(struct backpressure *backpressure);

#endif
