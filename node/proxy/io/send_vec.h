/* The parts of a message that are sent in one write: optionally its head, pieces of the
 * body, and optionally its end. The pieces are borrowed from a read buffer, not copied. The
 * sender adds the framing: chunks for HTTP/1 (here), frames for HTTP/2. */
#ifndef GW_NODE_PROXY_IO_SEND_VEC_H
#define GW_NODE_PROXY_IO_SEND_VEC_H

#include "http/chunked.h"
#include "node/proxy/io/conn.h"

/* Entries reserved before the pieces, for a head and a chunk size. */
#define SEND_VEC_PIECES 2u

struct send_vec {
    uv_buf_t bufs[CONN_BUFS]; /* pieces, from SEND_VEC_PIECES on */
    unsigned count;           /* where the next piece goes */
    size_t bytes;             /* of the body */
    struct slice head;        /* as HTTP/1 text; empty: it is sent already */
    /* Of a chunked body: the last chunk, trailers, the empty line, see trailers.h;
     * empty while there is more. */
    struct slice end;
    bool is_chunked; /* in HTTP/1 */
    bool is_last;    /* nothing of the message follows; a 1xx is never the last */
    char chunk[CHUNKED_HEAD_MAX];
};

static inline void send_vec_init(struct send_vec *send_vec, struct slice head,
                                 bool is_chunked)
{
    send_vec->count = SEND_VEC_PIECES;
    send_vec->bytes = 0;
    send_vec->head = head;
    send_vec->end = (struct slice){NULL, 0};
    send_vec->is_chunked = is_chunked;
    send_vec->is_last = false;
}

static inline void send_vec_piece(struct send_vec *send_vec, struct slice piece)
{
    send_vec->bufs[send_vec->count++] = conn_buf(piece);
    send_vec->bytes += piece.size;
}

/* Whether one more piece and the end fit. */
static inline bool send_vec_has_room(const struct send_vec *send_vec)
{
    return send_vec->count + 3 <= CONN_BUFS;
}

/* Whether there is anything to send by HTTP/1. */
static inline bool send_vec_is_empty(const struct send_vec *send_vec)
{
    return send_vec->head.size == 0 && send_vec->bytes == 0 && send_vec->end.size == 0;
}

/* Whether it holds a complete message. */
static inline bool send_vec_is_whole(const struct send_vec *send_vec)
{
    return send_vec->head.size > 0 && send_vec->is_last;
}

/* Adds the HTTP/1 framing and returns the buffers. Call it only once. */
static inline uv_buf_t *send_vec_frame(struct send_vec *send_vec, unsigned *ret_count)
{
    unsigned first = SEND_VEC_PIECES;
    if (send_vec->is_chunked && send_vec->bytes > 0) {
        send_vec->bufs[--first] = uv_buf_init(
            send_vec->chunk, (unsigned)chunked_head(send_vec->bytes, send_vec->chunk));
        send_vec->bufs[send_vec->count++] = conn_buf(CHUNKED_TAIL);
    }
    if (send_vec->is_chunked && send_vec->end.size > 0)
        send_vec->bufs[send_vec->count++] = conn_buf(send_vec->end);
    if (send_vec->head.size > 0)
        send_vec->bufs[--first] = conn_buf(send_vec->head);
    *ret_count = send_vec->count - first;
    return send_vec->bufs + first;
}

#endif
