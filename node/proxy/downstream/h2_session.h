/* A client's HTTP/2 connection. nghttp2 parses and builds the frames, and each request
 * becomes a stream (h2_stream.h). Output is collected during a turn of the loop and written
 * once.
 *
 * The session limits streams, windows, header sizes, and the rates of resets and control
 * frames. A client that floods it gets ENHANCE_YOUR_CALM, and is counted and disconnected.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_H2_SESSION_H
#define GW_NODE_PROXY_DOWNSTREAM_H2_SESSION_H

#include "node/proxy/downstream/client.h"
#include "node/proxy/worker/worker_internal.h"

#include <nghttp2/nghttp2.h>

/* Sent at the beginning of a connection (RFC 9113 §3.4). */
#define H2_PREFACE SLICE("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")

/* The most bytes of frames in one write. Each worker has one such buffer. */
#define H2_OUT_BYTES ((size_t)128 << 10)

/* How many streams that we reset are remembered. Their frames may still be in flight. */
#define H2_RESETS_KEPT 128u

/* A count of events in the current interval. */
struct h2_rate {
    uint64_t since_ms;
    uint64_t count;
};

enum h2_going {
    H2_OPEN,
    H2_NOTICE_SENT, /* a notice went out; streams still begin (RFC 9113 §6.8) */
    H2_GOAWAY_SENT, /* no more streams begin */
    H2_ENDING       /* nothing is read any more; what is left is sent */
};

struct h2_session {
    struct client *client; /* the underlying connection */
    nghttp2_session *nghttp2;
    struct list_link streams;  /* struct h2_stream */
    struct list_link waiting;  /* streams whose exchange waits for buffer space */
    struct list_link in_flush; /* of worker->h2_server.flushes: has something to send */
    struct h2_session *next_free;
    struct h2_stream *in_head; /* the stream whose headers are arriving, or NULL */
    unsigned stream_count;
    uint32_t max_streams;          /* `http2.streams`, as announced */
    unsigned pending_count;        /* streams with bytes to send */
    uint64_t window_grants;        /* window updates that its traffic justifies */
    unsigned control_grants;       /* other control frames that its traffic justifies */
    unsigned reset_grants;         /* rapid resets that its answered requests justify */
    uint32_t initial_window_bytes; /* of a stream, as announced */
    uint32_t spare_window_bytes;   /* by which the windows of streams may still grow */
    unsigned continuations;        /* CONTINUATION frames of the current header block */
    struct h2_rate resets, controls;
    uint8_t frame_header[9]; /* of the incoming frame */
    uint8_t frame_header_size;
    uint32_t frame_left; /* bytes of it, or of the preface */
    int32_t highest_id;  /* of the streams that have begun */
    unsigned reset_count;
    int32_t reset_ids[H2_RESETS_KEPT]; /* reset by us, the last ones */
    int32_t tolerated_id;  /* the highest that was refused or dropped from `reset_ids` */
    uint64_t head_due_ms;  /* the deadline of the current or first header block */
    uint64_t ended_ms;     /* when the last stream ended, or the session began */
    uint64_t stall_due_ms; /* 0: nothing waits to be sent */
    uint64_t data_ms;      /* when a DATA frame was last written */
    uint64_t shut_ms;      /* when its window was last seen used up: no stream could send */
    uint8_t going;         /* enum h2_going */
    bool has_sent_settings;
};

static inline struct worker *h2_session_worker(const struct h2_session *session)
{
    return session->client->downstream.worker;
}

static inline const struct runtime_config_listener *
h2_session_config(const struct h2_session *session)
{
    return session->client->peer.listener->config;
}

static inline struct h2_stream *h2_session_stream(nghttp2_session *nghttp2, int32_t id)
{
    return id == 0 ? NULL : nghttp2_session_get_stream_user_data(nghttp2, id);
}

/* Begins HTTP/2 on the connection, which has sent nothing yet. False: no memory. */
bool h2_session_open(struct client *client);
/* Aborts all streams of a connection that is closing. Accepts NULL. */
void h2_session_close(struct h2_session *session);
/* Bytes from the client. The connection may be closed on return. */
void h2_session_receive(struct h2_session *session, struct slice data);
/* The connection's queue is empty again. */
void h2_session_drained(struct h2_session *session);
/* The connection's deadline has passed. */
void h2_session_due(struct h2_session *session, uint64_t now_ms);
/* Starts a graceful shutdown with GOAWAY. Streams that have begun are finished. */
void h2_session_drain(struct h2_session *session);
/* Schedules a flush at the end of the turn. */
void h2_session_wants_flush(struct h2_session *session);
/* Updates the connection's deadline after a stream ends or begins to wait. */
void h2_session_rearm(struct h2_session *session);
/* Once per turn of the loop. */
void h2_session_flush_all(struct worker *worker);

bool h2_session_start_worker(struct worker *worker);
void h2_session_stop_worker(struct worker *worker);

#endif
