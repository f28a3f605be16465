/* The client's side of an exchange: an HTTP/1 connection or an HTTP/2 stream. The exchange
 * uses only this interface, so the same code serves both.
 *
 * The response is sent in pieces (send_vec.h), and the request body arrives through
 * exchange_body(). The implementation does the framing. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_DOWNSTREAM_H
#define GW_NODE_PROXY_EXCHANGE_DOWNSTREAM_H

#include "node/proxy/client_info/client_info.h"
#include "node/proxy/io/send_vec.h"

struct downstream;
struct exchange;
struct worker;

struct downstream_type {
    struct slice protocol; /* "HTTP/2"; empty for HTTP/1, whose version is the request's */
    /* Sends part of the response. After CONN_QUEUED, exchange_drained() follows. */
    enum conn_result (*send)(struct downstream *downstream, struct send_vec *send_vec);
    /* Whether part of the response is still queued. */
    bool (*is_writing)(const struct downstream *downstream);
    /* The exchange accepts more of the request body. */
    void (*unblock)(struct downstream *downstream);
    /* The exchange is over and its response has been sent. */
    void (*done)(struct downstream *downstream);
    /* Resets it, so that the client does not take a partial response for a whole one. */
    void (*abort)(struct downstream *downstream);
    /* Closes it, and cancels what is in flight. */
    void (*close)(struct downstream *downstream);

    /* Only for a connection, since a stream is never a tunnel (RFC 9113 §8.6). */
    /* As `send`, without framing. */
    enum conn_result (*send_raw)(struct downstream *downstream, uv_buf_t *bufs,
                                 unsigned count);
    /* Closes the sending side, once all bytes have left. With TLS this may be queued. */
    void (*shutdown)(struct downstream *downstream);

    /* The memory that it holds, without the buffers of `peer->conn`. */
    uint64_t (*held_bytes)(const struct downstream *downstream);
};

struct downstream {
    const struct downstream_type *type;
    struct worker *worker;
    struct client_info *peer;  /* of its connection */
    struct exchange *exchange; /* in flight, or NULL */
    bool is_blocked;           /* the exchange accepts no more of the body now */
    bool has_unread_body;      /* the last response ended before its request did */
    bool wants_close;          /* after the current response; ignored by a stream */
    bool is_at_end;            /* of a connection: the client has closed its sending side */
    uint8_t end_reason;        /* enum reason, if the gateway resets the stream */
};

static inline enum conn_result downstream_send(struct downstream *downstream,
                                               struct send_vec *send_vec)
{
    return downstream->type->send(downstream, send_vec);
}
static inline bool downstream_is_writing(const struct downstream *downstream)
{
    return downstream->type->is_writing(downstream);
}
static inline void downstream_unblock(struct downstream *downstream)
{
    downstream->type->unblock(downstream);
}
static inline void downstream_done(struct downstream *downstream)
{
    downstream->type->done(downstream);
}
static inline void downstream_abort(struct downstream *downstream)
{
    downstream->type->abort(downstream);
}
static inline void downstream_close(struct downstream *downstream)
{
    downstream->type->close(downstream);
}
static inline enum conn_result downstream_send_raw(struct downstream *downstream,
                                                   uv_buf_t *bufs, unsigned count)
{
    return downstream->type->send_raw(downstream, bufs, count);
}
static inline void downstream_shutdown(struct downstream *downstream)
{
    downstream->type->shutdown(downstream);
}

#endif
