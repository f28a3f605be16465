/* What an attempt, or a copy, speaks to: one request and its answer at an endpoint,
 * whatever carries it: a connection of its own (HTTP/1, upstream_conn.h) or a stream that
 * shares one.
 *
 * A request goes down piece by piece (send_vec.h); framing is the matter of who sends.
 * What comes back is told by events, each of which may end the use of the upstream:
 * after one, `user` says whether it did. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_UPSTREAM_H
#define GW_NODE_PROXY_UPSTREAM_UPSTREAM_H

#include "http/message.h"
#include "node/proxy/io/send_vec.h"

struct endpoint;
struct upstream;
struct worker;

/* How an answer ended before, or without, its last piece. */
enum upstream_end {
    UPSTREAM_EOF,        /* properly: a tunnel's end, or that of a body until close */
    UPSTREAM_RESET,      /* torn */
    UPSTREAM_INVALID,    /* what came is no valid answer */
    UPSTREAM_UNPROCESSED /* the other side says that it did nothing of it */
};

enum upstream_part {
    UPSTREAM_MORE,    /* the piece may be empty, and is then the end of the input */
    UPSTREAM_LAST,    /* the body ends with this piece, which may be empty */
    UPSTREAM_TRAILER, /* a line with its CR LF, or some of one */
    UPSTREAM_BAD
};

/* To who uses it. */
struct upstream_events {
    /* There is a connection, and with it perhaps another upstream than asked. */
    void (*connected)(struct upstream *upstream, bool is_there);
    /* A head, borrowed for the call; `rest` is what came behind a final one. */
    void (*answered)(struct upstream *upstream, const struct http_message *message,
                     struct slice rest);
    /* More of the body, for upstream_piece, or of a tunnel. */
    void (*received)(struct upstream *upstream, struct slice data);
    /* Trailers as lines, before the last of the body; not by HTTP/1. */
    void (*trailers)(struct upstream *upstream, struct slice lines);
    void (*ended)(struct upstream *upstream, enum upstream_end end);
    /* Nothing waits to be written any more, or nothing can be. */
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
    uint8_t method;          /* of the request, for the framing of its answer */
    const char *tls_failure; /* static: why TLS failed, or NULL */
    bool is_raw;             /* no HTTP: bytes both ways, as in a tunnel */
    bool gives_trailers;     /* its user has a use for those of the answer */
    bool is_connected;       /* may be sent to */
    bool tls_failed;      /* so there is no connection, or it took nothing of the request */
    bool has_local_error; /* the gateway lacked descriptors, ports or memory for it */
    bool closes_with_reset; /* HTTP/1: upstream_close sends RST instead of FIN */
    bool has_sent;          /* bytes of this request have left */
    bool has_answered;      /* bytes of its answer have come */
};

/* Before anything is sent: who is told. */
static inline void upstream_use(struct upstream *upstream,
                                const struct upstream_events *events, void *user,
                                enum http_method method)
{
    upstream->events = events;
    upstream->user = user;
    upstream->method = (uint8_t)method;
    upstream->gives_trailers = upstream->is_raw = false;
    upstream->has_sent = upstream->has_answered = false;
}
/* A head first, then pieces, then the end, in as few calls as may be. CONN_QUEUED:
 * `drained` follows, and until then nothing more is sent. CONN_FAILED: its answer, or
 * its end, may yet come. */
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
/* Back-pressure: no more of the answer, until it is read on. False: it cannot be. */
static inline void upstream_pause(struct upstream *upstream)
{
    upstream->type->pause(upstream);
}
static inline bool upstream_read(struct upstream *upstream)
{
    return upstream->type->read(upstream);
}
/* Takes the next part of the answer's body off *data. */
static inline enum upstream_part upstream_piece(struct upstream *upstream,
                                                struct slice *data, struct slice *ret_piece)
{
    return upstream->type->piece(upstream, data, ret_piece);
}
/* After a whole answer: it may serve again, if the request went out whole, too. */
static inline void upstream_give(struct upstream *upstream, bool is_clean)
{
    upstream->user = NULL;
    upstream->type->give(upstream, is_clean);
}
/* Gives up what is under way. NULL is fine. */
static inline void upstream_close(struct upstream *upstream)
{
    if (upstream == NULL)
        return;
    upstream->user = NULL;
    upstream->type->close(upstream);
}
/* In a tunnel: says the end of our side. */
static inline void upstream_shutdown(struct upstream *upstream)
{
    upstream->type->shutdown(upstream);
}

#endif
