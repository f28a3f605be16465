/* What is sent at once of a message: perhaps its head, pieces of the body as they
 * are, perhaps its end. Pieces are gathered from a read buffer and leave in one
 * write; nothing is copied. Framing is the matter of who sends: HTTP/1 puts chunks
 * around the pieces here, HTTP/2 has frames of its own. */
#ifndef GW_NODE_PROXY_IO_GATHER_H
#define GW_NODE_PROXY_IO_GATHER_H

#include "http/chunked.h"
#include "node/proxy/io/flow.h"

/* Room before the pieces, for a head and the size of a chunk. */
#define GATHER_PIECES 2u

struct gather {
    uv_buf_t bufs[FLOW_BUFS]; /* pieces, from GATHER_PIECES on */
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

static inline void gather_init(struct gather *gather, struct slice head, bool is_chunked)
{
    gather->count = GATHER_PIECES;
    gather->bytes = 0;
    gather->head = head;
    gather->end = (struct slice){NULL, 0};
    gather->is_chunked = is_chunked;
    gather->is_last = false;
}

static inline void gather_piece(struct gather *gather, struct slice piece)
{
    gather->bufs[gather->count++] = flow_buf(piece);
    gather->bytes += piece.size;
}

/* Room for one more piece and the end. */
static inline bool gather_has_room(const struct gather *gather)
{
    return gather->count + 3 <= FLOW_BUFS;
}

/* Whether there is anything to send by HTTP/1. */
static inline bool gather_is_empty(const struct gather *gather)
{
    return gather->head.size == 0 && gather->bytes == 0 && gather->end.size == 0;
}

/* Whether it is a message from its head to its end. */
static inline bool gather_is_whole(const struct gather *gather)
{
    return gather->head.size > 0 && gather->is_last;
}

/* All of it as HTTP/1; once. */
static inline uv_buf_t *gather_frame(struct gather *gather, unsigned *ret_count)
{
    unsigned first = GATHER_PIECES;
    if (gather->is_chunked && gather->bytes > 0) {
        gather->bufs[--first] = uv_buf_init(
            gather->chunk, (unsigned)chunked_head(gather->bytes, gather->chunk));
        gather->bufs[gather->count++] = flow_buf(CHUNKED_TAIL);
    }
    if (gather->is_chunked && gather->end.size > 0)
        gather->bufs[gather->count++] = flow_buf(gather->end);
    if (gather->head.size > 0)
        gather->bufs[--first] = flow_buf(gather->head);
    *ret_count = gather->count - first;
    return gather->bufs + first;
}

#endif
