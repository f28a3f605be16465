/* A worker's listening sockets for one Listener.
 *
 * An acceptor lives as long as it listens or has clients. It pins the newest configuration
 * that has its Listener. When the Listener is removed, the connections in the kernel's
 * queue are accepted and the sockets are closed. The clients then finish under the pinned
 * configuration, within its `drain`. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_ACCEPTOR_H
#define GW_NODE_PROXY_DOWNSTREAM_ACCEPTOR_H

#include "net/socket/listener.h"
#include "node/proxy/client_info/client_info.h"
#include "node/proxy/downstream/conn_limit.h"
#include "node/proxy/io/deadline.h"
#include "node/proxy/upstream/worker_config.h"

struct acceptor {
    struct worker_listener listener; /* first */
    struct list_link sockets; /* struct acceptor_socket: those that are accepted from */
    unsigned socket_count;    /* including those that are still closing */
    struct list_link link;
    unsigned client_count, h2_count;    /* those of HTTP/2 among them */
    _Atomic uint32_t *node_connections; /* of the Listener on all workers; shares */
    struct metric_cell *active, *active_h2;
    struct metric_cell *handshakes[WORKER_METRICS_HANDSHAKES]; /* NULL before the first */
    struct metric_cell
        *limited[CONN_LIMIT_KIND_COUNT]; /* NULL before the first (conn_limit.c) */
    struct metric_cell *hellos_refused[HELLO_REFUSAL_COUNT]; /* the same */
    struct deadline drained; /* set once its Listener is gone */
};

static inline struct acceptor *acceptor_of(const struct client_info *peer)
{
    return container_of(peer->listener, struct acceptor, listener);
}

/* After worker->serving has changed: moves the acceptors to it, and opens and closes
 * sockets as described for worker_publish. Takes the descriptors. */
void acceptor_update_all(struct worker *worker, const struct worker_socket *sockets,
                         size_t count);
/* Takes another gateway's connection. It belongs to a Listener without sockets. */
void acceptor_relay(struct worker *worker, int fd);
/* Accepts what waits, then closes the sockets. May free it. */
void acceptor_close(struct acceptor *acceptor);
/* Closes at once: others accept from the same sockets. May free it. */
void acceptor_hand_over(struct acceptor *acceptor);
/* Updates the connection gauges. */
void acceptor_count(const struct acceptor *acceptor);
void acceptor_client_gone(struct acceptor *acceptor);

#endif
