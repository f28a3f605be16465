/* The bytes of one TCP connection, plain or in TLS (flow_tls.h): how a worker
 * reads and writes, to either side. The one place that touches their sockets, so that
 * another kind of I/O can take its place.
 *
 * Reading starts once and is paused only for back-pressure, or waits for memory; all flows
 * of a worker read into its desk, so the bytes of a read callback are valid until it
 * returns. Writing tries at once; only what the kernel did not take is copied into a block
 * and written later. Whoever gets FLOW_QUEUED stops feeding until `drained`. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_IO_FLOW_H
#define GW_NODE_PROXY_IO_FLOW_H

#include "net/socket/address.h"
#include "node/proxy/io/flow_desk.h"
#include "node/proxy/io/tcp_socket.h"

#include <uv.h>

/* Most buffers of one send: a head, the framing of a chunk, its pieces. */
#define FLOW_BUFS 40

struct flow;
struct flow_tls;

/* Writing only reads it. */
static inline uv_buf_t flow_buf(struct slice bytes)
{
    return uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
}

enum flow_result {
    FLOW_SENT,   /* all with the kernel */
    FLOW_QUEUED, /* the rest is copied; `drained` follows */
    FLOW_FAILED  /* the connection is broken; reading tells of that, too */
};

/* What happens to a flow; `flow` may be closed in any of them. */
struct flow_events {
    /* Bytes, borrowed for the call; or error: UV_EOF or a negative errno. */
    void (*read)(struct flow *flow, struct slice data, int error);
    /* The queue is empty again, or writing failed (a negative errno). */
    void (*drained)(struct flow *flow, int error);
    void (*connected)(struct flow *flow, int error);
    /* The handshake of a server's flow is done, or failed; NULL where there is none. */
    void (*secured)(struct flow *flow, int error);
    /* While the flow is not read, the peer has sent a FIN (`has_fin`) or the connection has
     * failed. Unread bytes may remain. May be NULL. */
    void (*hung_up)(struct flow *flow, bool has_failed);
    /* The memory may go. */
    void (*closed)(struct flow *flow);
};

struct flow {
    struct flow_desk *desk; /* borrowed */
    const struct flow_events *events;
    struct valve_wait turn;
    struct list_link in_line; /* the desk's lane; once closed, its `ended` */
    struct flow_tls *tls;     /* owned; NULL: plain */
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
    bool is_bulk;     /* what comes may have to be held: it waits for room (valve.h) */
    bool has_held;    /* it did wait; for who judges how fast bytes come */
    bool is_shut;     /* our side is closed for writing */
    bool is_torn;     /* bytes were lost for want of memory: both sides are shut */
    bool is_ready;    /* it stands in the desk's batch, or lane */
    bool is_suspect;  /* set by its owner: it is read in the desk's slow lane */
    bool is_expired;  /* flow_expire */
    bool is_corked;   /* what is sent waits in the kernel for more, 200 ms at most */
    bool will_answer; /* set by its owner: the other side has said all, and waits */
    bool may_put_off; /* within flow_send_whole */
    bool is_unsent;   /* for `drained`: no byte of flow_send_whole's message has left */
};

/* From here on it is to be closed. */
void flow_init(struct flow *flow, struct flow_desk *desk, const struct flow_events *events);
/* Takes the descriptor. */
void flow_adopt(struct flow *flow, int fd);
/* Before flow_connect: bytes that go first, before TLS too. False: out of memory. */
bool flow_first(struct flow *flow, struct slice bytes);
/* `connected` follows, unless false. */
bool flow_connect(struct flow *flow, const struct address *address);
/* Instead of flow_connect: takes the result of a connect made elsewhere, which is a socket,
 * or -1 and an errno value. `connected` follows, possibly inside this call. */
void flow_take_connected(struct flow *flow, int fd, int error);
bool flow_read(struct flow *flow);
/* One read may still be told, where it is part of the batch under way. */
void flow_pause(struct flow *flow);
/* What is read from here on is of a body or a tunnel, or is not. */
void flow_set_bulk(struct flow *flow, bool is_bulk);
/* Whether it is not read because memory is used up. */
static inline bool flow_is_held(const struct flow *flow)
{
    return list_is_linked(&flow->turn.link);
}
/* Sends all buffers in order. Bytes taken by the kernel at once: *ret_sent, may be NULL. */
enum flow_result flow_send(struct flow *flow, uv_buf_t *bufs, unsigned count,
                           size_t *ret_sent);
/* The same for a whole message, after which nothing is to be fed: it may be queued until
 * the end of the batch, though the kernel has room. */
enum flow_result flow_send_whole(struct flow *flow, uv_buf_t *bufs, unsigned count,
                                 size_t *ret_sent);
static inline bool flow_is_writing(const struct flow *flow)
{
    return flow->queue != NULL || flow->put_off_bytes > 0;
}
/* Bytes the kernel has not taken yet. */
size_t flow_queued_bytes(const struct flow *flow);
/* Those, and what the kernel has not sent yet. A system call. */
size_t flow_unsent_bytes(const struct flow *flow);
/* When the peer last accepted bytes; 0: not known. A system call, for expired timers. */
static inline uint64_t flow_delivered_ms(struct flow *flow, uint64_t now_ms)
{
    return tcp_socket_delivered_ms(flow->fd, &flow->delivery, now_ms);
}
/* Says the end of our side. Only with an empty queue. By TLS that may be queued
 * itself: `drained` follows. */
void flow_shutdown(struct flow *flow);
/* From a timer. Nothing more is read; in its turn of the slow lane `read` tells of
 * UV_ETIMEDOUT, and it is to be closed then. For those that may run out by the thousand. */
void flow_expire(struct flow *flow);
/* Drops what is queued. `closed` follows. Does nothing the second time. */
void flow_close(struct flow *flow);
/* The same with a reset, so that the peer takes no torn answer for a whole one. */
void flow_reset(struct flow *flow);

#endif
