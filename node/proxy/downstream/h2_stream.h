/* A client's HTTP/2 stream: one request and its downstream (downstream.h).
 *
 * It buffers the response bytes that flow control holds back. Above a limit, the upstream
 * is paused. It also buffers the request bytes that the exchange has not taken. Those never
 * exceed the client's window, which reopens as the upstream takes them. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_H2_STREAM_H
#define GW_NODE_PROXY_DOWNSTREAM_H2_STREAM_H

#include "http/h2_head.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/min_body_rate.h"
#include "node/proxy/worker/h2_window.h"

/* Watermarks of the buffered response, at which its source is paused and resumed. */
#define H2_STREAM_FULL_BYTES ((size_t)64 << 10)
#define H2_STREAM_LOW_BYTES  ((size_t)16 << 10)

struct h2_stream {
    struct downstream downstream;
    struct h2_session *session;
    struct list_link link;
    struct list_link in_waiting;
    struct h2_stream *next_free;
    int32_t id;
    uint64_t opened_ms;

    /* The request. */
    struct block *bytes; /* incoming headers or trailers; owned */
    struct h2_fields fields;
    size_t decoded_bytes;     /* of that head, kept or not */
    struct block *carry;      /* chain of what the exchange has not taken; owned */
    struct block *carry_last; /* its last block; valid while `carry` is not NULL */
    size_t carry_at;          /* offset in its first block */
    uint64_t length_left;     /* bytes of the Content-Length still to arrive */
    size_t owed;              /* taken by the exchange; its window is not opened yet */
    struct backpressure_wait window; /* delays that while memory is used up */
    struct h2_window growth;
    bool is_over_limit; /* the headers are too large */
    bool has_head;      /* further headers are trailers */
    bool request_ended; /* END_STREAM has come */
    bool awaits_end;    /* all of that length has come, END_STREAM has not */
    bool is_feeding;
    struct min_body_rate pace; /* of the request body */
    struct deadline deadline;  /* the end of its window */

    /* The response. */
    struct block *out; /* chain of what is not in frames yet; owned */
    struct block *out_last;
    size_t out_at;             /* offset in its first block */
    size_t out_bytes;          /* the total size of `out` */
    struct block *lines;       /* trailers, as lines; owned */
    uint64_t moved_ms;         /* when bytes last went, or began to wait */
    uint64_t response_sent_ms; /* when `is_response_sent` was set */
    bool is_delivered;         /* the socket was seen empty after its last DATA frame */
    bool has_responded;        /* the final head is submitted */
    bool response_has_ended;   /* nothing is added to `out` any more */
    bool is_deferred;          /* nghttp2 was given NGHTTP2_ERR_DEFERRED */
    bool is_waiting;           /* the exchange waits for buffer space */
    bool is_response_sent;     /* the whole response was sent */
    bool is_reset;             /* by us; it only waits to be closed */
};

/* A request begins. NULL: no memory. */
struct h2_stream *h2_stream_open(struct h2_session *session, int32_t id);
/* nghttp2 closed the stream, or the connection ended. Aborts an unfinished request. */
void h2_stream_close(struct h2_stream *stream);
void h2_stream_free_all(struct worker *worker);

/* Events from the session: a header or trailer field, a complete block, data, and the
 * end. */
void h2_stream_field(struct h2_stream *stream, struct slice name, struct slice value);
void h2_stream_head(struct h2_stream *stream, bool is_end);
void h2_stream_data(struct h2_stream *stream, struct slice data);
void h2_stream_end(struct h2_stream *stream);

/* Moves the next `size` bytes of the response into a frame. That many must be buffered. */
size_t h2_stream_take(struct h2_stream *stream, char *to, size_t size);
/* Resumes the exchange if the buffer is at or below the low watermark. */
void h2_stream_drained(struct h2_stream *stream);
/* The whole response was sent. */
void h2_stream_response_sent(struct h2_stream *stream);
/* Resets a stream that has stalled or violated the protocol. */
void h2_stream_reset(struct h2_stream *stream, uint32_t error_code);

#endif
