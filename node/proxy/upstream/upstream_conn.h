/* A connection to an endpoint, and HTTP/1 over it: one request at a time. For HTTP/2 it
 * only opens and closes the connection, and upstream_h2.h does the rest. Any input on an
 * idle HTTP/1 connection closes it. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_UPSTREAM_CONN_H
#define GW_NODE_PROXY_UPSTREAM_UPSTREAM_CONN_H

#include "http/chunked.h"
#include "node/proxy/upstream/pin.h"
#include "node/proxy/upstream/upstream.h"
#include "node/proxy/worker/worker_internal.h"

struct connection_request;

struct upstream_conn {
    struct upstream upstream; /* first; used for HTTP/1 */
    struct upstream_h2 *h2;   /* NULL: HTTP/1, or not known yet */
    struct conn conn;
    struct list_link idle;
    struct client_info *peer;       /* its only client; NULL: shared, or single-use */
    bool has_slot;                  /* see endpoint_limit.h */
    struct list_link in_peer;       /* in peer->kept, while the client may reuse it */
    uint8_t proxy_protocol_version; /* the endpoint's, when it was opened */
    struct pin pin;
    struct resolver_race *race; /* while it connects to a name with several addresses */
    uint32_t generation;        /* the endpoint's, when it was opened */
    struct upstream_conn *next_free;
    uint64_t idle_since_ms;
    uint64_t tls_key;               /* the endpoint's, when it was opened; 0: plain */
    uint32_t served;                /* requests completed */
    struct head_reader head_reader; /* of a response head in pieces */

    /* The response body. */
    bool is_in_body;
    bool is_tunnel;
    bool keep_alive;
    bool is_irregular; /* a malformed response was accepted, so it is not reused */
    uint8_t framing;   /* enum http_framing */
    uint64_t left;
    struct chunked chunked;
};

/* Whether it is reserved for one client, and has no client that could use it again. */
static inline bool upstream_conn_is_single_use(const struct upstream_conn *upstream_conn)
{
    return (upstream_conn->proxy_protocol_version != 0 || upstream_conn->pin.is_set) &&
           upstream_conn->peer == NULL;
}
/* NULL: the upstream is an HTTP/2 stream. */
struct upstream_conn *upstream_conn_of_http1(struct upstream *upstream);

/* Starts a new connection. Returns NULL if that fails at once. */
struct upstream_conn *upstream_conn_connect(struct endpoint *endpoint,
                                            const struct address *address,
                                            const struct connection_request *request);
void upstream_conn_close(struct upstream_conn *upstream_conn);
/* Closes the connections that have been idle since `since_ms` or longer. */
void upstream_conn_close_idle(struct endpoint *endpoint, uint64_t since_ms);
void upstream_conn_close_oldest(struct endpoint *endpoint); /* there must be an idle one */
/* Takes the most recently used idle connection that may serve the peer; NULL: none. */
struct upstream_conn *upstream_conn_take_idle(struct endpoint *endpoint,
                                              const struct client_info *peer);
/* Takes this idle connection for a request. */
void upstream_conn_take(struct upstream_conn *upstream_conn);
bool upstream_conn_has_idle(const struct endpoint *endpoint,
                            const struct client_info *peer);
/* The client has gone: closes the connections that were reserved for it. */
void upstream_conn_close_for_peer(struct client_info *peer);
void upstream_conn_free_all(struct worker *worker);
/* Enables TCP keep-alive for a tunnel, whose upstream is always a struct upstream_conn. */
static inline void upstream_conn_keep_alive(struct upstream *upstream, uint32_t idle_ms)
{
    tcp_socket_keep_alive(container_of(upstream, struct upstream_conn, upstream)->conn.fd,
                          idle_ms);
}

#endif
