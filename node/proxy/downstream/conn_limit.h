/* Connection limits of a Listener, checked when a connection is accepted.
 *
 * The limits hold for the node. A client is an IPv4 address or an IPv6 /64; trusted proxies
 * are exempt. A connection above a limit of its address is closed without a response, which
 * costs least. One that finds the Listener or the node full gets 503. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_CONN_LIMIT_H
#define GW_NODE_PROXY_DOWNSTREAM_CONN_LIMIT_H

#include <stdbool.h>

struct acceptor;
struct conn_limit_slot;
struct worker;

/* X(name, word in the metrics) */
#define CONN_LIMIT_LIMITS(X)                      \
    X(CONNECTIONS, "connections")                 \
    X(MEMORY, "memory")                           \
    X(SOCKETS, "sockets")                         \
    X(DISPLACED, "displaced")                     \
    X(ADDRESS_CONNECTIONS, "address_connections") \
    X(ADDRESS_HANDSHAKES, "address_handshakes")   \
    X(BANNED, "banned")                           \
    X(HEADER_TIMEOUT, "header_timeout")           \
    X(BODY_RATE, "body_rate")                     \
    X(WRITE_STALL, "write_stall")                 \
    X(IDLE, "idle")                               \
    X(DRAIN, "drain")

enum conn_limit_kind {
#define NAME(name, word) CONN_LIMIT_##name,
    CONN_LIMIT_LIMITS(NAME)
#undef NAME
        CONN_LIMIT_KIND_COUNT
};

/* Frees the objects that the worker keeps for reuse. */
void conn_limit_free_all(struct worker *worker);
/* Returns false and closes the descriptor if the connection is rejected. Pass *ret_place to
 * conn_limit_leave when the connection ends. */
bool conn_limit_admits(struct acceptor *acceptor, int fd,
                       struct conn_limit_slot **ret_place);
/* Accepts NULL. */
void conn_limit_leave(struct worker *worker, struct conn_limit_slot *place);
/* Counts a connection that a limit closed or rejected. */
void conn_limit_count(struct acceptor *acceptor, enum conn_limit_kind limit);

#endif
