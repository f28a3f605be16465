/* Separates two kinds of TLS connections on one port by their ALPN offer, before the
 * handshake. Loop's thread only.
 *
 * The multiplexer holds accepted sockets and only peeks, so the receiver reads each
 * connection from its first byte. A connection that is silent for ALPN_MUX_MS counts as not
 * matching. So does the oldest one when more than ALPN_MUX_MAX are waiting. */
#ifndef GW_NET_STREAM_ALPN_MUX_H
#define GW_NET_STREAM_ALPN_MUX_H

#include "net/socket/loop.h"

#define ALPN_MUX_MAX 64u
#define ALPN_MUX_MS  2000u

/* Takes the descriptor. */
typedef void (*alpn_mux_fn)(void *owner, int fd, bool is_wanted);

struct alpn_mux {
    struct loop *loop;
    char mark[32]; /* the ALPN extension as encoded in the ClientHello */
    size_t mark_size;
    alpn_mux_fn known;
    void *owner;
    struct list_link waiting; /* oldest first */
    unsigned count;
};

/* A connection matches (`is_wanted`) if it offers the ALPN `protocol` and no other. */
void alpn_mux_init(struct alpn_mux *alpn_mux, struct loop *loop, const char *protocol,
                   alpn_mux_fn known, void *owner);
/* Takes the descriptor; `known` may be called at once. */
void alpn_mux_take(struct alpn_mux *alpn_mux, int fd);
/* Closes the connections that are still waiting. May be called twice. */
void alpn_mux_close(struct alpn_mux *alpn_mux);

#endif
