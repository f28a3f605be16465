/* A request and its answer as a stream of HTTP/2 (RFC 9113 §8.1).
 *
 * Of the request it holds what flow control does not let go yet, up to a limit; of
 * the answer what its user does not take, never more than the window of the stream,
 * which opens again as that takes it. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_H2_CALL_H
#define GW_NODE_PROXY_UPSTREAM_H2_CALL_H

#include "http/h2_head.h"
#include "node/proxy/io/h2_window.h"
#include "node/proxy/upstream/h2_outlet.h"

struct h2_part {
    struct block *bytes; /* of the fields; owned */
    struct h2_fields fields;
};

struct h2_call {
    struct upstream upstream; /* first */
    struct h2_outlet *h2;     /* NULL: over */
    struct list_link link;    /* of its calls */
    struct list_link in_news; /* the user is to be told something */
    struct h2_call *next_free;
    int32_t id;        /* 0: nothing sent */
    uint64_t sent_ms;  /* when its head went to nghttp2 */
    uint64_t moved_ms; /* when flow control last let bytes of its body go */

    /* Out. */
    struct block *out; /* not with nghttp2 yet; owned */
    size_t out_at;
    struct block *lines; /* trailers; owned */
    bool is_last;        /* nothing is added to `out` any more */
    bool is_deferred;    /* nghttp2 has been told that there is nothing now */
    bool is_queued;      /* the user waits for `drained` */

    /* In. */
    struct h2_part head, trailers;
    struct block *in; /* chain of the body that is not taken yet; owned */
    struct block *in_last;
    struct h2_window growth;
    size_t unconsumed;        /* taken: its window is not given back yet */
    struct valve_wait window; /* for that, while memory is used up */
    uint64_t length_left;     /* of the declared Content-Length */
    bool has_length;
    bool has_no_body; /* HEAD, 204 or 304: DATA is discarded */
    bool is_interim;
    bool is_invalid;
    bool has_head;     /* it waits to be told */
    bool is_told;      /* the user has it */
    bool is_ended;     /* END_STREAM came */
    bool is_closed;    /* nghttp2 knows the stream no more */
    bool is_torn;      /* without an end */
    bool is_delivered; /* the user has the whole response */
    bool is_paused;
    uint32_t error_code;
};

struct h2_call *h2_call_new(struct h2_outlet *h2);
/* Its connection stands, or will not; or has ended. The call may be over on return. */
void h2_call_connected(struct h2_call *call, bool is_there);
void h2_call_lost(struct h2_call *call);

/* From nghttp2. */
bool h2_call_field(struct h2_call *call, struct slice name, struct slice value);
void h2_call_fields_end(struct h2_call *call);
bool h2_call_data(struct h2_call *call, struct slice data);
void h2_call_end(struct h2_call *call);
void h2_call_closed(struct h2_call *call, uint32_t error_code);
ssize_t h2_call_read(struct h2_call *call, uint8_t *to, size_t size, uint32_t *flags);

/* Tells users what is new. */
void h2_call_tell_all(struct worker *worker);
/* Calls that are over may be used again from now on. */
void h2_call_recycle(struct worker *worker);
void h2_call_free_all(struct worker *worker);

#endif
