/* The three steps of a batch. Deferred messages are copied side by side, so that they touch
 * few pages. A large body is sent from where it was read. */
#include "node/proxy/io/io_batch.h"

#include "node/proxy/io/conn.h"

#include <stdlib.h>

/* The buffer for the reads of a batch, small enough to stay in the cache. */
#define BATCH_BYTES ((size_t)192 << 10)
#define OUT_BYTES   ((size_t)128 << 10)
/* Below this size, a copy costs less than a second iovec costs the kernel. */
#define COPY_BYTES ((size_t)4 << 10)
/* After this many empty polls in a row, only one in this many is made. */
#define MISSES 8u
/* A ring's reads are submitted before their sizes are known, so each has a slot of its own.
 * Only the pages that a read fills become resident. The odd size spreads the slots over the
 * sets of the caches and the TLB. */
#define SLOT_BYTES (CONN_READ_BYTES + 4096 + 128)

_Static_assert(CONN_BATCH <= IO_RING_TRANSFERS && CONN_PUT_OFF <= IO_RING_TRANSFERS,
               "a batch fits into one submission");

static char *writes_of(const struct io_batch *io)
{
    return io->bytes + CONN_READ_BYTES;
}

static char *reads_of(const struct io_batch *io)
{
    return writes_of(io) + OUT_BYTES;
}

/* Returns how many of the reads were made: at least one. */
static unsigned receive_all(struct io_batch *io, struct transfer *reads, unsigned count)
{
    if (!io_ring_accepts(io->ring, count))
        return transfer_receive(reads, count, reads_of(io), BATCH_BYTES);
    for (unsigned i = 0; i < count; i++)
        reads[i].data = reads_of(io) + i * SLOT_BYTES;
    io_ring_receive(io->ring, reads, count);
    return count;
}

static void send_all(struct io_batch *io)
{
    const unsigned count = io->put_off_count;
    struct list_link *link;

    io->out_size = 0;
    io->put_off_count = 0;
    for (unsigned i = 0; i < count; i++)
        io->writes[i].fd = io->put_off[i]->fd;
    if (io_ring_accepts(io->ring, count))
        io_ring_send(io->ring, io->writes, count);
    else
        transfer_send(io->writes, count);
    for (unsigned i = 0; i < count; i++)
        conn_has_written(io->put_off[i], &io->writes[i]);
    while ((link = list_take_first(&io->loans)) != NULL) {
        struct conn_loan *loan = container_of(link, struct conn_loan, link);
        loan->due(loan);
    }
}

/* Returns how many connections fitted into the batch: at least one. */
static unsigned serve(struct io_batch *io, struct conn **conns, unsigned count)
{
    struct transfer reads[CONN_BATCH];

    for (unsigned i = 0; i < count; i++) {
        conns[i]->is_ready = false;
        reads[i] = conn_next_read(conns[i]);
    }
    count = receive_all(io, reads, count);
    /* EOFs and errors first, so that no request is sent on a connection known to be
     * closed. */
    for (unsigned i = 0; i < count; i++)
        if (reads[i].result <= 0)
            conn_has_read(conns[i], reads[i]);
    /* Deferred messages wait until all reads are delivered. An upstream connection relies
     * on that to recognize data that it received before its request was sent. */
    io->is_gathering = true;
    io->now_us = 0;
    for (unsigned i = 0; i < count; i++)
        if (reads[i].result > 0)
            conn_has_read(conns[i], reads[i]);
    io->is_gathering = false;
    send_all(io);
    return count;
}

static void serve_all(struct io_batch *io)
{
    for (unsigned done = 0; done < io->ready_count;)
        done += serve(io, io->ready + done, io->ready_count - done);
    io->ready_count = 0;
}

static void join_batch(struct io_batch *io, struct conn *conn)
{
    io->ready[io->ready_count++] = conn;
    if (io->ready_count == CONN_BATCH)
        serve_all(io);
}

static void on_awake(uv_idle_t *idle)
{
    (void)idle;
}

static void leave_lane(struct io_batch *io, struct conn *conn)
{
    if (!list_is_linked(&conn->in_line))
        return;
    list_remove(&conn->in_line);
    if (--io->lane_count == 0)
        uv_idle_stop(&io->awake);
}

static void on_check(uv_check_t *check)
{
    struct io_batch *io = container_of(check, struct io_batch, check);

    serve_all(io);
    unsigned left = CONN_LANE_LEAST + io->others_count / CONN_LANE_OTHERS +
                    io->lane_count / CONN_LANE_WAITING;
    io->others_count = 0;
    for (; left > 0 && io->lane_count > 0; left--) {
        struct conn *conn = container_of(io->lane.next, struct conn, in_line);
        leave_lane(io, conn);
        if (conn->is_expired)
            conn->events->read(conn, (struct slice){NULL, 0}, UV_ETIMEDOUT);
        else
            join_batch(io, conn);
    }
    serve_all(io);
}

bool io_batch_poll(struct io_batch *io)
{
    if (uv_backend_timeout(io->check.loop) == 0)
        return false;
    /* The polls of a lightly loaded worker would be empty, so most are skipped. */
    io->misses++;
    if ((io->misses > MISSES && io->misses % MISSES != 0) || !poller_poll(&io->poller))
        return false;
    io->misses = 0;
    serve_all(io);
    return true;
}

void io_batch_ready(struct io_batch *io, struct conn *conn)
{
    if (conn->is_ready) /* it is already queued */
        return;
    conn->is_ready = true;
    if (!conn->is_suspect) {
        io->others_count++;
        join_batch(io, conn);
        return;
    }
    list_append(&io->lane, &conn->in_line);
    io->lane_total++;
    if (io->lane_count++ == 0)
        uv_idle_start(&io->awake, on_awake);
}

static void on_swept(uv_handle_t *sweeper)
{
    struct io_batch *io = sweeper->data;
    struct list_link *link;

    while ((link = list_take_first(&io->ended)) != NULL)
        conn_has_ended(container_of(link, struct conn, in_line));
    sweeper->data = NULL;
}

void io_batch_end(struct io_batch *io, struct conn *conn)
{
    leave_lane(io, conn);
    list_append(&io->ended, &conn->in_line);
    if (io->sweeper.data != NULL) /* a sweep is already scheduled */
        return;
    uv_idle_init(io->check.loop, &io->sweeper);
    io->sweeper.data = io;
    uv_close((uv_handle_t *)&io->sweeper, on_swept);
}

/* Lent or deferred bytes may need a block later, when it is too late to wait for one. */
static bool may_defer(const struct io_batch *io, size_t size)
{
    const struct buffer_pool *blocks = io->blocks;

    return io->is_gathering && size <= BLOCK_MEDIUM &&
           (blocks->limit_bytes == 0 ||
            blocks->used_bytes + (io->put_off_count + 1) * BLOCK_MEDIUM <
                blocks->limit_bytes / 8);
}

static bool stays_in_place(const struct io_batch *io, const char *data, size_t size)
{
    return size >= COPY_BYTES && (uintptr_t)data - (uintptr_t)reads_of(io) < io->reads_size;
}

bool io_batch_lend(struct io_batch *io, struct slice bytes, struct conn_loan *loan)
{
    if (!stays_in_place(io, bytes.data, bytes.size) || !may_defer(io, bytes.size))
        return false;
    list_append(&io->loans, &loan->link);
    return true;
}

bool io_batch_defer(struct io_batch *io, struct conn *conn, const uv_buf_t *bufs,
                    unsigned count, size_t size)
{
    if (!may_defer(io, size) || io->put_off_count == CONN_PUT_OFF ||
        size > OUT_BYTES - io->out_size)
        return false;
    struct transfer *write = &io->writes[io->put_off_count];
    *write = (struct transfer){.data = writes_of(io) + io->out_size};
    for (unsigned i = 0; i < count; i++) {
        if (i + 1 == count && stays_in_place(io, bufs[i].base, bufs[i].len)) {
            write->tail = (struct iovec){bufs[i].base, bufs[i].len};
            break;
        }
        memcpy(write->data + write->size, bufs[i].base, bufs[i].len);
        write->size += bufs[i].len;
    }
    io->out_size += write->size;
    io->put_off[io->put_off_count++] = conn;
    return true;
}

bool io_batch_init(struct io_batch *io, struct buffer_pool *blocks,
                   struct backpressure *backpressure, struct io_ring *ring)
{
    *io = (struct io_batch){.blocks = blocks,
                            .backpressure = backpressure,
                            .ring = ring,
                            .reads_size =
                                ring == NULL ? BATCH_BYTES : CONN_BATCH * SLOT_BYTES,
                            .socket_limit = UINT64_MAX};
    list_init(&io->loans);
    list_init(&io->lane);
    list_init(&io->ended);
    io->bytes = malloc(CONN_READ_BYTES + OUT_BYTES + io->reads_size);
    return io->bytes != NULL;
}

void io_batch_deinit(struct io_batch *io)
{
    free(io->bytes);
    io->bytes = NULL;
    io_ring_close(io->ring);
    io->ring = NULL;
}

int io_batch_open(struct io_batch *io, uv_loop_t *loop)
{
    int rc = poller_open(&io->poller, loop, conn_on_events);
    if (rc != 0)
        return rc;
    uv_idle_init(loop, &io->awake);
    uv_check_init(loop, &io->check);
    uv_check_start(&io->check, on_check);
    return 0;
}

void io_batch_close(struct io_batch *io)
{
    io->ready_count = 0;
    poller_close(&io->poller);
    uv_close((uv_handle_t *)&io->awake, NULL);
    uv_close((uv_handle_t *)&io->check, NULL);
}
