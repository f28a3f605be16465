/* Batched I/O, and the buffers that all connections of a worker share.
 *
 * The connections that are readable in one turn of the loop are served in three steps: read
 * all, process all, send all. No system call
 * runs between the processing of two requests. So the code and data stay in the caches, the
 * branch predictor and the TLB (cohort scheduling: Larus and Parkes, USENIX 2002). A batch
 * never waits to fill. With a ring (io_ring.h), its reads take one system call and its
 * writes another.
 *
 * Connections that probably belong to an attacker wait in a slow lane, in order. Each turn
 * serves a few of them, after all others. The loop does not sleep while one waits, so only
 * other work delays them. The worker's thread only. */
#ifndef GW_NODE_PROXY_IO_IO_BATCH_H
#define GW_NODE_PROXY_IO_IO_BATCH_H

#include "base/time.h"
#include "node/proxy/io/backpressure.h"
#include "node/proxy/io/buffer_pool.h"
#include "node/proxy/io/io_ring.h"
#include "node/proxy/io/poller.h"

#include <uv.h>

/* The size of one read, and so the most that is in flight per direction of a request. */
#define CONN_READ_BYTES ((size_t)64 << 10)
/* Connections per batch. The first message is delayed by the work of this many requests. */
#define CONN_BATCH 32u
/* Deferred messages per batch: one HTTP/2 read brings many requests. Further messages are
 * sent at once. */
#define CONN_PUT_OFF 64u
/* Each turn serves CONN_LANE_LEAST connections of the slow lane. It serves one more for
 * every CONN_LANE_OTHERS served outside it, so that a busy worker does not starve it; one
 * for each new connection; and one for every CONN_LANE_WAITING that wait. */
#define CONN_LANE_LEAST   2u
#define CONN_LANE_OTHERS  4u
#define CONN_LANE_WAITING 512u

struct conn;

/* Bytes of a read that are borrowed beyond the read callback, without a copy. list_remove()
 * ends the loan. Otherwise `due` is called at the end of the batch, just before the bytes
 * become invalid. */
struct conn_loan {
    struct list_link link;
    void (*due)(struct conn_loan *loan);
};

struct io_batch {
    struct poller poller;
    uv_check_t check;
    uv_idle_t sweeper; /* never started: its close callback reports the `ended` */
    struct list_link ended;
    uv_idle_t awake; /* runs while the lane is not empty */
    struct list_link lane;
    unsigned lane_count;
    unsigned misses;       /* empty polls of io_batch_poll, in a row */
    unsigned others_count; /* served in this turn, outside the lane */
    uint64_t lane_total;   /* entries into the lane; the owner resets it */
    uint64_t socket_count; /* sockets that connections have open */
    uint64_t socket_limit; /* at this count, connects are denied */
    uint64_t denied_total; /* connects denied for lack of a socket: not the peer's fault */
    uint64_t failed_total; /* connects that failed at once because of the peer */
    struct buffer_pool *blocks;        /* borrowed */
    struct backpressure *backpressure; /* borrowed; NULL: nothing waits */
    struct io_ring *ring; /* owned; NULL: one system call for each read and write */
    char *bytes;          /* owned: a single read, a batch's writes, a batch's reads */
    size_t out_size;      /* bytes of those writes */
    size_t reads_size;    /* room for those reads */
    struct list_link loans;
    bool is_gathering; /* a batch is being processed, so writes may be deferred */
    uint64_t now_us;   /* the last clock reading in that batch; 0: none */
    unsigned ready_count, put_off_count;
    /* May contain closed connections: `closed` is called after the check handles. */
    struct conn *ready[CONN_BATCH], *put_off[CONN_PUT_OFF];
    struct transfer writes[CONN_PUT_OFF]; /* of `put_off` */
};

/* Takes `ring`, which may be NULL. False: no memory; io_batch_deinit must still follow. */
bool io_batch_init(struct io_batch *io, struct buffer_pool *blocks,
                   struct backpressure *backpressure, struct io_ring *ring);
/* After the loop has ended. */
void io_batch_deinit(struct io_batch *io);
/* Returns 0 or a libuv error. After an error there is nothing to close. */
int io_batch_open(struct io_batch *io, uv_loop_t *loop);
void io_batch_close(struct io_batch *io);
/* From a prepare handle: serves connections that became ready meanwhile, with one system
 * call instead of the two of a loop turn. Returns false if none was ready, or if the loop
 * has other work. */
bool io_batch_poll(struct io_batch *io);
/* Starts a loan. Returns false if the bytes are not in the current batch, or are too few to
 * be worth it. */
bool io_batch_lend(struct io_batch *io, struct slice bytes, struct conn_loan *loan);

/* Reads the monotonic clock. */
static inline uint64_t io_batch_read_clock(struct io_batch *io)
{
    return io->now_us = time_monotonic_us();
}
/* Within a batch, returns the last clock reading. A batch's responses arrived before it
 * began and its requests are sent when it ends, so a new reading would not be more
 * accurate. */
static inline uint64_t io_batch_now_us(struct io_batch *io)
{
    return io->is_gathering && io->now_us != 0 ? io->now_us : io_batch_read_clock(io);
}

/* ---- between conn.c and io_batch.c ---- */

/* Schedules a read before this turn of the loop ends, or in the slow lane. */
void io_batch_ready(struct io_batch *io, struct conn *conn);
/* The connection was closed. conn_has_ended follows, even if `io` is closed too. */
void io_batch_end(struct io_batch *io, struct conn *conn);
/* Defers a message of `size` bytes to the end of the batch. Returns false if it must be
 * sent now. */
bool io_batch_defer(struct io_batch *io, struct conn *conn, const uv_buf_t *bufs,
                    unsigned count, size_t size);

/* In conn.c: a connection's next read, and the results that are passed to its owner. */
struct transfer conn_next_read(struct conn *conn);
void conn_on_events(void *item, uint32_t events);
void conn_has_ended(struct conn *conn);
void conn_has_read(struct conn *conn, struct transfer read);
void conn_has_written(struct conn *conn, const struct transfer *write);

#endif
