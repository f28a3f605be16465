/* What all flows of a worker share, and the batch in which they are served.
 *
 * Flows that have something to read in one turn of the loop are served in three steps:
 * all are read, all that came is worked on, all that is to go is sent. The system calls
 * are the same as one by one, but none stands between two requests' work, so that the
 * second finds our code and data where the first left them: in the caches, the branch
 * predictor and the TLB (cohort scheduling: Larus and Parkes, USENIX 2002). Nobody waits
 * for a batch to fill.
 *
 * Flows that are likely an attacker's wait in a slow lane, in order: each turn serves a few
 * of them, behind all others. The loop does not sleep while one waits, so they lose time
 * only to others' work. The worker's thread only. */
#ifndef GW_NODE_PROXY_IO_FLOW_DESK_H
#define GW_NODE_PROXY_IO_FLOW_DESK_H

#include "base/instant.h"
#include "node/proxy/io/blocks.h"
#include "node/proxy/io/poller.h"
#include "node/proxy/io/transfer.h"
#include "node/proxy/worker/valve.h"

#include <uv.h>

/* One read, and so the most that is in flight per direction of a call. */
#define FLOW_READ_BYTES ((size_t)64 << 10)
/* Flows of a batch. Its first message leaves so many requests' work later than alone. */
#define FLOW_BATCH 32u
/* One read of HTTP/2 brings many requests. Those beyond this leave at once. */
#define FLOW_PUT_OFF 64u
/* Of the slow lane a turn serves so many; one more for each FLOW_LANE_OTHERS who were
 * served outside of it, so that a busy worker does not starve it; one for each new flow;
 * and one for each FLOW_LANE_WAITING who wait. */
#define FLOW_LANE_LEAST   2u
#define FLOW_LANE_OTHERS  4u
#define FLOW_LANE_WAITING 512u

struct flow;

/* Bytes of a read that somebody uses past his callback, without a copy. He gives them back
 * by list_remove; else `due` is called at the end of the batch, their last moment. */
struct flow_loan {
    struct list_link link;
    void (*due)(struct flow_loan *loan);
};

struct flow_desk {
    struct poller poller;
    uv_check_t check;
    uv_idle_t sweeper; /* never started: libuv closes it when the `ended` may be told */
    struct list_link ended;
    uv_idle_t awake; /* runs while the lane is not empty */
    struct list_link lane;
    unsigned lane_count;
    unsigned misses;       /* of flow_desk_go_on, in a row */
    unsigned others_count; /* of this turn, not in the lane */
    uint64_t lane_total;   /* who joined it; its owner takes the number away */
    uint64_t socket_count; /* that flows have open */
    uint64_t socket_limit; /* with so many none connects */
    uint64_t denied_total; /* connects for which there was no socket: no fault of a peer */
    uint64_t failed_total; /* connects that failed at once because of the peer */
    struct blocks *blocks; /* borrowed */
    struct valve *valve;   /* borrowed; NULL: nothing waits */
    char *bytes;           /* owned: a read by itself, those of a batch, its writes */
    size_t out_size;       /* of those writes */
    struct list_link loans;
    bool is_gathering; /* a batch is worked on: what is put off goes at its end */
    uint64_t now_us;   /* as last read within that batch; 0: not yet */
    unsigned ready_count, put_off_count;
    /* Closed flows may stand here: their end is told after the check handles. */
    struct flow *ready[FLOW_BATCH], *put_off[FLOW_PUT_OFF];
    struct transfer writes[FLOW_PUT_OFF]; /* of `put_off` */
};

/* False: no memory. */
bool flow_desk_init(struct flow_desk *desk, struct blocks *blocks, struct valve *valve);
/* After the loop has ended. */
void flow_desk_deinit(struct flow_desk *desk);
/* Returns 0, or an error of libuv: then there is nothing to close. */
int flow_desk_open(struct flow_desk *desk, uv_loop_t *loop);
void flow_desk_close(struct flow_desk *desk);
/* From a prepare handle: serves what came meanwhile, for one system call where a turn of
 * the loop takes two. False: there was nothing, or the loop has work of its own. */
bool flow_desk_go_on(struct flow_desk *desk);
/* False: they are not of the batch under way, or too few to be worth it. */
bool flow_desk_lend(struct flow_desk *desk, struct slice bytes, struct flow_loan *loan);

/* Reads the monotonic clock. */
static inline uint64_t flow_desk_read_clock(struct flow_desk *desk)
{
    return desk->now_us = instant_monotonic_us();
}
/* Within a batch what was read last: all of its answers came before it began, and its
 * requests leave when it ends, so the clock would tell nothing truer of either. */
static inline uint64_t flow_desk_now_us(struct flow_desk *desk)
{
    return desk->is_gathering && desk->now_us != 0 ? desk->now_us
                                                   : flow_desk_read_clock(desk);
}

/* ---- between flow.c and flow_desk.c ---- */

/* It is read before this turn of the loop ends, or joins the slow lane. */
void flow_desk_ready(struct flow_desk *desk, struct flow *flow);
/* It is closed: flow_has_ended follows, also where the desk is. */
void flow_desk_end(struct flow_desk *desk, struct flow *flow);
/* A message of `size` bytes in all leaves at the end of the batch. False: it may not wait.
 */
bool flow_desk_put_off(struct flow_desk *desk, struct flow *flow, const uv_buf_t *bufs,
                       unsigned count, size_t size);

/* What a flow wants of the kernel, and what came of it; its owner is told of that. */
struct transfer flow_next_read(struct flow *flow);
void flow_has_news(void *item, uint32_t events);
void flow_has_ended(struct flow *flow);
void flow_has_read(struct flow *flow, struct transfer read);
void flow_has_written(struct flow *flow, const struct transfer *write);

#endif
