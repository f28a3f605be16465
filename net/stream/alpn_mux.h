/* Where accepted connections wait until it is known whose they are: two kinds of TLS come
 * to one port, and what they ask for by ALPN tells them apart before anybody begins TLS
 * with them. Nothing is taken from a connection: whoever gets it reads it from its first
 * byte.
 *
 * Who says nothing for ALPN_MUX_MS is not of the wanted kind, as is whoever waits longest
 * when there are more than ALPN_MUX_MAX. The loop's thread only. */
#ifndef GW_NET_STREAM_ALPN_MUX_H
#define GW_NET_STREAM_ALPN_MUX_H

#include "net/socket/loop.h"

#define ALPN_MUX_MAX 64u
#define ALPN_MUX_MS  2000u

/* Takes the descriptor. */
typedef void (*alpn_mux_fn)(void *owner, int fd, bool is_wanted);

struct alpn_mux {
    struct loop *loop;
    char mark[32]; /* the extension as it stands in the first message */
    size_t mark_size;
    alpn_mux_fn known;
    void *owner;
    struct list_link waiting; /* who came first is first */
    unsigned count;
};

/* `protocol` as in ALPN: who offers it, and no other, is of the wanted kind. */
void alpn_mux_init(struct alpn_mux *alpn_mux, struct loop *loop, const char *protocol,
                   alpn_mux_fn known, void *owner);
/* Takes the descriptor; `known` may be called at once. */
void alpn_mux_take(struct alpn_mux *alpn_mux, int fd);
/* Who still waits is closed. Again is fine. */
void alpn_mux_close(struct alpn_mux *alpn_mux);

#endif
