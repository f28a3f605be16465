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
#ifndef GW_NODE_PROXY_IO_IO_BATCH_H
#define GW_NODE_PROXY_IO_IO_BATCH_H

#include "base/time.h"
#include "node/proxy/io/backpressure.h"
#include "node/proxy/io/buffer_pool.h"
#include "node/proxy/io/io_syscalls.h"
#include "node/proxy/io/poller.h"

#include <uv.h>

/* One read, and so the most that is in flight per direction of a call. */
#define CONN_READ_BYTES ((size_t)64 << 10)
/* Flows of a batch. Its first message leaves so many requests' work later than alone. */
#define CONN_BATCH 32u
/* One read of HTTP/2 brings many requests. Those beyond this leave at once. */
#define CONN_PUT_OFF 64u
/* Of the slow lane a turn serves so many; one more for each CONN_LANE_OTHERS who were
 * served outside of it, so that a busy worker does not starve it; one for each new flow;
 * and one for each CONN_LANE_WAITING who wait. */
#define CONN_LANE_LEAST   2u
#define CONN_LANE_OTHERS  4u
#define CONN_LANE_WAITING 512u

struct conn;

/* Bytes of a read that somebody uses past his callback, without a copy. He gives them back
 * by list_remove; else `due` is called at the end of the batch, their last moment. */
struct conn_loan {
    struct list_link link;
    void (*due)(struct conn_loan *loan);
};

struct io_batch {
    struct poller poller;
    uv_check_t check;
    uv_idle_t sweeper; /* never started: libuv closes it when the `ended` may be told */
    struct list_link ended;
    uv_idle_t awake; /* runs while the lane is not empty */
    struct list_link lane;
    unsigned lane_count;
    unsigned misses;       /* of io_batch_go_on, in a row */
    unsigned others_count; /* of this turn, not in the lane */
    uint64_t lane_total;   /* who joined it; its owner takes the number away */
    uint64_t socket_count; /* that flows have open */
    uint64_t socket_limit; /* with so many none connects */
    uint64_t denied_total; /* connects for which there was no socket: no fault of a peer */
    uint64_t failed_total; /* connects that failed at once because of the peer */
    struct buffer_pool *blocks;        /* borrowed */
    struct backpressure *backpressure; /* borrowed; NULL: nothing waits */
    char *bytes;     /* owned: a read by itself, those of a batch, its writes */
    size_t out_size; /* of those writes */
    struct list_link loans;
    bool is_gathering; /* a batch is worked on: what is put off goes at its end */
    uint64_t now_us;   /* as last read within that batch; 0: not yet */
    unsigned ready_count, put_off_count;
    /* Closed flows may stand here: their end is told after the check handles. */
    struct conn *ready[CONN_BATCH], *put_off[CONN_PUT_OFF];
    struct transfer writes[CONN_PUT_OFF]; /* of `put_off` */
};

/* False: no memory. */
bool io_batch_init(struct io_batch *io, struct buffer_pool *blocks,
                   struct backpressure *backpressure);
/* After the loop has ended. */
void io_batch_deinit(struct io_batch *io);
/* Returns 0, or an error of libuv: then there is nothing to close. */
int io_batch_open(struct io_batch *io, uv_loop_t *loop);
void io_batch_close(struct io_batch *io);
/* From a prepare handle: serves what came meanwhile, for one system call where a turn of
 * the loop takes two. False: there was nothing, or the loop has work of its own. */
bool io_batch_go_on(struct io_batch *io);
/* False: they are not of the batch under way, or too few to be worth it. */
bool io_batch_lend(struct io_batch *io, struct slice bytes, struct conn_loan *loan);

/* Reads the monotonic clock. */
static inline uint64_t io_batch_read_clock(struct io_batch *io)
{
    return io->now_us = time_monotonic_us();
}
/* Within a batch what was read last: all of its answers came before it began, and its
 * requests leave when it ends, so the clock would tell nothing truer of either. */
static inline uint64_t io_batch_now_us(struct io_batch *io)
{
    return io->is_gathering && io->now_us != 0 ? io->now_us : io_batch_read_clock(io);
}

/* ---- between conn.c and io_batch.c ---- */

/* It is read before this turn of the loop ends, or joins the slow lane. */
void io_batch_ready(struct io_batch *io, struct conn *conn);
/* It is closed: conn_has_ended follows, also where the desk is. */
void io_batch_end(struct io_batch *io, struct conn *conn);
/* A message of `size` bytes in all leaves at the end of the batch. False: it may not wait.
 */
bool io_batch_put_off(struct io_batch *io, struct conn *conn, const uv_buf_t *bufs,
                      unsigned count, size_t size);

/* What a flow wants of the kernel, and what came of it; its owner is told of that. */
struct transfer conn_next_read(struct conn *conn);
void conn_has_news(void *item, uint32_t events);
void conn_has_ended(struct conn *conn);
void conn_has_read(struct conn *conn, struct transfer read);
void conn_has_written(struct conn *conn, const struct transfer *write);

#endif
