/* Connection limits of a Listener, checked when a connection is accepted.
 *
 * The limits hold for the node. A client is an IPv4 address or an IPv6 /64; trusted proxies
 * are exempt. A connection above a limit of its address is closed without a response, which
 * costs least. One that finds the Listener or the node full gets 503. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_DOOR_H
#define GW_NODE_PROXY_DOWNSTREAM_DOOR_H

#include <stdbool.h>

struct acceptor;
struct door_place;
struct worker;

/* X(name, word in the metrics) */
#define DOOR_LIMITS(X)                            \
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

enum door_limit {
#define NAME(name, word) DOOR_##name,
    DOOR_LIMITS(NAME)
#undef NAME
        DOOR_LIMIT_COUNT
};

struct door {
    struct door_place *free; /* kept for reuse */
};

void door_deinit(struct door *door);
/* False: refused; the descriptor is closed. *ret_place goes to door_leave when the
 * connection ends. */
bool door_admits(struct acceptor *acceptor, int fd, struct door_place **ret_place);
/* NULL is fine. */
void door_leave(struct worker *worker, struct door_place *place);
/* A limit of the Listener ended a connection, or kept one out. */
void door_count(struct acceptor *acceptor, enum door_limit limit);

#endif
