/* One TCP connection, plain or with TLS (conn_tls.h), to a client or an upstream. Only this
 * module touches their sockets, so another kind of I/O could replace it.
 *
 * Reading is started once, and pauses only for backpressure or while memory is used up. All
 * connections of a worker read into one shared buffer (io_batch.h), so the bytes of a read
 * callback are valid only until it returns. A write is tried at once. What the kernel does
 * not accept is copied into a block and written later. After CONN_QUEUED the caller sends
 * no more until `drained`. The worker's thread only. */
#ifndef GW_NODE_PROXY_IO_CONN_H
#define GW_NODE_PROXY_IO_CONN_H

#include "net/socket/address.h"
#include "node/proxy/io/io_batch.h"
#include "node/proxy/io/tcp_socket.h"

#include <uv.h>

/* The most buffers in one send: headers, chunk framing and pieces of the body. */
#define CONN_BUFS 40

struct conn;
struct conn_tls;

/* Casts const away: a write does not modify the buffer. */
static inline uv_buf_t conn_buf(struct slice bytes)
{
    return uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
}

enum conn_result {
    CONN_SENT,   /* the kernel accepted everything */
    CONN_QUEUED, /* the rest is copied; `drained` follows */
    CONN_FAILED  /* the connection is broken; a read reports that too */
};

/* The callbacks of a connection. Each may close `conn`. */
struct conn_events {
    /* Delivers bytes, borrowed until it returns, or an error: UV_EOF or a negative
     * errno. */
    void (*read)(struct conn *conn, struct slice data, int error);
    /* The queue is empty again, or writing failed (a negative errno). */
    void (*drained)(struct conn *conn, int error);
    void (*connected)(struct conn *conn, int error);
    /* A server-side TLS handshake completed or failed. NULL if there is none. */
    void (*secured)(struct conn *conn, int error);
    /* While reading is paused, the peer sent a FIN (`has_fin`) or the connection failed.
     * Unread bytes may remain. May be NULL. */
    void (*hung_up)(struct conn *conn, bool has_failed);
    /* The connection's memory may now be freed. */
    void (*closed)(struct conn *conn);
};

struct conn {
    struct io_batch *io; /* borrowed */
    const struct conn_events *events;
    struct backpressure_wait turn;
    struct list_link in_line; /* in io->lane; once closed, in io->ended */
    struct conn_tls *tls;     /* owned; NULL: plain */
    struct block *queue;      /* unsent bytes; owned chain */
    size_t queue_at;          /* offset in the first block */
    struct tcp_delivery delivery;
    int fd; /* owned; -1: none */
    /* Bytes that `io` sends at the end of the batch. They precede the queue. */
    uint16_t put_off_bytes;
    uint16_t polled; /* the wanted events: POLLER_READ, POLLER_WRITE */
    bool is_watched; /* it is in the poller's set */
    bool has_more;   /* a short read may have left input behind */
    bool has_fin;    /* the peer has closed its side, perhaps behind unread bytes */
    bool is_open;
    bool is_connecting;
    bool is_reading;
    bool is_bulk;      /* input may need buffering, so backpressure.h applies */
    bool has_held;     /* backpressure has paused it; for checks of the body rate */
    bool is_shut;      /* our side is closed for writing */
    bool is_torn;      /* bytes were lost for lack of memory, so it is shut down */
    bool is_ready;     /* it is in the batch or in the slow lane */
    bool is_suspect;   /* set by its owner: it is read in the slow lane */
    bool is_expired;   /* conn_expire */
    bool is_corked;    /* the kernel holds sent data back, for 200 ms at most */
    bool will_respond; /* set by its owner: the request is complete, a response follows */
    bool may_put_off;  /* within conn_send_whole */
    bool is_unsent;    /* for `drained`: no byte of conn_send_whole's message was sent */
};

/* After this, the connection must be closed. */
void conn_init(struct conn *conn, struct io_batch *io, const struct conn_events *events);
/* Takes the descriptor. */
void conn_adopt(struct conn *conn, int fd);
/* Before conn_connect: queues bytes that are sent first, even before TLS. Returns false if
 * out of memory. */
bool conn_first(struct conn *conn, struct slice bytes);
/* `connected` follows, unless this returns false. */
bool conn_connect(struct conn *conn, const struct address *address);
/* Instead of conn_connect: takes the result of a connect made elsewhere, which is a socket,
 * or -1 and an errno value. `connected` follows, possibly inside this call. */
void conn_take_connected(struct conn *conn, int fd, int error);
bool conn_read(struct conn *conn);
/* Pauses reading. One more read may be delivered if it is part of the current batch. */
void conn_pause(struct conn *conn);
/* Sets whether further input belongs to a body or a tunnel. */
void conn_set_bulk(struct conn *conn, bool is_bulk);
/* Whether it is not read because memory is used up. */
static inline bool conn_is_held(const struct conn *conn)
{
    return list_is_linked(&conn->turn.link);
}
/* Sends all buffers in order. *ret_sent is set to the bytes that the kernel accepted at
 * once; ret_sent may be NULL. */
enum conn_result conn_send(struct conn *conn, uv_buf_t *bufs, unsigned count,
                           size_t *ret_sent);
/* The same for a complete message, which no more data follows. It may be deferred to the
 * end of the batch, even if the socket is writable. */
enum conn_result conn_send_whole(struct conn *conn, uv_buf_t *bufs, unsigned count,
                                 size_t *ret_sent);
static inline bool conn_is_writing(const struct conn *conn)
{
    return conn->queue != NULL || conn->put_off_bytes > 0;
}
/* Bytes the kernel has not taken yet. */
size_t conn_queued_bytes(const struct conn *conn);
/* The queued bytes plus those that the kernel has not sent yet. Makes a system call. */
size_t conn_unsent_bytes(const struct conn *conn);
/* When the peer last accepted bytes; 0: not known. A system call, for expired timers. */
static inline uint64_t conn_delivered_ms(struct conn *conn, uint64_t now_ms)
{
    return tcp_socket_delivered_ms(conn->fd, &conn->delivery, now_ms);
}
/* Shuts down the sending side. The queue must be empty. With TLS, close_notify may be
 * queued, and `drained` then follows. */
void conn_shutdown(struct conn *conn);
/* Times the connection out, for timers that may expire by the thousand. Nothing more is
 * read. In its turn in the slow lane `read` reports UV_ETIMEDOUT, and the owner must then
 * close it. */
void conn_expire(struct conn *conn);
/* Drops what is queued. `closed` follows. Does nothing the second time. */
void conn_close(struct conn *conn);
/* The same with a TCP reset, so that a truncated response does not look complete. */
void conn_reset(struct conn *conn);

#endif
