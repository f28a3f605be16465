/* Which reads wait while the worker's budget (memory_limit.h) is used up.
 *
 * What waits: bytes of bodies and of tunnels, since each read of them may have to be
 * held for a side that takes nothing. By HTTP/2 the window is not opened again, so that
 * the other side stops. What never waits: heads and handshakes, new requests (they get
 * their 503), answers that are looked for, and all frames of HTTP/2, since from those
 * comes what lets held bytes go.
 *
 * No deadlock. Most of what is held goes by writing alone, which never waits: once a
 * socket takes it, or a window that a frame opens. But bytes may be held for a call
 * whose end needs a read that waits here: requests sent ahead, a body kept for a retry.
 * So, whenever BACKPRESSURE_TURN_MS pass in which less is held than ever since it shut,
 * nobody is helped; else who waits longest has a turn: one read. Either calls get on by
 * such turns until enough is freed, or what they hold reaches the bound at which blocks are
 * given no longer (buffer_pool.h), and then calls end, which frees what they held.
 *
 * Shut above the budget, open again below seven eighths of it. The worker's thread only. */
#ifndef GW_NODE_PROXY_IO_BACKPRESSURE_H
#define GW_NODE_PROXY_IO_BACKPRESSURE_H

#include "base/list.h"
#include "base/wheel.h"
#include "node/observe/metrics.h"

#define BACKPRESSURE_TURN_MS 100u

struct worker;

/* Who reads; embedded, all zero but `go_on`. */
struct backpressure_wait {
    struct list_link link;
    void (*go_on)(struct backpressure_wait *wait); /* ask backpressure_admits again */
    bool has_turn;
};

struct backpressure {
    struct list_link waiting; /* struct backpressure_wait, who waits longest first */
    uint64_t waiting_count;
    uint64_t lowest_bytes; /* least held since somebody waits */
    bool is_shut;
    struct wheel_timer tick;
    struct metric_cell *waiting_now, *waited, *turns;
};

void backpressure_init(struct worker *worker, struct metrics *metrics);
/* Whether to read now. If not, `go_on` follows, unless backpressure_leave is called. */
bool backpressure_admits(struct backpressure *backpressure, struct backpressure_wait *wait);
/* It does not wait any more. Does nothing to who does not wait. */
void backpressure_leave(struct backpressure *backpressure, struct backpressure_wait *wait);
/* Once per turn of the loop: lets all go on if there is room. */
void backpressure_run(struct worker *worker);

#endif
