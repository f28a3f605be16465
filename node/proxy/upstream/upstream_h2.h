/* An HTTP/2 connection to an endpoint, which carries many requests at a time.
 *
 * Each request is a stream (upstream_h2_stream.h). Output is collected during a turn of the
 * loop and written once. The connection's window reopens as bytes arrive, and a stream's
 * window as its client takes them, so a slow client blocks no others. A full connection
 * accepts no new streams. After GOAWAY or its last permitted request, it closes when its
 * streams have ended. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_UPSTREAM_H2_H
#define GW_NODE_PROXY_UPSTREAM_UPSTREAM_H2_H

#include "node/proxy/io/h2_memory.h"
#include "node/proxy/upstream/upstream_conn.h"

/* The initial window of a response. It grows for a distant endpoint (h2_window.h). */
#define UPSTREAM_H2_STREAM_WINDOW ((uint32_t)128 << 10)

struct upstream_h2_stream;

struct upstream_h2 {
    struct upstream_conn *upstream_conn; /* the underlying connection */
    nghttp2_session *session;
    struct list_link streams;
    struct list_link in_endpoint; /* linked while it accepts new streams */
    struct list_link in_worker;   /* all */
    struct list_link in_flush;    /* has something to write */
    struct upstream_h2 *next_free;
    uint32_t stream_count;
    uint32_t begun; /* streams so far */
    uint64_t idle_since_ms;
    uint64_t heard_ms; /* when bytes last arrived */
    uint64_t settings_sent_ms;
    uint32_t round_trip_ms; /* until they were acknowledged; 0: not known */
    bool is_settled;        /* its SETTINGS came */
    bool is_leaving;
};

/* Starts HTTP/2 on a connection that has sent nothing yet. Returns NULL if out of
 * memory. */
struct upstream_h2 *upstream_h2_open(struct upstream_conn *upstream_conn);
/* Opens a stream on a connection that has capacity and may serve the peer. It may still be
 * connecting. Returns NULL if there is none. */
struct upstream *upstream_h2_take(struct endpoint *endpoint,
                                  const struct client_info *peer);
bool upstream_h2_has_capacity(const struct endpoint *endpoint,
                              const struct client_info *peer);
/* Whether the peer has a pinned connection (pin.h) that can take another stream. */
bool upstream_h2_has_pinned(const struct endpoint *endpoint,
                            const struct client_info *peer);
/* Whether this connection can take another stream. */
bool upstream_h2_is_available(const struct upstream_h2 *h2);
/* A connection without streams; NULL: there is none. */
struct upstream_h2 *upstream_h2_find_idle(const struct endpoint *endpoint);
/* Opens a stream on this connection. Returns NULL if out of memory. */
struct upstream_h2_stream *upstream_h2_open_stream(struct upstream_h2 *h2);

/* Events of the underlying connection. */
void upstream_h2_connected(struct upstream_h2 *h2, bool is_connected);
void upstream_h2_received(struct upstream_h2 *h2, struct slice data, int error);
void upstream_h2_drained(struct upstream_h2 *h2, int error);
void upstream_h2_closed(struct upstream_h2 *h2);
/* Removes it from the lists of its endpoint and its worker. May be called twice. */
void upstream_h2_unlink(struct upstream_h2 *h2);

/* Accepts no more streams, and closes after the last one. */
void upstream_h2_leave(struct upstream_h2 *h2);
/* Call it after a stream has ended. */
void upstream_h2_settle(struct upstream_h2 *h2);
void upstream_h2_wants_flush(struct upstream_h2 *h2);
/* Once per turn of the loop. True: there may be more to do. */
bool upstream_h2_flush_all(struct worker *worker);

/* Applies upstream_h2_leave to all connections of the endpoint. */
void upstream_h2_leave_all(struct endpoint *endpoint);
/* Closes those idle for too long, by connection_pool_idle_ms. */
void upstream_h2_sweep(struct worker *worker, uint32_t most_ms);
bool upstream_h2_start_worker(struct worker *worker);
/* At the end of the worker: closes all. */
void upstream_h2_stop(struct worker *worker);
/* After all handles are gone. */
void upstream_h2_free_all(struct worker *worker);

#endif
