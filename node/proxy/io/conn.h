/* The bytes of one TCP connection, plain or in TLS (conn_tls.h): how a worker
 * reads and writes, to either side. The one place that touches their sockets, so that
 * another kind of I/O can take its place.
 *
 * Reading starts once and is paused only for back-pressure, or waits for memory; all flows
 * of a worker read into its desk, so the bytes of a read callback are valid until it
 * returns. Writing tries at once; only what the kernel did not take is copied into a block
 * and written later. Whoever gets CONN_QUEUED stops feeding until `drained`. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_IO_CONN_H
#define GW_NODE_PROXY_IO_CONN_H

#include "net/socket/address.h"
#include "node/proxy/io/io_batch.h"
#include "node/proxy/io/tcp_socket.h"

#include <uv.h>

/* Most buffers of one send: a head, the framing of a chunk, its pieces. */
#define CONN_BUFS 40

struct conn;
struct conn_tls;

/* Writing only reads it. */
static inline uv_buf_t conn_buf(struct slice bytes)
{
    return uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
}

enum conn_result {
    CONN_SENT,   /* all with the kernel */
    CONN_QUEUED, /* the rest is copied; `drained` follows */
    CONN_FAILED  /* the connection is broken; reading tells of that, too */
};

/* What happens to a flow; `flow` may be closed in any of them. */
struct conn_events {
    /* Bytes, borrowed for the call; or error: UV_EOF or a negative errno. */
    void (*read)(struct conn *conn, struct slice data, int error);
    /* The queue is empty again, or writing failed (a negative errno). */
    void (*drained)(struct conn *conn, int error);
    void (*connected)(struct conn *conn, int error);
    /* The handshake of a server's flow is done, or failed; NULL where there is none. */
    void (*secured)(struct conn *conn, int error);
    /* While the flow is not read, the peer has sent a FIN (`has_fin`) or the connection has
     * failed. Unread bytes may remain. May be NULL. */
    void (*hung_up)(struct conn *conn, bool has_failed);
    /* The memory may go. */
    void (*closed)(struct conn *conn);
};

struct conn {
    struct io_batch *io; /* borrowed */
    const struct conn_events *events;
    struct backpressure_wait turn;
    struct list_link in_line; /* the desk's lane; once closed, its `ended` */
    struct conn_tls *tls;     /* owned; NULL: plain */
    struct block *queue;      /* what waits for the kernel; owned chain */
    size_t queue_at;          /* of the first, from here on */
    struct tcp_delivery delivery;
    int fd; /* owned; -1: none */
    /* With the desk, until the end of the batch; before the queue. */
    uint16_t put_off_bytes;
    uint16_t polled; /* POLLER_READ, POLLER_WRITE: what is waited for */
    bool is_watched; /* it is in the poller's set */
    bool has_more;   /* a read that is short may not be all there is */
    bool has_fin;    /* the peer has closed its side, perhaps behind unread bytes */
    bool is_open;
    bool is_connecting;
    bool is_reading;
    bool is_bulk;  /* what comes may have to be held: it waits for room (backpressure.h) */
    bool has_held; /* it did wait; for who judges how fast bytes come */
    bool is_shut;  /* our side is closed for writing */
    bool is_torn;  /* bytes were lost for want of memory: both sides are shut */
    bool is_ready; /* it stands in the desk's batch, or lane */
    bool is_suspect;  /* set by its owner: it is read in the desk's slow lane */
    bool is_expired;  /* conn_expire */
    bool is_corked;   /* what is sent waits in the kernel for more, 200 ms at most */
    bool will_answer; /* set by its owner: the other side has said all, and waits */
    bool may_put_off; /* within conn_send_whole */
    bool is_unsent;   /* for `drained`: no byte of conn_send_whole's message has left */
};

/* From here on it is to be closed. */
void conn_init(struct conn *conn, struct io_batch *io, const struct conn_events *events);
/* Takes the descriptor. */
void conn_adopt(struct conn *conn, int fd);
/* Before conn_connect: bytes that go first, before TLS too. False: out of memory. */
bool conn_first(struct conn *conn, struct slice bytes);
/* `connected` follows, unless false. */
bool conn_connect(struct conn *conn, const struct address *address);
/* Instead of conn_connect: takes the result of a connect made elsewhere, which is a socket,
 * or -1 and an errno value. `connected` follows, possibly inside this call. */
void conn_take_connected(struct conn *conn, int fd, int error);
bool conn_read(struct conn *conn);
/* One read may still be told, where it is part of the batch under way. */
void conn_pause(struct conn *conn);
/* What is read from here on is of a body or a tunnel, or is not. */
void conn_set_bulk(struct conn *conn, bool is_bulk);
/* Whether it is not read because memory is used up. */
static inline bool conn_is_held(const struct conn *conn)
{
    return list_is_linked(&conn->turn.link);
}
/* Sends all buffers in order. Bytes taken by the kernel at once: *ret_sent, may be NULL. */
enum conn_result conn_send(struct conn *conn, uv_buf_t *bufs, unsigned count,
                           size_t *ret_sent);
/* The same for a whole message, after which nothing is to be fed: it may be queued until
 * the end of the batch, though the kernel has room. */
enum conn_result conn_send_whole(struct conn *conn, uv_buf_t *bufs, unsigned count,
                                 size_t *ret_sent);
static inline bool conn_is_writing(const struct conn *conn)
{
    return conn->queue != NULL || conn->put_off_bytes > 0;
}
/* Bytes the kernel has not taken yet. */
size_t conn_queued_bytes(const struct conn *conn);
/* Those, and what the kernel has not sent yet. A system call. */
size_t conn_unsent_bytes(const struct conn *conn);
/* When the peer last accepted bytes; 0: not known. A system call, for expired timers. */
static inline uint64_t conn_delivered_ms(struct conn *conn, uint64_t now_ms)
{
    return tcp_socket_delivered_ms(conn->fd, &conn->delivery, now_ms);
}
/* Says the end of our side. Only with an empty queue. By TLS that may be queued
 * itself: `drained` follows. */
void conn_shutdown(struct conn *conn);
/* From a timer. Nothing more is read; in its turn of the slow lane `read` tells of
 * UV_ETIMEDOUT, and it is to be closed then. For those that may run out by the thousand. */
void conn_expire(struct conn *conn);
/* Drops what is queued. `closed` follows. Does nothing the second time. */
void conn_close(struct conn *conn);
/* The same with a reset, so that the peer takes no torn answer for a whole one. */
void conn_reset(struct conn *conn);

#endif
