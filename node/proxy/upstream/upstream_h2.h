/* HTTP/2 towards an endpoint: many requests at a time over one connection.
 *
 * Calls (upstream_h2_stream.h) are its streams. What is to be sent is gathered over a turn
 * of the loop and written once. The connection's window is given back as bytes come, a
 * stream's as its client takes them, so that a slow one holds up nobody else. Full,
 * told to go away, or after its last request, it takes no more calls and closes with
 * the last of those it has. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_UPSTREAM_H2_H
#define GW_NODE_PROXY_UPSTREAM_UPSTREAM_H2_H

#include "node/proxy/io/h2_memory.h"
#include "node/proxy/upstream/upstream_conn.h"

/* The initial window of a response. It grows for a distant endpoint (h2_window.h). */
#define UPSTREAM_H2_STREAM_WINDOW ((uint32_t)128 << 10)

struct upstream_h2_stream;

struct upstream_h2 {
    struct upstream_conn *upstream_conn; /* whose connection it is */
    nghttp2_session *session;
    struct list_link calls;
    struct list_link in_endpoint; /* those that take calls */
    struct list_link in_worker;   /* all */
    struct list_link in_flush;    /* has something to write */
    struct upstream_h2 *next_free;
    uint32_t call_count;
    uint32_t begun; /* calls so far */
    uint64_t idle_since_ms;
    uint64_t heard_ms; /* when bytes came last */
    uint64_t settings_sent_ms;
    uint32_t round_trip_ms; /* until they were acknowledged; 0: not known */
    bool is_settled;        /* its SETTINGS came */
    bool is_leaving;
};

/* HTTP/2 over the outlet's connection, which has sent nothing yet. NULL: no memory. */
struct upstream_h2 *upstream_h2_open(struct upstream_conn *upstream_conn);
/* A call on one that has room and may serve the peer, perhaps still connecting; NULL: there
 * is none. */
struct upstream *upstream_h2_take(struct endpoint *endpoint, const struct peer *peer);
bool upstream_h2_has_room(const struct endpoint *endpoint, const struct peer *peer);
/* Whether the peer has a pinned connection (pin.h) that can take another call. */
bool upstream_h2_has_pinned(const struct endpoint *endpoint, const struct peer *peer);
/* Whether this connection can take another call. */
bool upstream_h2_is_available(const struct upstream_h2 *h2);
/* A connection without calls; NULL: there is none. */
struct upstream_h2 *upstream_h2_find_idle(const struct endpoint *endpoint);
/* A call on this one; NULL: no memory. */
struct upstream_h2_stream *upstream_h2_call(struct upstream_h2 *h2);

/* From the connection. */
void upstream_h2_connected(struct upstream_h2 *h2, bool is_there);
void upstream_h2_received(struct upstream_h2 *h2, struct slice data, int error);
void upstream_h2_drained(struct upstream_h2 *h2, int error);
void upstream_h2_closed(struct upstream_h2 *h2);
/* Removes it from the lists of its endpoint and its worker. May be called twice. */
void upstream_h2_unlink(struct upstream_h2 *h2);

/* Takes no more calls; closes with the last. */
void upstream_h2_leave(struct upstream_h2 *h2);
/* A call is gone. */
void upstream_h2_settle(struct upstream_h2 *h2);
void upstream_h2_wants_flush(struct upstream_h2 *h2);
/* Once per turn of the loop. True: there may be more to do. */
bool upstream_h2_flush_all(struct worker *worker);

/* The endpoint is not called any more. */
void upstream_h2_leave_all(struct endpoint *endpoint);
/* Closes those idle for too long, by pool_idle_ms. */
void upstream_h2_sweep(struct worker *worker, uint32_t most_ms);
bool upstream_h2_start_worker(struct worker *worker);
/* At the end of the worker: closes all. */
void upstream_h2_stop(struct worker *worker);
/* After all handles are gone. */
void upstream_h2_free_all(struct worker *worker);

#endif
