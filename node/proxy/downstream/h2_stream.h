/* A stream of HTTP/2: one request, and who asked for it (downstream.h).
 *
 * Of its answer it holds what flow control does not let go yet, up to a limit, above
 * which the upstream is read no more; of its body what the exchange does not take,
 * which is never more than the window that the client was given: the window opens
 * again as the upstream takes the bytes. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_H2_STREAM_H
#define GW_NODE_PROXY_DOWNSTREAM_H2_STREAM_H

#include "http/h2_head.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/min_body_rate.h"
#include "node/proxy/worker/h2_window.h"

/* Of an answer: above this its source waits, at the lower one it goes on. */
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

    /* In. */
    struct block *bytes; /* of a head, or trailers, that are coming; owned */
    struct h2_fields fields;
    size_t decoded_bytes;     /* of that head, kept or not */
    struct block *carry;      /* chain of what the exchange has not taken; owned */
    struct block *carry_last; /* its last block; valid while `carry` is not NULL */
    size_t carry_at;          /* of its first */
    uint64_t length_left;     /* of a length that was told: what has not come yet */
    size_t owed;              /* taken by the exchange; its window is not opened yet */
    struct backpressure_wait window; /* for that */
    struct h2_window growth;
    bool is_over_limit; /* the head */
    bool has_head;      /* what comes now are trailers */
    bool request_ended; /* END_STREAM has come */
    bool awaits_end;    /* all of that length has come, END_STREAM has not */
    bool is_feeding;
    struct min_body_rate pace; /* of the body that comes */
    struct deadline deadline;  /* the end of its window */

    /* Out. */
    struct block *out; /* chain of what is not in frames yet; owned */
    struct block *out_last;
    size_t out_at;        /* of its first */
    size_t out_bytes;     /* all of it */
    struct block *lines;  /* trailers, as lines; owned */
    uint64_t moved_ms;    /* when bytes last went, or began to wait */
    uint64_t answered_ms; /* when `is_answered` was set */
    bool is_delivered;    /* the socket was seen empty after its last DATA frame */
    bool has_answered;    /* the final head is submitted */
    bool answer_ended;    /* nothing is added to `out` any more */
    bool is_deferred;     /* nghttp2 has been told that there is nothing now */
    bool is_waiting;      /* the exchange waits for room */
    bool is_answered;     /* all of it has gone */
    bool is_reset;        /* by us; it only waits to be closed */
};

/* A request begins. NULL: no memory. */
struct h2_stream *h2_stream_open(struct h2_session *session, int32_t id);
/* It is over for nghttp2, or its connection is: whatever is under way is given up. */
void h2_stream_close(struct h2_stream *stream);
void h2_stream_free_all(struct worker *worker);

/* From the session: a head or trailers in fields, data, and their end. */
void h2_stream_field(struct h2_stream *stream, struct slice name, struct slice value);
void h2_stream_head(struct h2_stream *stream, bool is_end);
void h2_stream_data(struct h2_stream *stream, struct slice data);
void h2_stream_end(struct h2_stream *stream);

/* The next bytes of the answer, into a frame; there are as many. */
size_t h2_stream_take(struct h2_stream *stream, char *to, size_t size);
/* The exchange may have room again. */
void h2_stream_drained(struct h2_stream *stream);
/* The answer has gone whole. */
void h2_stream_answered(struct h2_stream *stream);
/* It stands still for too long, or breaks the rules. */
void h2_stream_reset(struct h2_stream *stream, uint32_t error_code);

#endif
