/* HTTP/2 towards an endpoint: many requests at a time over one connection.
 *
 * Calls (h2_call.h) are its streams. What is to be sent is gathered over a turn of
 * the loop and written once. The connection's window is given back as bytes come, a
 * stream's as its client takes them, so that a slow one holds up nobody else. Full,
 * told to go away, or after its last request, it takes no more calls and closes with
 * the last of those it has. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_H2_OUTLET_H
#define GW_NODE_PROXY_UPSTREAM_H2_OUTLET_H

#include "node/proxy/io/h2_memory.h"
#include "node/proxy/upstream/outlet.h"

/* The initial window of a response. It grows for a distant endpoint (h2_window.h). */
#define H2_CALL_WINDOW ((uint32_t)128 << 10)

struct h2_call;

struct h2_outlet {
    struct outlet *outlet; /* whose connection it is */
    nghttp2_session *session;
    struct list_link calls;
    struct list_link in_endpoint; /* those that take calls */
    struct list_link in_worker;   /* all */
    struct list_link in_flush;    /* has something to write */
    struct h2_outlet *next_free;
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
struct h2_outlet *h2_outlet_open(struct outlet *outlet);
/* A call on one that has room and may serve the peer, perhaps still connecting; NULL: there
 * is none. */
struct upstream *h2_outlet_take(struct endpoint *endpoint, const struct peer *peer);
bool h2_outlet_has_room(const struct endpoint *endpoint, const struct peer *peer);
/* Whether the peer has a pinned connection (pin.h) that can take another call. */
bool h2_outlet_has_pinned(const struct endpoint *endpoint, const struct peer *peer);
/* Whether this connection can take another call. */
bool h2_outlet_is_available(const struct h2_outlet *h2);
/* A connection without calls; NULL: there is none. */
struct h2_outlet *h2_outlet_find_idle(const struct endpoint *endpoint);
/* A call on this one; NULL: no memory. */
struct h2_call *h2_outlet_call(struct h2_outlet *h2);

/* From the connection. */
void h2_outlet_connected(struct h2_outlet *h2, bool is_there);
void h2_outlet_received(struct h2_outlet *h2, struct slice data, int error);
void h2_outlet_drained(struct h2_outlet *h2, int error);
void h2_outlet_closed(struct h2_outlet *h2);
/* Removes it from the lists of its endpoint and its worker. May be called twice. */
void h2_outlet_unlink(struct h2_outlet *h2);

/* Takes no more calls; closes with the last. */
void h2_outlet_leave(struct h2_outlet *h2);
/* A call is gone. */
void h2_outlet_settle(struct h2_outlet *h2);
void h2_outlet_wants_flush(struct h2_outlet *h2);
/* Once per turn of the loop. True: there may be more to do. */
bool h2_outlet_flush_all(struct worker *worker);

/* The endpoint is not called any more. */
void h2_outlet_leave_all(struct endpoint *endpoint);
/* Closes those idle for too long, by pool_idle_ms. */
void h2_outlet_sweep(struct worker *worker, uint32_t most_ms);
bool h2_outlet_start_worker(struct worker *worker);
/* At the end of the worker: closes all. */
void h2_outlet_stop(struct worker *worker);
/* After all handles are gone. */
void h2_outlet_free_all(struct worker *worker);

#endif
