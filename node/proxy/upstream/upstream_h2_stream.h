/* One request and its response on an upstream HTTP/2 stream (RFC 9113 §8.1).
 *
 * It buffers the request bytes that flow control holds back, up to a limit. It also buffers
 * the response bytes that its user has not taken. Those never exceed the stream's window,
 * which reopens as they are taken. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_UPSTREAM_H2_STREAM_H
#define GW_NODE_PROXY_UPSTREAM_UPSTREAM_H2_STREAM_H

#include "http/h2_head.h"
#include "node/proxy/upstream/upstream_h2.h"
#include "node/proxy/worker/h2_window.h"

struct h2_part {
    struct block *bytes; /* of the fields; owned */
    struct h2_fields fields;
};

struct upstream_h2_stream {
    struct upstream upstream;    /* first */
    struct upstream_h2 *h2;      /* NULL: detached from its connection */
    struct list_link link;       /* in its connection's list of streams */
    struct list_link in_pending; /* linked while an event is pending */
    struct upstream_h2_stream *next_free;
    int32_t id;        /* 0: nothing sent */
    uint64_t sent_ms;  /* when its head went to nghttp2 */
    uint64_t moved_ms; /* when flow control last let bytes of its body go */

    /* The request. */
    struct block *out; /* not with nghttp2 yet; owned */
    size_t out_at;
    struct block *lines; /* trailers; owned */
    bool is_last;        /* nothing is added to `out` any more */
    bool is_deferred;    /* nghttp2 was given NGHTTP2_ERR_DEFERRED */
    bool is_queued;      /* the user waits for `drained` */

    /* The response. */
    struct h2_part head, trailers;
    struct block *in; /* chain of the body that is not taken yet; owned */
    struct block *in_last;
    struct h2_window growth;
    size_t unconsumed;               /* delivered bytes whose window is not reopened yet */
    struct backpressure_wait window; /* delays that while memory is used up */
    uint64_t length_left;            /* of the declared Content-Length */
    bool has_length;
    bool has_no_body; /* HEAD, 204 or 304: DATA is discarded */
    bool is_interim;
    bool is_invalid;
    bool has_head;     /* the final head waits for delivery */
    bool is_told;      /* the final head was delivered */
    bool is_ended;     /* END_STREAM came */
    bool is_closed;    /* nghttp2 has closed the stream */
    bool is_torn;      /* closed without END_STREAM */
    bool is_delivered; /* the user has the whole response */
    bool is_paused;
    uint32_t error_code;
};

struct upstream_h2_stream *upstream_h2_stream_new(struct upstream_h2 *h2);
/* The connection was established, failed to connect, or was lost. The stream may be
 * released on return. */
void upstream_h2_stream_connected(struct upstream_h2_stream *stream, bool is_connected);
void upstream_h2_stream_lost(struct upstream_h2_stream *stream);

/* From nghttp2. */
bool upstream_h2_stream_field(struct upstream_h2_stream *stream, struct slice name,
                              struct slice value);
void upstream_h2_stream_fields_end(struct upstream_h2_stream *stream);
bool upstream_h2_stream_data(struct upstream_h2_stream *stream, struct slice data);
void upstream_h2_stream_end(struct upstream_h2_stream *stream);
void upstream_h2_stream_closed(struct upstream_h2_stream *stream, uint32_t error_code);
ssize_t upstream_h2_stream_read(struct upstream_h2_stream *stream, uint8_t *to, size_t size,
                                uint32_t *flags);

/* Delivers the pending events of all streams. */
void upstream_h2_stream_deliver_all(struct worker *worker);
/* Makes finished streams available for reuse. */
void upstream_h2_stream_recycle(struct worker *worker);
void upstream_h2_stream_free_all(struct worker *worker);

#endif
