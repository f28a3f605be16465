/* Who is let in: the limits of a Listener that count connections, asked before
 * anything is made for a new one, and counted when they are hit.
 *
 * Limits are the node's and shared out over its workers. A client is an IPv4 address or
 * an IPv6 network of 64 bits; trusted proxies are many clients and exempt. Who is over a
 * limit of its address is closed without a word, as that costs least; who meets a full
 * node is told 503. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOOR_H
#define GW_NODE_PROXY_DOOR_H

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

/* Connections by client, for as long as they are open: never more places than
 * connections, so it needs no limit of its own. */
struct door {
    struct door_place **places; /* NULL before the first */
    struct door_place *free;
};

void door_deinit(struct door *door);
/* False: refused; the descriptor is closed. *ret_place goes to door_leave when the
 * connection ends; NULL: nobody counts it. */
bool door_admits(struct acceptor *acceptor, int fd, struct door_place **ret_place);
/* NULL is fine. */
void door_leave(struct worker *worker, struct door_place *place);
/* A limit of the Listener ended a connection, or kept one out. */
void door_count(struct acceptor *acceptor, enum door_limit limit);

#endif
