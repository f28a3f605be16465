/* The upstream side of an attempt or a mirrored request: one request and its response at an
 * endpoint. It is carried by an HTTP/1 connection (upstream_conn.h) or an HTTP/2 stream
 * (upstream_h2_stream.h).
 *
 * The request is sent in pieces (send_vec.h), and the implementation adds the framing. The
 * response arrives as events. Each event may release the upstream, and `user` is NULL
 * afterwards if it did. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_UPSTREAM_H
#define GW_NODE_PROXY_UPSTREAM_UPSTREAM_H

#include "http/message.h"
#include "node/proxy/io/send_vec.h"

struct endpoint;
struct upstream;
struct worker;

/* How a response ended, if it did not end with UPSTREAM_LAST. */
enum upstream_end {
    UPSTREAM_EOF,        /* a clean end of a tunnel or of a close-delimited body */
    UPSTREAM_RESET,      /* it was cut short */
    UPSTREAM_INVALID,    /* the response is invalid */
    UPSTREAM_UNPROCESSED /* the upstream did not process the request */
};

enum upstream_part {
    UPSTREAM_MORE,    /* the piece may be empty, and is then the end of the input */
    UPSTREAM_LAST,    /* the body ends with this piece, which may be empty */
    UPSTREAM_TRAILER, /* a line with its CR LF, or some of one */
    UPSTREAM_BAD
};

/* Callbacks to the upstream's user. */
struct upstream_events {
    /* The result of connecting. `upstream` may be a new object, if ALPN chose HTTP/2. */
    void (*connected)(struct upstream *upstream, bool is_connected);
    /* A response head, borrowed until this returns. `rest` follows a final head. */
    void (*responded)(struct upstream *upstream, const struct http_message *message,
                      struct slice rest);
    /* More of the body, for upstream_piece, or of a tunnel. */
    void (*received)(struct upstream *upstream, struct slice data);
    /* Trailers as lines, before the last piece of the body. Not used for HTTP/1. */
    void (*trailers)(struct upstream *upstream, struct slice lines);
    void (*ended)(struct upstream *upstream, enum upstream_end end);
    /* The write queue is empty, or writing has failed. */
    void (*drained)(struct upstream *upstream, bool is_broken);
};

struct upstream_type {
    enum conn_result (*send)(struct upstream *upstream, struct send_vec *send_vec);
    bool (*is_writing)(const struct upstream *upstream);
    bool (*is_sending)(const struct upstream *upstream);
    bool (*read)(struct upstream *upstream);
    void (*pause)(struct upstream *upstream);
    enum upstream_part (*piece)(struct upstream *upstream, struct slice *data,
                                struct slice *ret_piece);
    void (*give)(struct upstream *upstream, bool is_clean);
    void (*close)(struct upstream *upstream);
    void (*shutdown)(struct upstream *upstream);
    uint64_t (*progress_ms)(struct upstream *upstream, uint64_t now_ms);
    bool is_http2;
};

struct upstream {
    const struct upstream_type *type;
    struct worker *worker;
    struct endpoint *endpoint;            /* NULL once closed */
    const struct upstream_events *events; /* of its user */
    void *user;                           /* NULL: none */
    uint8_t method;          /* of the request, for the framing of its response */
    const char *tls_failure; /* static: why TLS failed, or NULL */
    bool is_raw;             /* no HTTP: bytes both ways, as in a tunnel */
    bool gives_trailers;     /* its user wants the response's trailers */
    bool is_connected;       /* may be sent to */
    bool tls_failed;         /* so the upstream has read none of the request */
    bool has_local_error;    /* the gateway lacked descriptors, ports or memory for it */
    bool closes_with_reset;  /* HTTP/1: upstream_close sends RST instead of FIN */
    bool has_sent;           /* bytes of this request were sent */
    bool has_responded;      /* bytes of its response have arrived */
};

/* Sets the callbacks and their user. Call it before anything is sent. */
static inline void upstream_use(struct upstream *upstream,
                                const struct upstream_events *events, void *user,
                                enum http_method method)
{
    upstream->events = events;
    upstream->user = user;
    upstream->method = (uint8_t)method;
    upstream->gives_trailers = upstream->is_raw = false;
    upstream->has_sent = upstream->has_responded = false;
}
/* Sends the head, then pieces, then the end, in as few calls as possible. After
 * CONN_QUEUED, send nothing more until `drained`. After CONN_FAILED, a response or `ended`
 * may still arrive. */
static inline enum conn_result upstream_send(struct upstream *upstream,
                                             struct send_vec *send_vec)
{
    return upstream->type->send(upstream, send_vec);
}
static inline bool upstream_is_writing(const struct upstream *upstream)
{
    return upstream->type->is_writing(upstream);
}
/* After the whole response: whether giving the upstream back would cut the request short.
 * `drained` or `ended` follows when that changes. */
static inline bool upstream_is_sending(const struct upstream *upstream)
{
    return upstream->type->is_sending(upstream);
}
/* When the upstream last accepted bytes of the request; `now_ms` while its response is not
 * read for lack of memory; 0: not known. May make a system call. */
static inline uint64_t upstream_progress_ms(struct upstream *upstream, uint64_t now_ms)
{
    return upstream->type->progress_ms(upstream, now_ms);
}
/* Backpressure: pauses the response until upstream_read, which returns false on failure. */
static inline void upstream_pause(struct upstream *upstream)
{
    upstream->type->pause(upstream);
}
static inline bool upstream_read(struct upstream *upstream)
{
    return upstream->type->read(upstream);
}
/* Consumes the next part of the response body from *data. */
static inline enum upstream_part upstream_piece(struct upstream *upstream,
                                                struct slice *data, struct slice *ret_piece)
{
    return upstream->type->piece(upstream, data, ret_piece);
}
/* Releases it after a complete response. It may be reused if the whole request was sent. */
static inline void upstream_release(struct upstream *upstream, bool is_clean)
{
    upstream->user = NULL;
    upstream->type->give(upstream, is_clean);
}
/* Aborts the request. Accepts NULL. */
static inline void upstream_close(struct upstream *upstream)
{
    if (upstream == NULL)
        return;
    upstream->user = NULL;
    upstream->type->close(upstream);
}
/* In a tunnel: shuts down the sending side. */
static inline void upstream_shutdown(struct upstream *upstream)
{
    upstream->type->shutdown(upstream);
}

#endif
