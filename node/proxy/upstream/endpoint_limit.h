/* An endpoint's limits on connections and on requests in flight, counted by all workers.
 *
 * An idle connection of one worker may block another worker that has none. That worker
 * waits, and the owner closes the connection. So a limit of one is one, at the price of
 * reconnecting when workers take turns.
 *
 * An HTTP/2 connection serves only its own worker and may never become idle. A worker that
 * has no connection to an HTTP/2 endpoint may therefore open one above the limit. */
#ifndef GW_NODE_PROXY_UPSTREAM_ENDPOINT_LIMIT_H
#define GW_NODE_PROXY_UPSTREAM_ENDPOINT_LIMIT_H

#include "node/proxy/worker/worker_internal.h"

struct endpoint;
struct upstream_conn;

/* Counters that all workers share, by the endpoint's key. */
struct endpoint_node {
    _Atomic uint32_t calls, connections;
    _Atomic uint32_t idle; /* of these connections */
    atomic_bool chose_h2;  /* by ALPN, with `protocol: auto` */
};

/* Sets the limits from the newest configuration; 0: no limit. */
void endpoint_limit_configure(struct endpoint *endpoint, uint32_t calls,
                              uint32_t connections);
void endpoint_limit_deinit(struct endpoint *endpoint);

/* Whether one more connection may be opened. */
bool endpoint_limit_is_free(const struct endpoint *endpoint);
/* The same, if one of this worker's idle connections may be closed for it. */
bool endpoint_limit_has_capacity(const struct endpoint *endpoint);
/* Counts a new connection. Returns false at the limit. */
bool endpoint_limit_take(struct upstream_conn *upstream_conn);
/* ALPN chose HTTP/2 for a connection to the endpoint. */
void endpoint_limit_chose_h2(struct endpoint *endpoint);
/* Uncounts a closed connection, if it was counted. */
void endpoint_limit_release(struct upstream_conn *upstream_conn);
/* Records a change in the number of idle connections. */
void endpoint_limit_idle(struct endpoint *endpoint, int change);
/* Whether another worker waits for a connection slot. If so, no connection is kept idle. */
bool endpoint_limit_is_wanted(const struct endpoint *endpoint);
/* Closes one idle connection of each endpoint that is wanted. */
void endpoint_limit_close_wanted(struct worker *worker);

#endif
